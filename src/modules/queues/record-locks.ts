/**
 * The locked records of one share group on one partition. Each way in which a lock ends gives a settlement. The lock of
 * a queue worker is a lease: it is replicated, and outlasts a change of leader or of connection.
 *
 * A lock that holds a key never ends before the time that its member was promised, unless the member gives it up.
 */
import { DELIVERIES_MAX, type ShareConfigs } from '../../broker/config/share-configs.ts';
import { OffsetRanges, sizeOf, type ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import { NO_DETAILS, type Settlement } from '../../broker/partition/shares/settlement.ts';
import type { LastAttempt } from '../../broker/partition/shares/share-state.ts';
import { limitedReason } from '../../kafka-protocol/dead-letter-headers.ts';
import type { LockedRange } from '../../kafka-protocol/messages/share-fetch.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { Acknowledgement } from './acknowledgements.ts';
import { isExhausted } from './retry-rules.ts';
import type { ShareHost } from './share-host.ts';

/** How long a worker has to claim its leases on a new connection. The unordered jobs of a crashed one wait this long. */
const RECONNECT_MS = 3000;
/** Each lease is stored with its member's id. Other clients never claim theirs, so their ids can be cut. */
export const WORKER_ID_LENGTH_MAX = 64;
const LEASE_MARGIN_MAX_MS = 10_000;
/** A lease that holds a key ends this much later than promised, because the worker's timer or clock may be slow. */
const KEY_GRACE = { fixedMs: 1000, share: 0.02 };
const INT32_MAX = 2 ** 31 - 1;
const REASONS = {
  expired: 'The lock expired, because the worker was blocked or unreachable',
  disconnected: 'The worker crashed or lost its connection',
  closed: 'The worker closed its session without finishing the job',
};

/** Whether the member has closed its session, or has lost it with its connection or to a limit of the broker. */
export type Departure = 'closed' | 'disconnected';

export interface NewLock {
  readonly memberId: string;
  /** This delivery included. */
  readonly deliveries: number;
  /** An `inherited` lease was given by an earlier leader, and its member has not yet shown that it got the records. */
  readonly kind: 'plain' | 'lease' | 'inherited';
  readonly isSuspect: boolean;
  /** The time of the delivery, on the cluster's clock. */
  readonly sinceMs: number;
  /** The longest duration that the member may count on. The group's configs may give a shorter one by now. */
  readonly durationMs?: number;
  /** The group was ordered by key at some time during the lock. */
  readonly holdsKey?: boolean;
}

export interface Lock extends NewLock {
  /** These two are on the monotonic clock. */
  readonly untilMs: number;
  readonly reconnectByMs: number;
}

type Locked = ValuedRange<NewLock>;

/** The margin covers the time since the last renewal, so that a worker outlasts any silence shorter than the lock. */
export function leaseMs(configs: ShareConfigs): number {
  const lockMs = configs['share.record.lock.duration.ms'];
  const marginMs = configs['share.renew.acknowledge.enable'] ? Math.min(lockMs >> 1, LEASE_MARGIN_MAX_MS) : 0;
  return Math.min(lockMs + marginMs, INT32_MAX);
}

export class RecordLocks {
  readonly #host: Pick<ShareHost, 'clock' | 'configs'>;
  readonly #locks = new OffsetRanges<Lock>();

  constructor(host: Pick<ShareHost, 'clock' | 'configs'>) {
    this.#host = host;
  }

  get size(): number {
    return this.#locks.size;
  }

  get all(): readonly ValuedRange<Lock>[] {
    return this.#locks.all;
  }

  /** The time until the next lock ends. */
  get leftMs(): number {
    const nextMs = this.all.reduce((least, { value }) => Math.min(least, endOf(value)), Number.POSITIVE_INFINITY);
    return nextMs - this.#host.clock.monotonicMs();
  }

  at(offset: number): Lock | undefined {
    return this.#locks.at(offset);
  }

  overlaps(span: OffsetRange): boolean {
    return this.#locks.overlaps(span);
  }

  holdsAll(memberId: string, span: OffsetRange): boolean {
    return sizeOf(this.#heldBy(memberId, span)) >= span.to - span.from;
  }

  hasSuspectOf(memberId: string): boolean {
    return this.all.some(({ value }) => value.isSuspect && value.memberId === memberId);
  }

  /** Whether the member has leases in the span that it has not claimed from this leader. */
  hasUnclaimed(memberId: string, span: OffsetRange): boolean {
    return this.#heldBy(memberId, span).some(({ value }) => value.kind === 'inherited');
  }

  /** Locks the records for a whole duration from now, so no two leaders compare their clocks. */
  set(span: OffsetRange, lock: NewLock): void {
    const { clock, configs } = this.#host;
    const { memberId, deliveries, kind, isSuspect, sinceMs } = lock;
    const isPlain = kind === 'plain';
    const configuredMs = isPlain ? configs()['share.record.lock.duration.ms'] : leaseMs(configs());
    const durationMs = Math.max(configuredMs, lock.durationMs ?? 0);
    const holdsKey = lock.holdsKey || configs()['share.key.ordering.enable'];
    const graceMs = holdsKey && !isPlain ? KEY_GRACE.fixedMs + KEY_GRACE.share * durationMs : 0;
    const untilMs = clock.monotonicMs() + durationMs + graceMs;
    this.#locks.set(span, {
      memberId,
      deliveries,
      kind,
      isSuspect,
      sinceMs,
      durationMs,
      holdsKey,
      untilMs,
      reconnectByMs: Infinity,
    });
  }

  /** The settlement that stores a lease. {@link inherited} reads it. */
  leased({ from, to, value: { deliveries, memberId, isSuspect } }: Locked): Settlement {
    const configs = this.#host.configs();
    const delayMs = configs['share.key.ordering.enable'] ? leaseMs(configs) : -1;
    const details = { memberId: memberId.slice(0, WORKER_ID_LENGTH_MAX), reason: '', delayMs, isSuspect };
    return { from, to, outcome: 'leased', deliveries, details };
  }

  acknowledge(memberId: string, acknowledgement: Acknowledgement): Settlement[] {
    const held = this.#heldBy(memberId, acknowledgement);
    if (acknowledgement.value === 'renew') {
      for (const range of held) this.#keep(range);
      return [];
    }
    return held.flatMap((range) => this.#locks.take(range)).map((range) => this.#acknowledged(range, acknowledgement));
  }

  /** The member keeps the leases that it names. It has never got the others, or has given them up. */
  claim(memberId: string, claimed: readonly LockedRange[]): { kept: LockedRange[]; settlements: Settlement[] } {
    const kept = claimed
      .flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
        this.#heldBy(memberId, { from: firstOffset, to: lastOffset + 1 }).filter(
          ({ value }) => value.deliveries === deliveryCount,
        ),
      )
      .flatMap((range) => this.#locks.take(range));
    const others = this.#locks.takeWhere((lock) => lock.memberId === memberId && lock.kind !== 'plain');
    for (const range of kept) this.#keep(range);
    return {
      kept: kept.map(({ from, to, value }) => ({
        firstOffset: from,
        lastOffset: to - 1,
        deliveryCount: value.deliveries,
      })),
      settlements: others.map((range) => returned(range)),
    };
  }

  releaseAll(memberId: string, cause: Departure): Settlement[] {
    const reconnectByMs = this.#host.clock.monotonicMs() + RECONNECT_MS;
    const settlements: Settlement[] = [];
    for (const range of this.#locks.takeWhere((lock) => lock.memberId === memberId)) {
      const { value: lock } = range;
      const endsNow = cause === 'closed' ? lock.kind !== 'lease' : lock.kind === 'plain' && !lock.holdsKey;
      if (endsNow) settlements.push(this.#abandoned(range, REASONS[cause]));
      // An inherited lease has nothing to do with that connection.
      else this.#locks.set(range, lock.kind === 'inherited' ? lock : { ...lock, reconnectByMs });
    }
    return settlements;
  }

  takeExpired(): Settlement[] {
    const nowMs = this.#host.clock.monotonicMs();
    return this.#locks
      .takeWhere((lock) => endOf(lock) <= nowMs)
      .map((range) =>
        this.#abandoned(range, REASONS[range.value.reconnectByMs < Infinity ? 'disconnected' : 'expired']),
      );
  }

  #heldBy(memberId: string, span: OffsetRange): ValuedRange<Lock>[] {
    return this.#locks.within(span).filter(({ value }) => value.memberId === memberId);
  }

  /** Workers count on a whole lease after a claim, even in a group without renewals. */
  #keep(range: ValuedRange<Lock>): void {
    const kind = range.value.kind === 'plain' ? 'plain' : 'lease';
    this.set(range, { ...range.value, kind });
  }

  #acknowledged(range: Locked, { value: type, failure }: Acknowledgement): Settlement {
    const { from, to, value: lock } = range;
    const { deliveries } = lock;
    if (type === 'accept' || type === 'gap')
      return { from, to, outcome: type === 'accept' ? 'accepted' : 'skipped', deliveries, details: NO_DETAILS };
    const delayMs = Math.max(-1, failure.delayMs);
    if (type === 'release' && !failure.isAttempt && lock.kind !== 'plain') return returned(range, Math.max(0, delayMs));
    const hasAttemptsLeft = failure.hasAttemptsLeft && deliveries < DELIVERIES_MAX;
    const outcome = type === 'reject' ? 'rejected' : hasAttemptsLeft ? 'released' : this.#afterFailure(deliveries);
    return {
      from,
      to,
      outcome,
      deliveries,
      details: { ...NO_DETAILS, reason: limitedReason(failure.reason), delayMs },
    };
  }

  #abandoned(range: Locked, reason: string): Settlement {
    const { from, to, value: lock } = range;
    if (lock.kind === 'inherited') return returned(range);
    const { deliveries } = lock;
    const isSuspect = isExhausted(deliveries + 1, this.#host.configs());
    return {
      from,
      to,
      outcome: this.#afterFailure(deliveries),
      deliveries,
      details: { ...NO_DETAILS, reason, isSuspect },
    };
  }

  #afterFailure(deliveries: number): 'exhausted' | 'released' {
    return isExhausted(deliveries, this.#host.configs()) ? 'exhausted' : 'released';
  }
}

/** The lock for a lease that an earlier leader has stored. */
export function inherited({ deliveries, details, atMs: sinceMs }: LastAttempt): NewLock {
  const { memberId, isSuspect, delayMs: durationMs } = details;
  return { memberId, deliveries, kind: 'inherited', isSuspect, sinceMs, durationMs, holdsKey: durationMs >= 0 };
}

export function returned({ from, to, value: { deliveries, isSuspect } }: Locked, delayMs = 0): Settlement {
  return { from, to, outcome: 'returned', deliveries: deliveries - 1, details: { ...NO_DETAILS, delayMs, isSuspect } };
}

/** A member that has lost its connection may still be running the job. */
function endOf({ untilMs, reconnectByMs, holdsKey }: Lock): number {
  return holdsKey ? untilMs : Math.min(untilMs, reconnectByMs);
}
