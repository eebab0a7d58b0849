/** Follows a consumer's generations, and takes it back to its committed offsets when a transaction has failed them. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { clients, type Generation } from '../deliveries.ts';
import { protocolError } from '../exchange.ts';
import type { Load } from '../internals.ts';
import { wrap } from '../wrap.ts';
import type { ConsumerGroup } from './internals.ts';

/** A transaction that is about to commit gets this long after a rebalance. */
const GRACE_MS = 1000;

export class Generations {
  readonly #load: Load;
  /** Undefined until the first fetch after a join. */
  #current: Generation | undefined;

  constructor(load: Load) {
    this.#load = load;
  }

  isCurrent(generation: Generation): boolean {
    return generation === this.#current;
  }

  currentOf({ offsetManager: { memberId, generationId } }: ConsumerGroup): Generation {
    if (this.#current !== undefined) return this.#current;
    const generation: Generation = {
      memberId,
      generationId,
      isVoid: false,
      // The application may discard newer records together with the transaction.
      void: (): void => {
        if (!generation.isVoid && this.#current !== undefined) this.#current.isVoid = true;
        generation.isVoid = true;
      },
    };
    this.#current = generation;
    return generation;
  }

  /** With this error, kafkajs stops its fetchers and handlers, and then joins. */
  stopIfVoid(generation: Generation | undefined): void {
    if (generation?.isVoid) throw protocolError(this.#load, ErrorCode.ILLEGAL_GENERATION);
  }

  follow(group: ConsumerGroup): void {
    const heartbeat = group.heartbeat.bind(group);
    const isMember = async (): Promise<boolean> =>
      Boolean(group.memberId) && (await Promise.allSettled([heartbeat({ interval: 0 })]))[0].status === 'fulfilled';
    this.#end();
    group.heartbeat = async (options): Promise<void> => {
      this.stopIfVoid(this.#current);
      await heartbeat(options);
    };
    wrap(group, 'joinAndSync', async (join) => {
      const isVoid = this.#current?.isVoid;
      this.#end();
      // A needless rebalance would fail the transactions of the other members, which would then cause the next.
      if (isVoid && (await isMember())) group.offsetManager.clearAllOffsets();
      else await join();
      this.#end();
    });
  }

  /** A transaction that waits for more records would hold up the partitions that are to supply them. */
  #end(): void {
    const ended = this.#current;
    this.#current = undefined;
    if (ended === undefined || clients.writers.size === 0) return;
    setTimeout(() => {
      for (const writer of clients.writers) writer.abandon(ended);
    }, GRACE_MS).unref();
  }
}
