/** The times by which the members of a KIP-848 group must be heard from, and must have done what they were asked. */
import type { TimerHandle } from '../../../std/environment.ts';
import { type GroupClock, LATE_TIMER_MS } from '../group.ts';

export type Overdue = 'session' | 'rebalance';

interface Deadline {
  readonly atMs: number;
  readonly timeoutMs: number;
}

export class MemberDeadlines {
  readonly #clock: GroupClock;
  readonly #passed: () => void;
  readonly #deadlines = { session: new Map<string, Deadline>(), rebalance: new Map<string, Deadline>() };
  #timer: TimerHandle | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  /** `passed` must lead to a call of {@link takeOverdue}. */
  constructor(clock: GroupClock, passed: () => void) {
    this.#clock = clock;
    this.#passed = passed;
  }

  restart(kind: Overdue, memberId: string, timeoutMs: number): void {
    const atMs = this.#clock.nowMs() + timeoutMs;
    this.#deadlines[kind].set(memberId, { atMs, timeoutMs });
    this.#arm(atMs);
  }

  /** Leaves a running deadline as it is. */
  start(kind: Overdue, memberId: string, timeoutMs: number): void {
    if (!this.#deadlines[kind].has(memberId)) this.restart(kind, memberId, timeoutMs);
  }

  cancel(kind: Overdue, memberId: string): void {
    this.#deadlines[kind].delete(memberId);
  }

  /** How long ago the running deadline was started. */
  ageMs(kind: Overdue, memberId: string): number | undefined {
    const deadline = this.#deadlines[kind].get(memberId);
    return deadline && this.#clock.nowMs() - deadline.atMs + deadline.timeoutMs;
  }

  /** Removes and returns the deadlines that have passed. */
  takeOverdue(): Map<string, Overdue> {
    const nowMs = this.#clock.nowMs();
    const overdue = new Map<string, Overdue>();
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const kind of ['rebalance', 'session'] as const) {
      for (const [memberId, { atMs }] of this.#deadlines[kind]) {
        if (atMs > nowMs) earliestMs = Math.min(earliestMs, atMs);
        else {
          overdue.set(memberId, kind);
          this.cancel(kind, memberId);
        }
      }
    }
    this.#arm(earliestMs);
    return overdue;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timerAtMs = Number.NEGATIVE_INFINITY;
  }

  /** A group has one timer, for its earliest deadline. Extended deadlines are noticed when it fires. */
  #arm(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    this.#timer = this.#clock.after(Math.max(0, atMs - this.#clock.nowMs()), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      if (this.#clock.nowMs() - atMs > LATE_TIMER_MS) this.#restartAll();
      else this.#passed();
    });
  }

  /** After a pause of the broker, heartbeats may be waiting unread. */
  #restartAll(): void {
    for (const kind of ['rebalance', 'session'] as const) {
      for (const [memberId, { timeoutMs }] of this.#deadlines[kind]) this.restart(kind, memberId, timeoutMs);
    }
  }
}
