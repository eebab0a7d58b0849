/** What waiting jobs cost the others, and how late they run. */
import { setTimeout as sleep } from 'node:timers/promises';
import { withClient } from '../../src/cli/connection-options.ts';
import type { Queue } from '../../src/queue/queue.d.cts';
import { until } from '../../test/support/until.ts';
import type { BenchCluster } from './bench-cluster.ts';
import { Histogram } from './histogram.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { heapMb } from './live-heap.ts';
import { rssMegabytesOf } from './machine.ts';
import {
  addJobs,
  CONCURRENCY,
  drainRate,
  openQueue,
  type QueueBenchOptions,
  startWorker,
  VALUE,
} from './queue-load.ts';

const DAY_MS = 86_400_000;
/** Long enough for the broker to store the times, instead of keeping them in memory. */
const FIXED_DELAY_MS = 5000;
const distantMs = (): number => DAY_MS * (1 + 28 * Math.random());

export async function againstDelayed(empty: BenchCluster, full: BenchCluster, options: QueueBenchOptions) {
  await inTurns(options.rounds, {
    'no delayed jobs': await withDelayed(empty, 0, options.jobs),
    [`${options.delayed} delayed jobs`]: await withDelayed(full, options.delayed, options.jobs),
  });
}

/** All runs use one group, which has passed the delayed jobs. These have short values, to spare the disk. */
async function withDelayed(cluster: BenchCluster, delayed: number, immediate: number): Promise<() => Promise<Figures>> {
  const target = { brokers: cluster.bootstrap, topic: 'jobs' };
  const member = { ...target, group: 'workers' };
  const queue = await openQueue(target);
  /** The time from the start of `event` until a job that is added after it runs. */
  const pauseMs = async (event: () => Promise<unknown>): Promise<number> => {
    let reached = -1;
    const worker = await startWorker(member, ({ offset }) => {
      reached = Math.max(reached, offset);
    });
    const runJob = (): Promise<void> =>
      queue.add({ value: VALUE }).then(({ offset }) => until(() => reached >= offset));
    await runJob();
    const startMs = performance.now();
    await event().then(runJob);
    const endMs = performance.now();
    await worker.stop();
    return endMs - startMs;
  };
  const fillMs = await pauseMs(() => addJobs(queue, delayed, (at) => ({ value: `${at}`, delayMs: distantMs() })));
  console.error(`Adding and passing ${delayed} delayed jobs took ${Math.round(fillMs)} ms`);
  return async () => {
    await addJobs(queue, immediate, () => ({ value: VALUE }));
    const figures = {
      ...(await drainRate(member, immediate)),
      'MB of the largest heap': Math.max(...(await Promise.all(cluster.ids.map((id) => heapMb(cluster, id))))),
      'MB of the largest broker': Math.max(...rssMegabytesOf(cluster.pids())),
    };
    const leaderId = await leaderOf(cluster, target.topic);
    const failoverMs = await pauseMs(() => cluster.broker(leaderId).end('SIGKILL'));
    await cluster.start([leaderId]);
    return { ...figures, 'ms of a failover': failoverMs };
  };
}

async function leaderOf({ endpoints }: BenchCluster, topic: string): Promise<number> {
  const { topics } = await withClient({ bootstrapServer: endpoints, timeout: 60 }, (client) =>
    client.metadata([topic]),
  );
  return topics[0]!.partitions[0]!.leaderId;
}

export async function measureLateness({ bootstrap: brokers }: BenchCluster, options: QueueBenchOptions): Promise<void> {
  const { rounds, rate, seconds, jobs, lead } = options;
  const due = Math.round(rate * seconds);
  let runs = 0;
  const measure = async (fill: (queue: Queue) => Promise<unknown>): Promise<Figures> => {
    const topic = `run-${runs++}`;
    const queue = await openQueue({ brokers, topic });
    const lateness = new Histogram();
    let earlyJobs = 0;
    const worker = await startWorker({ brokers, topic, group: topic, concurrency: CONCURRENCY }, ({ runAt }) => {
      const lateMs = Date.now() - Number(runAt);
      if (lateMs < 0) earlyJobs++;
      lateness.record(Math.max(0, lateMs));
    });
    await fill(queue)
      .then(() => until(() => lateness.count >= due))
      .finally(() => Promise.all([worker.stop(), queue.close()]));
    if (earlyJobs > 0) throw new Error(`${earlyJobs} jobs ran early`);
    const { p50Ms, p99Ms, maxMs } = lateness.quantiles();
    return { 'ms late, p50': p50Ms, 'ms late, p99': p99Ms, 'ms late, at most': maxMs };
  };
  const addSteadily = async (queue: Queue): Promise<unknown> => {
    const added: Promise<unknown>[] = [];
    for (const startMs = performance.now(); added.length < due; await sleep(5)) {
      const wanted = Math.min(due, (rate * (performance.now() - startMs)) / 1000);
      while (added.length < wanted) added.push(queue.add({ value: VALUE, delayMs: FIXED_DELAY_MS }));
    }
    return Promise.all(added);
  };
  const addScattered = async (queue: Queue): Promise<void> => {
    const startMs = Date.now() + 1000 * lead;
    const stride = Math.ceil(jobs / due);
    await addJobs(queue, due * stride, (at) => ({
      value: VALUE,
      runAt: new Date(startMs + (at % stride === 0 ? 1000 * seconds * Math.random() : distantMs())),
    }));
    if (Date.now() > startMs) throw new Error('Jobs were due before all were stored. Raise --lead');
  };
  await inTurns(rounds, {
    'one fixed delay': () => measure(addSteadily),
    [`random times among ${jobs} jobs`]: () => measure(addScattered),
  });
}
