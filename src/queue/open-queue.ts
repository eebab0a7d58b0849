/** Puts a queue together from its writer and its other methods. */

import { QueueWriter } from './adding/queue-writer.ts';
import { type ClientMachine, clientsFor } from './clients.ts';
import { countJobs } from './groups/count-jobs.ts';
import { pauseGroup, resumeGroup } from './groups/pause-group.ts';
import { idMethods } from './id-methods.ts';
import type { OpenQueue, QueueOptions } from './queue.d.cts';
import { QueueCalls } from './queue-calls.ts';
import { scheduleMethods } from './schedule-methods.ts';

/** The options must be valid. */
export async function openQueueOn(machine: ClientMachine, options: QueueOptions): Promise<OpenQueue> {
  // The settings are read before the first wait, because the caller may change them for its next queue.
  const clients = clientsFor(options, machine);
  const writer = await QueueWriter.open(options, machine);
  const calls = new QueueCalls(clients.pooled(), machine);
  const close = async (): Promise<void> => {
    await Promise.all([writer.close(), calls.close()]);
  };
  const methods: Omit<OpenQueue, keyof AsyncDisposable> = {
    add: writer.add,
    counts: calls.method((client, group: string) => countJobs(client, options.topic, group)),
    pause: calls.method(pauseGroup),
    resume: calls.method(resumeGroup),
    close,
    ...idMethods(calls, writer.turns, options.topic),
    ...scheduleMethods(calls, options.topic),
  };
  return { ...methods, [Symbol.asyncDispose]: close } as OpenQueue;
}
