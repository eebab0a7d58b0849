/** Moments at which a healthy worker could lose its jobs. */
import { expectSame } from '../recovery/recovery-stage.ts';
import { JOBS, STEP_MS } from './queue-stage.ts';
import { WorkerStage } from './worker-stage.ts';

/** The leader dies after it has stored a lease and an acceptance, and before the worker has heard of either. */
export async function lostLeaseResponse(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { cluster } = stage;
  const leader = cluster.leaderOf(JOBS)!;
  const runs: string[] = [];
  const { problems } = await stage.start({}, ({ key, attempt }) => runs.push(`${key}#${attempt}`));
  void stage.send(['good', 'good'], 0);
  await cluster.until(() => stage.total('accepted') === 1, STEP_MS, 'The first job is not accepted');
  leader.crash(cluster.random, true);
  await stage.untilFinished(5_000);
  expectSame('The runs', runs, ['0#1', '1#1']);
  expectSame(
    'The reports of lost locks',
    problems.filter((each) => each.includes('lost the lock')),
    [],
  );
}

/** A job ends while all brokers are down for longer than its lock. The state tells of the outage. */
export async function jobEndsInOutage(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { nodes, random } = stage.cluster;
  let runs = 0;
  const { worker } = await stage.start({}, (_, process) => process.sleep(2_000).then(() => runs++));
  await stage.add(1);
  await stage.wait(1_000);
  for (const node of nodes) node.crash(random, true);
  await stage.wait(60_000);
  expectSame('The state', worker!.state, 'disconnected');
  for (const node of nodes) node.start();
  await stage.untilFinished();
  await stage.wait(200);
  expectSame('The runs and the state', [runs, worker!.state], [1, 'running']);
}

/** No data passes for most of a lock, but the brokers would notice the end of a connection. */
export async function stalledWorker(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { clients, nodes } = stage.cluster;
  await stage.start({ concurrency: 6 }, (_, process) => process.sleep(35_000));
  await stage.add(3);
  await stage.wait(4_000);
  for (const { brokerId } of nodes) clients.block(brokerId);
  await stage.wait(29_000);
  clients.heal();
  await stage.untilFinished(5_000);
}

/** A block outlasts the requests' timeouts and the idle limit. Then short blocks add up to more than a lock. */
export async function blockedWorker(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed, { 'connections.max.idle.ms': '15000' });
  let runs = 0;
  await stage.setLock(33_000);
  const { problems } = await stage.start({ concurrency: 60 }, async ({ value }, process) => {
    runs++;
    if (`${value}` === 'short') return process.block(1_100);
    await process.sleep(300);
    await process.block(38_000);
    // The worker could not reconnect during this one.
    await process.sleep(10);
    await process.block(3_500);
  });
  await stage.add(1, 'long');
  await stage.untilFinished(60_000);
  await stage.setLock(2_000);
  await stage.add(12, 'short', 0);
  await stage.untilFinished();
  expectSame('The runs and retries', [runs, stage.total('retried')], [13, 0]);
  expectSame('The reports of the long block', problems.filter((each) => each.includes('blocked for 38 s')).length, 1);
}

/** One job crashes its process each time, while jobs from all leaders run beside it. */
export async function crashingJob(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const spawn = (): Promise<unknown> =>
    stage.spawn({ concurrency: 20, attempts: 2 }, async ({ value }, process) => {
      await process.sleep(`${value}` === 'good' ? 3_000 : 2_500);
      if (`${value}` !== 'good') await Promise.all([process.crash(), spawn()]);
    });
  await stage.add(1, 'crashing');
  await stage.add(5);
  await stage.cluster.step(spawn());
  await stage.untilFinished(60_000);
  expectSame('The dead letters', [...(await stage.reasons())], [['0', 'The worker crashed or lost its connection']]);
}
