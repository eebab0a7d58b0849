/** What a leader has seen of one share group's failures and waits, for doctor, the metrics and the console. */

import type { Settlement } from '../../../broker/partition/shares/settlement.ts';
import { LatestFailures } from '../../../kafka-protocol/latest-failures.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { ShareHost } from '../share-host.ts';
import { BacklogAge } from './backlog-age.ts';
import { FailureStreak, type Streak } from './failure-streak.ts';
import { LatestReasons } from './latest-reasons.ts';
import { type Outcomes, RecentOutcomes } from './recent-outcomes.ts';

const REASONS_MAX = 10;

/** Records are `trimmed` if this broker knows that a client has asked for it. */
export type Deletion = 'lost' | 'trimmed';

export class ShareHealth {
  readonly failures = new LatestFailures(REASONS_MAX);
  readonly reasons = new LatestReasons();
  readonly #host: ShareHost;
  readonly #outcomes = new RecentOutcomes();
  readonly #streak = new FailureStreak();
  readonly #backlog = new BacklogAge();
  #deletedCount: number;
  /** When unfinished records were last deleted, on the cluster's clock. It is -1 if that is unknown. */
  readonly #deletedMs: Record<Deletion, number> = { lost: -1, trimmed: -1 };

  constructor(host: ShareHost) {
    this.#host = host;
    this.#deletedCount = host.state.totals.deleted;
    if (host.state.deletedAtMs !== undefined) this.#noteDeleted(host.state.deletedAtMs);
  }

  /** The recent outcomes, if too many of them are deaths. */
  get dying(): Outcomes | undefined {
    return this.#outcomes.dying(this.#host.clock.monotonicMs());
  }

  /** The current streak of failures, if every attempt fails. A paused group makes none. */
  get failing(): Streak | undefined {
    const { clock, configs } = this.#host;
    const streak = this.#streak.failing(configs()['share.key.ordering.enable'], clock.monotonicMs());
    return streak && !configs()['share.delivery.paused'] ? streak : undefined;
  }

  /** The monotonic time at which the oldest undelivered record arrived, or at which this leader first saw it. */
  get backlogSinceMs(): number | undefined {
    return this.#backlog.sinceMs;
  }

  /** The time since unfinished records were last deleted. It is infinite if no such time is known. */
  deletedAgoMs(deletion: Deletion): number {
    const atMs = this.#deletedMs[deletion];
    return atMs < 0 ? Number.POSITIVE_INFINITY : this.#host.stampMs() - atMs;
  }

  /** Gets the settlements once they are applied, each with its reason. */
  noteSettled(settlements: readonly Settlement[]): void {
    const { clock, stampMs } = this.#host;
    const nowMs = clock.monotonicMs();
    const outcomes: Outcomes = { ended: 0, dead: 0 };
    for (const settlement of settlements) {
      const { from, to, outcome, details } = settlement;
      this.reasons.note(settlement);
      this.#streak.note(settlement, nowMs);
      const attempts = to - from;
      const dead = outcome === 'rejected' || outcome === 'exhausted' ? attempts : 0;
      outcomes.ended += outcome === 'accepted' ? attempts : dead;
      outcomes.dead += dead;
      if (dead > 0 || outcome === 'released')
        this.failures.add({ reason: details.reason, attempts, dead, offset: to - 1, timeMs: stampMs() });
    }
    this.#outcomes.add(outcomes, nowMs);
  }

  /** Gets the offsets that have never been delivered, whenever the log has changed. */
  noteBacklog(backlog: OffsetRange): void {
    const { clock, state, stampMs } = this.#host;
    this.#backlog.note(backlog, clock.monotonicMs());
    // The state has the partition's time, which can be unknown or outdated.
    if (state.totals.deleted > this.#deletedCount) this.#noteDeleted(stampMs());
  }

  #noteDeleted(atMs: number): void {
    const { log, state } = this.#host;
    this.#deletedCount = state.totals.deleted;
    this.#deletedMs[log.retention.requestedStart === log.logStartOffset ? 'trimmed' : 'lost'] = atMs;
  }
}
