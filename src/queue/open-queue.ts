/** Puts a queue together from its writer and its other methods. */

import { DISPOSE } from '../std/dispose.ts';
import { type QueueMachine, QueueWriter } from './adding/queue-writer.ts';
import { clientsFor } from './clients.ts';
import type { OpenQueue, QueueOptions } from './queue.d.cts';
import { QueueCalls } from './queue-calls.ts';
import { scheduleMethods } from './schedule-methods.ts';

/** The options must be valid. */
export async function openQueueOn(machine: QueueMachine, options: QueueOptions): Promise<OpenQueue> {
  const writer = await QueueWriter.open(options, machine);
  const calls = new QueueCalls(clientsFor(options, machine)(), machine);
  const close = async (): Promise<void> => {
    await Promise.all([writer.close(), calls.close()]);
  };
  const methods: Omit<OpenQueue, keyof AsyncDisposable> = {
    add: writer.add,
    close,
    ...scheduleMethods(calls, options.topic),
  };
  return { ...methods, [DISPOSE]: close } as OpenQueue;
}
