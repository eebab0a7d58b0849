import type { AddCall } from './add-call.ts';

/**
 * The calls of `add` that have not ended, in order. A Set that grows and shrinks with each batch would keep their jobs
 * in memory until a full garbage collection.
 */
export class OpenCalls {
  /** At most half of them have ended. */
  #calls: AddCall[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  all(): AddCall[] {
    return this.#calls.filter(({ hasEnded }) => !hasEnded);
  }

  add(call: AddCall): void {
    this.#calls.push(call);
    this.#size++;
  }

  /** To be called once for each call that was added. */
  noteEnd(): void {
    if (2 * --this.#size < this.#calls.length) this.#calls = this.all();
  }
}
