/** Hands out producer ids from committed blocks. Ids left unused by a crash or a lost response are never reused. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ChangeClient } from './change-client.ts';
import type { ConditionWaiters } from './condition-waiters.ts';

const BLOCK_SIZE = 1000;
/** A request outlasts its callers. On slow disks, each retry would otherwise abandon the block of the last one. */
const BLOCK_TIMEOUT_MS = 300_000;

export class ProducerIdAllocator {
  readonly #changes: ChangeClient;
  readonly #waiters: ConditionWaiters;
  #next = 0;
  #end = 0;
  #isRefilling = false;

  constructor(changes: ChangeClient, waiters: ConditionWaiters) {
    this.#changes = changes;
    this.#waiters = waiters;
  }

  async allocate(timeoutMs: number): Promise<{ errorCode: ErrorCode; producerId: number }> {
    while (this.#next >= this.#end) {
      const end = this.#end;
      if (!this.#isRefilling) void this.#refill();
      // Every client retries InitProducerId on this code.
      if (!(await this.#waiters.until(() => this.#end !== end, timeoutMs)))
        return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, producerId: -1 };
    }
    return { errorCode: ErrorCode.NONE, producerId: this.#next++ };
  }

  async #refill(): Promise<void> {
    this.#isRefilling = true;
    const executed = await this.#changes.execute<'allocateProducerIds'>(
      { kind: 'allocateProducerIds', count: BLOCK_SIZE },
      BLOCK_TIMEOUT_MS,
    );
    this.#isRefilling = false;
    if (executed.kind === 'timedOut') return;
    this.#next = executed.result.first;
    this.#end = executed.result.first + executed.result.count;
    this.#waiters.check();
  }
}
