/** Adds and works off jobs for the queue benchmarks, with the built `flotilla/queue`. */
import { createRequire } from 'node:module';
import type * as Queue from '../../src/queue/queue.d.cts';
import { builtFile } from '../../test/support/build.ts';
import { until } from '../../test/support/until.ts';
import type { Figures } from './in-turns.ts';

export const CONCURRENCY = 100;
export const VALUE = 'x'.repeat(200);
export const BATCH_JOBS = 1000;
export const { openQueue, startWorker } = createRequire(import.meta.url)(builtFile('queue.cjs')) as typeof Queue;

type Numeric = 'rounds' | 'seconds' | 'jobs' | 'keys' | 'delayed' | 'rate' | 'lead' | 'port';
export type QueueBenchOptions = Readonly<Record<Numeric, number> & { main: string; baseline?: string }>;

export async function addJobs(queue: Queue.Queue, count: number, jobAt: (index: number) => Queue.NewJob) {
  for (let from = 0; from < count; from += BATCH_JOBS)
    await queue.add(Array.from({ length: Math.min(BATCH_JOBS, count - from) }, (_, at) => jobAt(from + at)));
}

/** Works off `count` jobs. The first tenth is not measured. */
export async function drainRate(options: Queue.WorkerOptions, count: number): Promise<Figures> {
  const warmUp = Math.ceil(count / 10);
  let [done, startMs, endMs] = [0, 0, 0];
  const worker = await startWorker({ ...options, concurrency: CONCURRENCY }, async () => {
    if (++done === warmUp) startMs = performance.now();
    if (done === count) endMs = performance.now();
  });
  await until(() => done >= count);
  await worker.stop();
  return { 'jobs/s': (1000 * (count - warmUp)) / (endMs - startMs) };
}
