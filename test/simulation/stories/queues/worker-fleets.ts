/** How the jobs are divided among workers, and what the workers cost. */
import { RetryJobError } from '../../../../src/queue/job-errors.ts';
import { Violation } from '../../raft-oracle.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { WorkerStage } from './worker-stage.ts';

export async function burstOfJobs(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const workers = [];
  for (let count = 0; count < 4; count++)
    workers.push((await stage.start({ concurrency: 60 }, (_, process) => process.sleep(5_000))).worker!);
  await stage.wait(200);
  await stage.add(20, 'good', 0);
  await stage.wait(1_000);
  expectSame(
    'The jobs of each worker',
    workers.map(({ runningJobs }) => runningJobs),
    [5, 5, 5, 5],
  );
}

/** It makes few requests, with fewer slots than leaders too, and still finishes a job at once. */
export async function idleWorker(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const process = await stage.start({ concurrency: seed % 2 === 1 ? 1 : 10 }, (_, own) => own.sleep(20));
  process.requests = 0;
  await stage.wait(20_000);
  if (process.requests > 60) throw new Violation(`An idle worker makes ${process.requests} requests in 20 s`);
  for (let count = 0; count < 6; count++) {
    await stage.add(1);
    await stage.untilFinished(200);
  }
  await stage.cluster.settle(process.worker!.stop(), 200, 'An idle worker is slow to stop');
}

/** It fails each job at once, and so is always the first to ask for more. Alone, it does get the retries. */
export async function brokenWorker(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const healthy = await stage.start({ concurrency: 5, attempts: 5, backoffMs: 0 }, (_, process) => process.sleep(200));
  await stage.start({ concurrency: 5 }, () => Promise.reject(new Error('The password is wrong')));
  await stage.add(150);
  await stage.untilFinished();
  expectSame('The dead jobs', stage.total('dead'), 0);
  healthy.worker!.pause();
  await stage.add(3);
  await stage.untilFinished(3_000);
}

/** Jobs that failed together come back spread out, not early, and their last attempts are no slower. */
export async function retriesAfterOutage(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { time } = stage.cluster;
  const rounds: number[][] = [[], [], []];
  await stage.start({ concurrency: 900, attempts: 3, backoffMs: 1_000 }, ({ attempt, isLastAttempt }) => {
    rounds[attempt - 1]!.push(time.now);
    if (!isLastAttempt) throw new Error('The database is down');
  });
  await stage.add(300, 'good', 0);
  await stage.untilFinished(4_200);
  const [first, second] = rounds as [number[], number[]];
  if (second[0]! - first[0]! < 1_000 || second.at(-1)! - second[0]! < 200)
    throw new Violation('The retries come early, or all at once');
  expectSame(
    'The attempts in each round',
    rounds.map(({ length }) => length),
    [300, 300, 300],
  );
}

/** Some rate-limited jobs are always due. A later job still gets its first attempt, and its second. */
export async function rateLimitedJobs(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  await stage.start({}, async ({ value, attempt }, process) => {
    await process.sleep(100);
    if (`${value}` === 'limited') throw new RetryJobError('Later', { delayMs: 200, countsAsAttempt: false });
    if (attempt === 1) throw new Error('Not yet');
  });
  await stage.add(10, 'limited', 0);
  await stage.add(1, 'flaky', 0);
  await stage.cluster.until(() => stage.total('accepted') === 1, 5_000, 'Rate-limited jobs hold up another one');
}

/** A killed worker keeps its place in the group until its session expires. */
export async function replacementInFullGroup(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed, { 'group.share.max.size': '1', 'group.share.session.timeout.ms': '8000' });
  void (await stage.start({}, () => undefined)).crash();
  const { problems } = await stage.start({}, () => undefined);
  expectSame(
    'The reports',
    problems.map((each) => each.endsWith('The worker waits for a place')),
    [true],
  );
}
