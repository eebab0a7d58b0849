/**
 * The time by which the driver judges silence, and the timer that wakes it.
 *
 * A planned sleep counts in full, before a pass handles its input. Any time beyond it counts after the input, and only
 * up to a limit. A process that was paused therefore reads its peers' messages before it can conclude that they are
 * silent.
 */
import type { TimerHandle, Timers } from '../../std/environment.ts';

export class DriverTime {
  nowMs = 0;
  readonly #timers: Timers;
  readonly #stepMaxMs: number;
  readonly #wake: () => void;
  /** The real time that `nowMs` stands for. */
  #realMs: number;
  #sleptMs = 0;
  #timer: TimerHandle | undefined;
  #timerAtMs: number | undefined;

  constructor(timers: Timers, realMs: number, stepMaxMs: number, wake: () => void) {
    this.#timers = timers;
    this.#realMs = realMs;
    this.#stepMaxMs = stepMaxMs;
    this.#wake = wake;
  }

  /** How long the timer is overdue. */
  get lateMs(): number {
    return this.#realMs - (this.#timerAtMs ?? this.#realMs);
  }

  beforeInput(realMs: number): void {
    this.#sleptMs = Math.max(0, Math.min(realMs, this.#timerAtMs ?? this.#realMs) - this.#realMs);
    this.#realMs += this.#sleptMs;
    this.nowMs += this.#sleptMs;
  }

  /** Returns the time that did not count. */
  afterInput(realMs: number): number {
    const passedMs = Math.max(0, realMs - this.#realMs);
    const stepMs = Math.min(passedMs, Math.max(this.#stepMaxMs - this.#sleptMs, this.#stepMaxMs / 2));
    this.#realMs = realMs;
    this.nowMs += stepMs;
    return passedMs - stepMs;
  }

  /** Wakes the driver at `nextMs` of its time, unless it already wakes sooner. */
  wakeBy(nextMs: number): void {
    const delayMs = Math.max(1, Math.ceil(nextMs - this.nowMs));
    const atMs = this.#realMs + delayMs;
    // Delays are rounded, which alone must not replace the timer.
    if (this.#timer !== undefined && this.#timerAtMs! < atMs + 1) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    this.#timer = this.#timers.after(delayMs, () => {
      this.#timer = undefined;
      this.#wake();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
