/** Counts the jobs that ended in the last ten minutes. A quiet queue goes back further, until it has enough to judge. */

export interface Outcomes {
  /** The jobs that were accepted or have died. */
  ended: number;
  dead: number;
}

const MINUTE_MS = 60_000;
const WINDOW_MS = { min: 10 * MINUTE_MS, max: 24 * 60 * MINUTE_MS };
const ENDED_MIN = 50;
const DYING = { dead: 5, fraction: 0.1 };

export class RecentOutcomes {
  readonly #minutes: (Outcomes & { readonly startMs: number })[] = [];
  readonly #total: Outcomes = { ended: 0, dead: 0 };
  #diedMs = Number.NEGATIVE_INFINITY;
  #hasAcceptedSince = false;

  add({ ended, dead }: Outcomes, nowMs: number): void {
    if (ended === 0) return;
    if (nowMs - (this.#minutes.at(-1)?.startMs ?? Number.NEGATIVE_INFINITY) >= MINUTE_MS) {
      this.#forget(nowMs);
      this.#minutes.push({ startMs: nowMs, ended: 0, dead: 0 });
    }
    for (const counts of [this.#minutes.at(-1)!, this.#total]) {
      counts.ended += ended;
      counts.dead += dead;
    }
    if (dead > 0) this.#diedMs = nowMs;
    this.#hasAcceptedSince = dead < ended;
  }

  /** Returns the counts if too many jobs die. */
  dying(nowMs: number): Outcomes | undefined {
    this.#forget(nowMs);
    const { ended, dead } = this.#total;
    const hasRecovered = this.#hasAcceptedSince && nowMs - this.#diedMs >= WINDOW_MS.min;
    return !hasRecovered && dead >= Math.max(DYING.dead, DYING.fraction * ended) ? { ended, dead } : undefined;
  }

  #forget(nowMs: number): void {
    while (this.#minutes.length > 0) {
      const { startMs, ended, dead } = this.#minutes[0]!;
      if (nowMs - startMs < (this.#total.ended - ended >= ENDED_MIN ? WINDOW_MS.min : WINDOW_MS.max)) return;
      this.#minutes.shift();
      this.#total.ended -= ended;
      this.#total.dead -= dead;
    }
  }
}
