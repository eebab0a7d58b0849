/** How soon a job passes a backlog, and what finding and cancelling one costs. */

import type { NewJob } from '../../src/queue/queue.d.cts';
import { until } from '../../test/support/until.ts';
import type { BenchCluster } from './bench-cluster.ts';
import { Histogram } from './histogram.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { addJobs, openQueue, type QueueBenchOptions, startWorker, VALUE } from './queue-load.ts';

const DAY_MS = 86_400_000;
const CALLS = 500;
const DELAY_MS = 200;
const RATE_LIMIT = { max: 10, perMs: 100 };

/** The first job that is measured is also the first one that makes the leader look past the backlog. */
export async function measureUrgency(
  { bootstrap: brokers }: BenchCluster,
  { rounds, jobs }: QueueBenchOptions,
): Promise<void> {
  let runs = 0;
  const measure = (orderByKey: boolean, jobAt: (at: number) => NewJob) => async (): Promise<Figures> => {
    const topic = `run-${runs++}`;
    const queue = await openQueue({ brokers, topic });
    await addJobs(queue, jobs, jobAt);
    const startsMs = new Map<string, number>();
    const options = { brokers, topic, group: topic, concurrency: 10, orderByKey, rateLimit: RATE_LIMIT };
    const worker = await startWorker(options, ({ id = '' }) => startsMs.set(id, performance.now()));
    await until(() => startsMs.has(''));
    const waitMs = async (id: string, job: Partial<NewJob>): Promise<number> => {
      const dueMs = performance.now() + (job.delayMs ?? 0);
      await queue.add({ id, value: VALUE, ...job });
      await until(() => startsMs.has(id), 60_000);
      return startsMs.get(id)! - dueMs;
    };
    const figures = {
      'ms until an urgent job starts': await waitMs('urgent', { priority: 'high' }),
      'ms until a due job starts': await waitMs('due', { delayMs: DELAY_MS }),
    };
    await Promise.all([worker.stop(), queue.close()]);
    return figures;
  };
  await inTurns(rounds, {
    [`behind ${jobs} jobs`]: measure(false, () => ({ value: VALUE })),
    'the same with keys, in order': measure(true, (at) => ({ key: `user-${at}`, value: VALUE })),
  });
}

/** The ids are those of delayed jobs, and each call takes a random one. */
export async function measureCallsById(
  { bootstrap: brokers }: BenchCluster,
  { rounds, jobs }: QueueBenchOptions,
): Promise<void> {
  const withIds = async (count: number): Promise<Record<string, () => Promise<Figures>>> => {
    const topic = `ids-${count}`;
    const queue = await openQueue({ brokers, topic });
    const worker = await startWorker({ brokers, topic, group: topic }, () => {});
    await addJobs(queue, count, (at) => ({ id: `${at}`, value: VALUE, delayMs: DAY_MS }));
    await until(async () => (await queue.counts(topic)).scheduled === count, 60_000);
    await worker.stop();
    const anyId = (): string => `${Math.floor(Math.random() * count)}`;
    const calls = {
      add: () => queue.add({ value: VALUE }),
      get: () => queue.get(anyId()),
      cancel: () => queue.cancel(anyId()),
    };
    const measure = async (): Promise<Figures> => {
      const times = Object.entries(calls).map(([name, call]) => ({ name, call, histogram: new Histogram() }));
      for (let left = CALLS; left > 0; left--) {
        for (const { call, histogram } of times) {
          const startMs = performance.now();
          await call();
          histogram.record(performance.now() - startMs);
        }
      }
      return Object.fromEntries(
        times.map(({ name, histogram }) => [`ms for ${name}, p50`, histogram.quantiles().p50Ms]),
      );
    };
    return { [`${count} ids`]: measure };
  };
  await inTurns(rounds, { ...(await withIds(jobs / 10)), ...(await withIds(jobs)) });
}
