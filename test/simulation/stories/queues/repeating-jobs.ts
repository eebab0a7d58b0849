/** Schedules through failovers, outages, wrong clocks and changes that race with a tick. */
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { Violation } from '../../raft-oracle.ts';
import { expectSame, valuesIn } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { openJobs } from './job-ids.ts';
import { JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

const EVERY_MS = 5_000;

/** Returns the numbers of the ticks that have run, from 0. `previous` gets those that their jobs name as the last. */
async function runSchedule({ cluster, oracle }: QueueStage, previous: (number | undefined)[] = []): Promise<number[]> {
  const queue = await openJobs(cluster);
  const { nextAt } = await cluster.step(queue.setSchedule({ id: 'sync', everyMs: EVERY_MS }));
  const ticks: number[] = [];
  const numberOf = (tickAt: Date | undefined) => tickAt && (+tickAt - +nextAt!) / EVERY_MS;
  const started = new WorkerProcess(cluster.client.options).start({ topic: JOBS, deadLetterTopic: false }, (job) => {
    ticks[job.offset] = numberOf(job.schedule!.tickAt)!;
    previous[job.offset] = numberOf(job.schedule!.previousTickAt);
    oracle!.check(`${JOBS}-0`, job.offset, (ledger) => void ledger.send(job.offset, 'accept'));
  });
  await cluster.step(started);
  // No process has to stay.
  await cluster.step(queue.close());
  return ticks;
}

/** The leader loses power just after it has proposed a tick, or just after that is committed. */
export async function ticksThroughFailovers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  const ticks = await runSchedule(stage);
  for (const index of ['lastIndex', 'commitIndex'] as const) {
    const count = ticks.length;
    await cluster.until(() => ticks.length > count, STEP_MS, 'The schedule has ended');
    await cluster.time.runFor(EVERY_MS / 2);
    const { leader } = stage;
    const group = cluster.replicaOf(leader, JOBS)!;
    const before = group[index];
    await cluster.until(() => group[index] > before, STEP_MS, 'The leader proposes no tick');
    leader.crash(cluster.random, true);
    await cluster.until(() => stage.leader !== undefined, STEP_MS, 'No new leader is elected');
    leader.start();
    await cluster.time.runFor(EVERY_MS);
  }
  await cluster.until(() => ticks.length >= 7, STEP_MS, 'The schedule has ended');
  expectSame('The ticks', ticks, [...ticks.keys()]);
}

export async function ticksAfterOutage(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const previous: (number | undefined)[] = [];
  const ticks = await runSchedule(await QueueStage.form(cluster), previous);
  await cluster.until(() => ticks.length === 1, STEP_MS, 'The schedule adds no job');
  await cluster.time.runFor(500);
  for (const node of cluster.nodes) node.crash(cluster.random, true);
  await cluster.time.runFor(5 * EVERY_MS);
  for (const node of cluster.nodes) node.start();
  const find = () =>
    cluster
      .machinesOf(JOBS)
      .find(({ log }) => log.endOffset === 2)
      ?.jobs.schedules.byId.get('sync');
  await cluster.until(() => find() !== undefined, STEP_MS, 'No missed tick runs');
  if (find()!.nextMs <= find()!.plannedMs) throw new Violation('Another missed tick is due');
  await cluster.until(() => ticks.length === 3, STEP_MS, 'The schedule has ended');
  expectSame('The first missed tick', ticks[1], 1);
  if (ticks[2]! < 6) throw new Violation(`Tick ${ticks[2]} runs too, though it was missed`);
  expectSame('The previous ticks', previous.slice(1), [0, 1]);
}

/** Nobody runs the jobs, and doctor says so. */
export async function ticksWithoutWorkers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  await cluster.step((await openJobs(cluster)).setSchedule({ id: 'sync', everyMs: 1_000, value: 'tick' }));
  await cluster.time.runFor(5_000);
  await stage.untilFinding('schedules-without-workers');
  expectSame('The jobs', await valuesIn(cluster, JOBS), ['tick']);
}

export async function ticksWithWrongLeaderClock(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  const ticks = await runSchedule(stage);
  stage.leader.jumpClock(20 * 60_000);
  await cluster.time.runFor(EVERY_MS / 2);
  expectSame('The early ticks', ticks, []);
  await cluster.until(() => ticks.length === 2, STEP_MS, 'The schedule has ended');
  expectSame('The ticks', ticks, [0, 1]);
}

/** The change is in the log but not applied when the leader plans the old schedule's tick. */
export async function scheduleChangedAtTick(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  const queue = await openJobs(cluster);
  await cluster.step(queue.setSchedule({ id: 'sync', everyMs: 1_000, value: 'old' }));
  const group = cluster.replicaOf(stage.leader, JOBS)!;
  const { propose } = group;
  const held: Parameters<typeof propose>[] = [];
  group.propose = (...proposal) => void held.push(proposal);
  const changed = queue.setSchedule({ id: 'sync', everyMs: 60_000, value: 'new' });
  await cluster.until(() => held.length === 2, STEP_MS, 'The leader proposes no tick');
  group.propose = propose;
  for (const proposal of held) group.propose(...proposal);
  const { nextAt } = await cluster.step(changed);
  await cluster.time.runFor(3_000);
  expectSame('The jobs', await valuesIn(cluster, JOBS), []);
  expectSame('The next tick', (await cluster.step(queue.schedules()))[0]?.nextAt, nextAt);
}
