/** Limits the rate of background reads, with waits that a stop ends at once. */
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import { Pace } from '../../../std/pace.ts';

/** A shorter wait costs more than it is worth. */
const WAIT_MS_MIN = 20;
const READS_PER_SECOND = 8;
/** At the lowest rate, the wait after a read must end before a digest request times out. */
const WINDOW_BYTES_MIN = 64 * 1024;
const WINDOW_BYTES_MAX = 1024 * 1024;

export class ScrubPace {
  /** How much to read at once. Waking up for a small read costs more than checking it. */
  readonly windowBytes: number;
  readonly #timers: Timers;
  readonly #pace: Pace;
  readonly #waiting = new Map<TimerHandle, () => void>();
  #isStopped = false;

  constructor(clock: Clock, timers: Timers, bytesPerSecond: number) {
    const shareBytes = Math.floor(bytesPerSecond / READS_PER_SECOND);
    this.windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, shareBytes));
    this.#timers = timers;
    this.#pace = new Pace({ clock, timers }, bytesPerSecond);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Call after reading `bytes`. Resolves when the next read is allowed. */
  async spend(bytes: number): Promise<void> {
    const waitMs = this.#pace.charge(bytes);
    if (waitMs >= WAIT_MS_MIN) await this.pause(waitMs);
  }

  /** Counts `bytes`, and leaves the wait to the next {@link spend}. */
  charge(bytes: number): void {
    this.#pace.charge(bytes);
  }

  /** Resolves after `waitMs`, or at {@link stop}. */
  pause(waitMs: number): Promise<void> {
    if (this.#isStopped) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#timers.after(waitMs, () => {
        this.#waiting.delete(timer);
        resolve();
      });
      this.#waiting.set(timer, resolve);
    });
  }

  /** Ends all current and future waits. */
  stop(): void {
    this.#isStopped = true;
    for (const [timer, resolve] of this.#waiting) {
      timer.cancel();
      resolve();
    }
    this.#waiting.clear();
  }
}
