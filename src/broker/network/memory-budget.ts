/** A byte limit shared by all connections. Waiters are called in order as memory is released. */
import { assert } from '../../std/assert.ts';

export class MemoryBudget {
  readonly limitBytes: number;
  /** The total of all bytes ever taken. */
  takenBytes = 0;
  #usedBytes = 0;
  readonly #waiting = new Set<() => void>();
  #borrower: (() => void) | undefined;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get availableBytes(): number {
    return Math.max(0, this.limitBytes - this.#usedBytes);
  }

  get isExhausted(): boolean {
    return this.#usedBytes >= this.limitBytes;
  }

  /** May exceed the limit, since the caller already holds the bytes. Check {@link isExhausted} before reading more. */
  take(bytes: number): void {
    this.takenBytes += bytes;
    this.#usedBytes += bytes;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    assert(this.#usedBytes >= 0, 'More bytes were released to a memory budget than were taken');
    if (!this.isExhausted) this.#borrower = undefined;
    for (const waiter of this.#waiting) {
      if (this.isExhausted) return;
      this.#waiting.delete(waiter);
      waiter();
    }
  }

  /** Calls `waiter` when there is room or it can borrow. Adding it again has no effect. */
  wait(waiter: () => void): void {
    this.#waiting.add(waiter);
  }

  /**
   * Lets one waiter at a time exceed the limit, until it calls {@link repay} or there is room. Otherwise incomplete
   * requests could hold all the memory that they need to complete.
   */
  borrow(waiter: () => void): boolean {
    this.#borrower ??= waiter;
    return this.#borrower === waiter;
  }

  /** Calls the other waiters in order, until one of them borrows. */
  repay(waiter: () => void): void {
    if (this.#borrower !== waiter) return;
    this.#borrower = undefined;
    this.#waiting.delete(waiter);
    for (const next of this.#waiting) {
      next();
      if (this.#borrower !== undefined) return;
    }
  }

  cancel(waiter: () => void): void {
    this.#waiting.delete(waiter);
  }
}
