/**
 * Paces a broker's outgoing snapshot transfers. A configured throttle applies to all of them. Without one, non-urgent
 * transfers yield to producers: they slow down while commit latency is above its baseline, and speed up otherwise.
 */
import type { Environment } from '../../../std/environment.ts';
import { Pace } from '../../../std/pace.ts';

/** Bytes per second. Keeps reassignments going when something else slows commits down. */
const RATE_MIN = 8_000_000;
const POLL_MS = 250;
const SLOWER = 0.6;
const FASTER = 1.1;
const TOLERATED_SHARE = 1.25;
const TOLERATED_MS = 0.5;
/** Producers, or transfers, count as idle after this long without a commit, or a step. */
const QUIET_MS = 2_000;
/** The baseline is a moving average over about this many commits, with outliers capped. */
const USUAL_COMMITS = 2_000;
const OUTLIER_SHARE = 4;

export class CatchUpPace {
  readonly #environment: Pick<Environment, 'clock' | 'timers'>;
  readonly #throttled: Pace;
  readonly #yielding: Pace;
  #rate = RATE_MIN;
  readonly #usual = { ms: 0, commits: 0 };
  #poll = { atMs: Number.NEGATIVE_INFINITY, commits: 0, commitMs: 0, sentBytes: 0 };
  #commitAtMs = Number.NEGATIVE_INFINITY;
  #stepAtMs = Number.NEGATIVE_INFINITY;

  /** `throttle` returns bytes per second, or Infinity. */
  constructor(environment: Pick<Environment, 'clock' | 'timers'>, throttle: () => number) {
    this.#environment = environment;
    this.#throttled = new Pace(environment, throttle);
    this.#yielding = new Pace(environment, () => this.#rate);
  }

  /** Call when produced records are committed in a partition that this broker leads. */
  didCommit(proposedAtMs: number, nowMs: number): void {
    const tookMs = nowMs - proposedAtMs;
    this.#commitAtMs = nowMs;
    this.#poll.commits++;
    this.#poll.commitMs += tookMs;
    if (nowMs - this.#stepAtMs < QUIET_MS) return;
    const usual = this.#usual;
    const countedMs = usual.commits === 0 ? tookMs : Math.min(tookMs, OUTLIER_SHARE * usual.ms + TOLERATED_MS);
    usual.commits = Math.min(USUAL_COMMITS, usual.commits + 1);
    usual.ms += (countedMs - usual.ms) / usual.commits;
  }

  /** The pace for a transfer's next step. */
  of(canWait: boolean): Pick<Pace, 'bytesPerSecond' | 'take'> {
    const nowMs = this.#environment.clock.monotonicMs();
    this.#stepAtMs = nowMs;
    const givesWay = canWait && nowMs - this.#commitAtMs < QUIET_MS;
    if (!givesWay || Number.isFinite(this.#throttled.bytesPerSecond)) return this.#throttled;
    if (nowMs - this.#poll.atMs >= POLL_MS) this.#adjust(nowMs);
    return {
      bytesPerSecond: this.#rate,
      take: (sizeBytes) => {
        this.#poll.sentBytes += sizeBytes;
        return this.#yielding.take(sizeBytes);
      },
    };
  }

  #adjust(nowMs: number): void {
    const { atMs, commits, commitMs, sentBytes } = this.#poll;
    this.#poll = { atMs: nowMs, commits: 0, commitMs: 0, sentBytes: 0 };
    const isFelt = commitMs > commits * (TOLERATED_SHARE * this.#usual.ms + TOLERATED_MS);
    // Cap the rate near the achieved throughput, or it would take long to come down.
    const achieved = (1000 * sentBytes) / (nowMs - atMs);
    const next = Math.min(2 * achieved, this.#rate * (isFelt ? SLOWER : FASTER));
    this.#rate = Math.max(RATE_MIN, next);
  }
}
