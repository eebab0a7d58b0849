/**
 * Decides from the load whether the next segment is kept, and ends segments that would take too long to fill: a kept
 * one once the load is light, and any one so that the ring's copies of deleted records are overwritten in time.
 */
import type { Clock, TimerHandle, Timers } from '../std/environment.ts';
import type { WalLoad } from '../std/wal-load.ts';
import type { SegmentKeeper } from './kept-segment.ts';

export interface TurnTimes {
  /** How often a kept segment is checked. */
  readonly checkMs: number;
  /** Every file of the ring is reused within this time, and is zeroed at its first reuse in each such period. */
  readonly lapMs: number;
}

/** Totals since the WAL was opened. */
export interface WalTotals {
  readonly bytes: number;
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

type Mark = WalTotals & { readonly atMs: number };

/** The first zeroing waits for this share of a lap, so that it does not slow a restart. */
const FIRST_WIPE_SHARE = 1 / 100;

export class SegmentTurns {
  /** Whether a segment that is prepared now is kept. */
  wantsKept = false;
  readonly #options: SegmentTurnsOptions;
  #begun: Mark;
  /** The beginnings of the segments whose load decides about the next one, oldest first. */
  readonly #recent: Mark[] = [];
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
    const recent = this.#recent;
    recent.push(this.#begun);
    // One segment can fill during one slow flush. Writing the next one twice would then leave a busy follower behind.
    while (recent.length > 1 && (!this.wantsKept || atMs - recent[1]!.atMs >= checkMs)) recent.shift();
    this.wantsKept = keeper.isWanted(this.#loadSince(recent[0]!));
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
    if (leftMs <= 0 || (isKept() && !keeper.isWanted(this.#loadSince(this.#begun)))) tryRoll();
  }

  #checkAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#options.timers.after(delayMs, () => this.#check());
  }

  #loadSince(begun: Mark): WalLoad {
    const { clock, totals, isRingWhole } = this.#options;
    const now = totals();
    const elapsedMs = Math.max(1, clock.monotonicMs() - begun.atMs);
    const bytes = now.bytes - begun.bytes;
    return {
      bytesPerSecond: (1000 * bytes) / elapsedMs,
      busyShare: (now.flushMs - begun.flushMs) / elapsedMs,
      largeShare: (now.largeBytes - begun.largeBytes) / Math.max(1, bytes),
      isRingWhole: isRingWhole(),
    };
  }
}
