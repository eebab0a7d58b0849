import type { GroupId } from '../../../std/brands.ts';

/** How often a consumer is sent to a follower for the same offset. */
const ATTEMPTS_MAX = 2;
/** Long enough for these attempts to time out, and shorter than the five minutes for which clients keep a follower. */
const WINDOW_MS = 120_000;
/** A pause doubles if it follows the last one within a window. */
const PAUSE_MS_MIN = 2_000;
const PAUSE_MS_MAX = 64_000;
/** A sample is enough: the partitions that keep returning fill the next window's. */
const PARTITIONS_MAX = 32;

/**
 * Notices a consumer that keeps returning from followers without progress, so that the leader serves it for a while.
 * The leader cannot see the causes: the consumer may not reach the follower, or the follower may have a corrupt file.
 */
export class Redirects {
  readonly #recent = new Map<GroupId, { readonly offset: number; attempts: number }>();
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #pauseMs = PAUSE_MS_MIN;

  /** Whether the consumer may be sent to a follower now. If so, that counts as an attempt. */
  admit(groupId: GroupId, offset: number, nowMs: number): boolean {
    if (nowMs < this.#pausedUntilMs) return false;
    if (nowMs >= this.#windowEndMs) {
      this.#recent.clear();
      this.#windowEndMs = nowMs + WINDOW_MS;
    }
    const last = this.#recent.get(groupId);
    if (last?.offset !== offset) {
      if (last !== undefined || this.#recent.size < PARTITIONS_MAX) this.#recent.set(groupId, { offset, attempts: 1 });
      return true;
    }
    if (++last.attempts <= ATTEMPTS_MAX) return true;
    const isRepeated = nowMs < this.#pausedUntilMs + WINDOW_MS;
    this.#pauseMs = isRepeated ? Math.min(2 * this.#pauseMs, PAUSE_MS_MAX) : PAUSE_MS_MIN;
    this.#pausedUntilMs = nowMs + this.#pauseMs;
    this.#windowEndMs = this.#pausedUntilMs;
    return false;
  }
}
