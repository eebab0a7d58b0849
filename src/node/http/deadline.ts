import type { TimerHandle } from '../../std/environment.ts';
import { nodeClock, nodeTimers } from '../node-time.ts';

/** What the slowest connection that is good enough moves. */
const BYTES_PER_MS = 512;

/** The time that a call has, with all its attempts and waits. */
export class Deadline {
  readonly #totalMs: number;
  readonly #isFixed: boolean;
  readonly #startMs = nodeClock.monotonicMs();
  readonly #controller = new AbortController();
  #timer: TimerHandle;
  #bytes = 0;

  constructor(totalMs: number, { isFixed = false } = {}) {
    this.#totalMs = totalMs;
    this.#isFixed = isFixed;
    this.#timer = nodeTimers.after(totalMs, () => this.#controller.abort());
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isOver(): boolean {
    return this.signal.aborted;
  }

  /** More time, if so many bytes move in all: a large object must be able to arrive at all. Not for a fixed one. */
  allowFor(bytes: number): void {
    if (this.#isFixed || this.isOver || bytes <= this.#bytes) return;
    this.#bytes = bytes;
    this.#timer.cancel();
    const leftMs = this.#startMs + this.#totalMs + bytes / BYTES_PER_MS - nodeClock.monotonicMs();
    this.#timer = nodeTimers.after(Math.max(0, leftMs), () => this.#controller.abort());
  }

  /** Waits, but not beyond its end. */
  pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = nodeTimers.after(ms, done);
      const { signal } = this;
      function done(): void {
        timer.cancel();
        signal.removeEventListener('abort', done);
        resolve();
      }
      signal.addEventListener('abort', done);
      if (signal.aborted) done();
    });
  }

  /** The call has ended. */
  cancel(): void {
    this.#timer.cancel();
  }
}
