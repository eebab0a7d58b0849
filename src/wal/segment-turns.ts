/**
 * Decides from the load whether the next segment is kept, and ends segments that would take too long to fill: a kept
 * one once the load is light, and any one so that the ring's copies of deleted records are overwritten in time.
 */
import type { Clock, TimerHandle, Timers } from '../std/environment.ts';
import type { SegmentKeeper, WalLoad } from './kept-segment.ts';

export interface TurnTimes {
  /** How often a kept segment is checked. */
  readonly checkMs: number;
  /** Every file of the ring is reused within this time, and is zeroed at its first reuse in each such period. */
  readonly lapMs: number;
}

/** Totals since the WAL was opened. */
export interface WalTotals {
  readonly flushedBytes: number;
  readonly flushMs: number;
  readonly largeBytes: number;
}

export interface SegmentTurnsOptions extends TurnTimes {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly keeper: SegmentKeeper;
  readonly segmentsMax: number;
  totals(): WalTotals;
  isRingWhole(): boolean;
  isKept(): boolean;
  /** Begins the next segment, unless appends would have to wait for it. */
  tryRoll(): void;
  markForWipe(): void;
}

/** The first zeroing waits for this share of a lap, so that it does not slow a restart. */
const FIRST_WIPE_SHARE = 1 / 100;

export class SegmentTurns {
  /** Whether a segment that is prepared now is kept. */
  wantsKept = false;
  readonly #options: SegmentTurnsOptions;
  #begun: WalTotals & { readonly atMs: number };
  #wipeAtMs: number;
  #timer: TimerHandle | undefined;

  constructor(options: SegmentTurnsOptions) {
    this.#options = options;
    this.#begun = { ...options.totals(), atMs: options.clock.monotonicMs() };
    this.#wipeAtMs = this.#begun.atMs + FIRST_WIPE_SHARE * options.lapMs;
  }

  start(): void {
    this.#checkAfter(this.#segmentMs);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Call when a segment has begun. */
  rolled(): void {
    const { clock, keeper, totals, markForWipe, lapMs, checkMs } = this.#options;
    const atMs = clock.monotonicMs();
    this.wantsKept = keeper.isWanted(this.#load());
    this.#begun = { ...totals(), atMs };
    if (atMs >= this.#wipeAtMs) {
      markForWipe();
      this.#wipeAtMs = atMs + lapMs;
    }
    this.#checkAfter(checkMs);
  }

  get #segmentMs(): number {
    return this.#options.lapMs / this.#options.segmentsMax;
  }

  #check(): void {
    const { clock, keeper, isKept, tryRoll, checkMs } = this.#options;
    const leftMs = this.#begun.atMs + this.#segmentMs - clock.monotonicMs();
    this.#checkAfter(isKept() ? checkMs : Math.max(checkMs, leftMs));
    if (leftMs <= 0 || (isKept() && !keeper.isWanted(this.#load()))) tryRoll();
  }

  #checkAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#options.timers.after(delayMs, () => this.#check());
  }

  #load(): WalLoad {
    const { clock, totals, isRingWhole } = this.#options;
    const [now, begun] = [totals(), this.#begun];
    const elapsedMs = Math.max(1, clock.monotonicMs() - begun.atMs);
    const bytes = now.flushedBytes - begun.flushedBytes;
    return {
      bytesPerSecond: (1000 * bytes) / elapsedMs,
      busyShare: (now.flushMs - begun.flushMs) / elapsedMs,
      largeShare: (now.largeBytes - begun.largeBytes) / Math.max(1, bytes),
      isRingWhole: isRingWhole(),
    };
  }
}
