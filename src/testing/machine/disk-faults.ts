import type { Timers } from '../../std/environment.ts';
import { sleep } from '../../std/sleep.ts';

/** The faults of one broker's disk. Adding one returns the function that ends it. */
export class DiskFaults {
  readonly #delays = new Set<(timers: Timers) => Promise<void>>();
  readonly #shortages = new Set<() => void>();

  get isFull(): boolean {
    return this.#shortages.size > 0;
  }

  get isSlow(): boolean {
    return this.#delays.size > 0;
  }

  /** The end also releases the flushes that are waiting. */
  slowDown(flushMs: number, onFlush: () => void): () => void {
    let release = (): void => {};
    const ended = new Promise<void>((resolve) => {
      release = resolve;
    });
    const delay = (timers: Timers): Promise<void> => {
      onFlush();
      return Promise.race([sleep(timers, flushMs), ended]);
    };
    this.#delays.add(delay);
    return () => {
      this.#delays.delete(delay);
      release();
    };
  }

  fill(onCheck: () => void): () => void {
    this.#shortages.add(onCheck);
    return () => void this.#shortages.delete(onCheck);
  }

  async delayFlush(timers: Timers): Promise<void> {
    await Promise.all(Array.from(this.#delays, (delay) => delay(timers)));
  }

  /** A full disk only reports that it is full. Like a real one with its reserve, it still takes votes and deletions. */
  reportFree(freeBytes: number): number {
    for (const onCheck of this.#shortages) onCheck();
    return this.isFull ? 0 : freeBytes;
  }
}
