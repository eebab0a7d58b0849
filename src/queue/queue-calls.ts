/** Runs the methods of a queue that do not add jobs. */
import type { KafkaClient } from '../client/kafka-client.ts';
import { CallLine } from './call-line.ts';
import type { ClientMachine } from './clients.ts';

export class QueueCalls {
  readonly #client: KafkaClient;
  readonly #machine: ClientMachine;
  readonly #running = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(client: KafkaClient, machine: ClientMachine) {
    this.#client = client;
    this.#machine = machine;
  }

  /** The method needs no `this`, keeps the process alive while it runs, and rejects once the queue is closed. */
  method<Args extends unknown[], Result>(
    run: (client: KafkaClient, ...args: Args) => Promise<Result>,
  ): (...args: Args) => Promise<Result> {
    const line = new CallLine();
    return async (...args) => {
      if (this.#isClosed) throw new Error('The queue is closed');
      const call = line.run(() => run(this.#client, ...args));
      const keepAlive = this.#machine.keepAlive?.();
      this.#running.add(call);
      try {
        return await call;
      } finally {
        this.#running.delete(call);
        keepAlive?.cancel();
      }
    };
  }

  /** Waits for the calls so far. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#running);
    this.#client.close();
  }
}
