/** The entry point of `flotilla/queue`, which runs the worker on Node. */
import { createSecureContext } from 'node:tls';
import { connectSocket } from '../node/net/node-network.ts';
import { nodeRandom } from '../node/node-random.ts';
import { nodeClock, nodeTimers } from '../node/node-time.ts';
import { checkOptions } from './options.ts';
import type { Handler, Job, Worker, WorkerOptions } from './queue.d.cts';
import { QueueWorker } from './queue-worker.ts';

export { RejectJobError } from './queue-worker.ts';

export async function startWorker(options: WorkerOptions, handler: Handler): Promise<Worker> {
  checkOptions(options, handler);
  const print = (error: Error, job?: Job): void => {
    const subject = job
      ? `Attempt ${job.attempt} at offset ${job.offset} of ${job.topic}-${job.partition} failed:`
      : error.message;
    console.error('flotilla/queue, group %s: %s', options.group, subject, ...(job ? [error] : []));
  };
  const ssl = options.ssl === true ? {} : options.ssl || undefined;
  const tls = ssl && { secureContext: createSecureContext(ssl), ...(ssl as object) };
  return QueueWorker.start({ ...options, onError: options.onError ?? print }, handler, {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    connect: (endpoint, timeoutMs) => connectSocket(endpoint, timeoutMs, tls),
  });
}
