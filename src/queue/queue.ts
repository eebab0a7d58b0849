/** The entry point of `flotilla/queue`, which runs the worker on Node. */
import { AsyncResource } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { createSecureContext } from 'node:tls';
import { connectSocket } from '../node/net/node-network.ts';
import { nodeRandom } from '../node/node-random.ts';
import { nodeClock, realTimers } from '../node/node-time.ts';
import { checkOptions } from './options.ts';
import type { Handler, JobTrace, Worker, WorkerOptions } from './queue.d.cts';
import { QueueWorker } from './queue-worker.ts';

export { RejectJobError, RetryJobError } from './job-errors.ts';

const NAME = 'flotilla.queue.job';
const traces = tracingChannel<unknown, JobTrace>(NAME);
/** The async context in which the module was loaded. It has nothing of `startWorker`'s caller, or of any job. */
const cleanContext = new AsyncResource(NAME);
const newContext = (): AsyncResource => new AsyncResource(NAME);

export async function startWorker(options: WorkerOptions, handler: Handler): Promise<Worker> {
  checkOptions(options, handler);
  const { group } = options;
  const ssl = options.ssl === true ? {} : options.ssl || undefined;
  const tls = ssl && { secureContext: createSecureContext(ssl), ...(ssl as object) };
  return QueueWorker.start({ ...options }, handler, {
    clock: nodeClock,
    timers: realTimers,
    random: nodeRandom,
    connect: (endpoint, timeoutMs) => connectSocket(endpoint, timeoutMs, tls),
    print: (line, error) => console.error('flotilla/queue, group %s: %s', group, line, ...(error ? [error] : [])),
    inContext: (job, attempt) =>
      cleanContext.runInAsyncScope(newContext).runInAsyncScope(() => traces.tracePromise(attempt, { group, job })),
  });
}
