/** The entry point of `flotilla/queue`, which runs workers and queues on Node. */
import { AsyncResource } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { createSecureContext } from 'node:tls';
import { type ClientTls, connectSocket } from '../node/net/node-network.ts';
import { nodeRandom } from '../node/node-random.ts';
import { backgroundTimers, nodeClock, realClock, realTimers } from '../node/node-time.ts';
import type { ClientMachine } from './clients.ts';
import { SharedConnections } from './connections/shared-connections.ts';
import { openQueueOn } from './open-queue.ts';
import { checkOptions, checkQueueOptions } from './options.ts';
import type { ClientOptions, Handler, JobTrace, OpenQueue, QueueOptions, Worker, WorkerOptions } from './queue.d.cts';
import { QueueWorker } from './queue-worker.ts';

export { AddJobError } from './adding/add-call.ts';
export { CancelJobError } from './id-methods.ts';
export { RejectJobError, RetryJobError } from './job-errors.ts';

const NAME = 'flotilla.queue.job';
const traces = tracingChannel<object, JobTrace>(NAME);
/** The async context in which the module was loaded. It has nothing of `startWorker`'s caller, or of any job. */
const cleanContext = new AsyncResource(NAME);
const newContext = (): AsyncResource => new AsyncResource(NAME);
const shared = new SharedConnections({ clock: realClock, timers: backgroundTimers });

export async function startWorker(options: WorkerOptions, handler: Handler, extra?: unknown): Promise<Worker> {
  checkOptions(options, handler);
  const { group } = options;
  const print = (line: string, error?: unknown): void =>
    console.error('flotilla/queue, group %s: %s', group, line, ...(error ? [error] : []));
  // BullMQ takes the options there. Programs that pass them have always started, so this only warns.
  if (typeof extra === 'object' && extra !== null)
    print('The third argument of startWorker is ignored. Options belong in the first');
  return QueueWorker.start({ ...options }, handler, {
    ...machineFor(options),
    clock: nodeClock,
    timers: realTimers,
    print,
    inContext: (job, attempt) =>
      cleanContext.runInAsyncScope(newContext).runInAsyncScope(() => traces.tracePromise(attempt, { group, job })),
  });
}

export async function openQueue<Data>(options: QueueOptions): Promise<OpenQueue<Data>> {
  checkQueueOptions(options);
  return (await openQueueOn(machineFor(options), { ...options })) as OpenQueue<Data>;
}

/** No socket keeps the process alive, because a queue may share it with a worker. A worker's timers do. */
function machineFor(options: ClientOptions): ClientMachine {
  const tls = tlsOf(options);
  return {
    shared,
    clock: realClock,
    timers: backgroundTimers,
    random: nodeRandom,
    connect: (endpoint, timeoutMs) => connectSocket(endpoint, timeoutMs, tls, { keepsProcessAlive: false }),
    keepAlive: () => realTimers.after(Number.POSITIVE_INFINITY, () => {}),
  };
}

function tlsOf(options: ClientOptions): ClientTls | undefined {
  const ssl = options.ssl === true ? {} : options.ssl || undefined;
  return ssl && { secureContext: createSecureContext(ssl), ...(ssl as object) };
}
