/** Reports an event once, then a count of its repetitions every minute, so that clients cannot flood the log. */
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';

const INTERVAL_MS = 60_000;
const KNOWN_MAX = 10_000;
const LINES_MAX = 100;
const TOO_MANY = { tooManyToName: true };

interface Known {
  readonly reportedMs: number;
  unreported: number;
  /** Writes the line. */
  readonly tell: (repetitions: number) => void;
}

export class RepeatedEvents {
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** Runs while there are unreported repetitions. */
  #timer: TimerHandle | undefined;
  /** Least recently reported first. */
  readonly #known = new Map<string, Known>();
  /** Lines written in this interval, by source. */
  readonly #lines = new Map<string, number>();
  #intervalEndsMs = 0;

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Reports all pending repetitions. Called after a minute, and at shutdown. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const known of this.#known.values()) {
      if (known.unreported > 0) known.tell(known.unreported);
      known.unreported = 0;
    }
  }

  /**
   * Calls `tell` with the event and its repetition count, unless it was reported within the last minute. After {@link
   * LINES_MAX} lines in a minute, all further events from a source are merged into one.
   */
  note(source: string, event: object, tell: (fields: object) => void): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#intervalEndsMs) {
      this.#intervalEndsMs = nowMs + INTERVAL_MS;
      this.#lines.clear();
    }
    const lines = this.#lines.get(source) ?? 0;
    const told = lines < LINES_MAX ? event : TOO_MANY;
    const key = `${source} ${Object.values(told).join(' ')}`;
    const known = this.#known.get(key);
    if (known !== undefined && nowMs - known.reportedMs < INTERVAL_MS) {
      known.unreported++;
      this.#timer ??= this.#timers.after(known.reportedMs + INTERVAL_MS - nowMs, () => this.flush());
      return;
    }
    this.#known.delete(key);
    this.#known.set(key, { reportedMs: nowMs, unreported: 0, tell: (repetitions) => tell({ ...told, repetitions }) });
    for (const [oldest, { reportedMs, unreported, tell: tellOldest }] of this.#known) {
      const isOver = nowMs - reportedMs >= INTERVAL_MS && unreported === 0;
      if (!isOver && this.#known.size <= KNOWN_MAX) break;
      if (unreported > 0) tellOldest(unreported);
      this.#known.delete(oldest);
    }
    this.#lines.set(source, lines + 1);
    tell({ ...told, repetitions: known?.unreported ?? 0 });
  }
}
