/** Hands out producer ids from committed blocks. Ids left unused by a crash or a lost response are never reused. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ChangeClient } from './change-client.ts';

const BLOCK_SIZE = 1000;

export class ProducerIdAllocator {
  readonly #changes: ChangeClient;
  #next = 0;
  #end = 0;
  /** The pending block request, shared by all callers. */
  #refill: Promise<ErrorCode> | undefined;

  constructor(changes: ChangeClient) {
    this.#changes = changes;
  }

  async allocate(timeoutMs: number): Promise<{ errorCode: ErrorCode; producerId: number }> {
    while (this.#next >= this.#end) {
      this.#refill ??= this.#requestBlock(timeoutMs);
      const errorCode = await this.#refill;
      if (errorCode !== ErrorCode.NONE) return { errorCode, producerId: -1 };
    }
    return { errorCode: ErrorCode.NONE, producerId: this.#next++ };
  }

  async #requestBlock(timeoutMs: number): Promise<ErrorCode> {
    const executed = await this.#changes.execute<'allocateProducerIds'>(
      { kind: 'allocateProducerIds', count: BLOCK_SIZE },
      timeoutMs,
    );
    this.#refill = undefined;
    // Every client retries InitProducerId on this code.
    if (executed.kind === 'timedOut') return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    this.#next = executed.result.first;
    this.#end = executed.result.first + executed.result.count;
    return ErrorCode.NONE;
  }
}
