/** The records of one partition that the worker has acquired, until their acknowledgements are confirmed. */
import { RequestError } from '../client/request-error.ts';
import type { Target } from '../client/routes.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { ACKNOWLEDGE_TYPE, type Failure, type LockedRange } from '../kafka-protocol/messages/share-fetch.ts';
import { iterateBatches, type RecordBatch } from '../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../kafka-protocol/records.ts';
import { assert } from '../std/assert.ts';
import { counted } from '../std/counted.ts';
import { messageOf } from '../std/message-of.ts';
import { deliveredTimes, type Grant, type LockTimes, renewedTimes } from './lock-times.ts';
import type { Member } from './membership.ts';

/** Kafka sends the whole batch again with each of its records, so two stay decoded: one for new jobs, and one for retries. */
const CACHED_BATCHES = 2;
/** A leader that returns after an outage still has the leases, so the outcome of a finished job is worth keeping. */
const OUTCOME_KEPT_MS = 3_600_000;
const NOT_AN_ATTEMPT: Failure = { reason: '', delayMs: 0, isAttempt: false };
/** A limited group gets the job's permit back. */
const NOT_STARTED: Failure = { ...NOT_AN_ATTEMPT, delayMs: -1 };

/** What the leader gives its locks. */
export interface LockTerms extends Grant {
  readonly isLease: boolean;
  readonly deliveryLimit: number;
}

export interface Lock {
  readonly partition: number;
  readonly offset: number;
  readonly attempt: number;
  readonly isLastAttempt: boolean;
  /** It outlasts its leader and its connection, and can be handed back at no cost. */
  readonly isLease: boolean;
  /** The job may have crashed a worker, and has one attempt left. */
  readonly isSuspect: boolean;
  /** It fires the job's signal. */
  readonly controller: AbortController;
  hasStarted: boolean;
  /** Undefined until the job has ended. */
  outcome: Exclude<keyof typeof ACKNOWLEDGE_TYPE, 'renew'> | undefined;
  failure: Failure | undefined;
  isOutcomeSent: boolean;
  isLost: boolean;
  times: LockTimes;
  /** A request that acknowledges this lock has at most this many acknowledgements for the partition. See `confirm`. */
  perRequestMax: number;
}

export interface Batch {
  readonly firstOffset: number;
  lastOffset: number;
  readonly acknowledgeTypes: readonly number[];
  readonly failure: Failure | undefined;
}

interface Fetched {
  readonly records: Uint8Array | null;
  readonly acquiredRecords: readonly (LockedRange & { readonly isSuspect: boolean })[];
}

export function handBack(lock: Lock): void {
  lock.outcome = 'release';
  lock.failure = lock.hasStarted ? NOT_AN_ATTEMPT : NOT_STARTED;
}

export class PartitionLocks {
  readonly target: Target;
  /** The session that made the latest claim, until it fails. What others receive for this partition is ignored. */
  owner: object | undefined;
  readonly #name: string;
  readonly #holder: Member;
  readonly #locks = new Map<number, Lock>();
  #isClaiming = false;
  /** The locks in the request in flight, each with the outcome that was sent. Without one, it is a renewal. */
  #sent: (readonly [Lock, Lock['outcome']])[] = [];
  #decoded: { readonly bytes: Uint8Array; readonly records: readonly LogRecord[] }[] = [];

  constructor({ topicId, partition }: Target, holder: Member) {
    this.target = { topicId, partition };
    this.#name = `${holder.topic}-${partition}`;
    this.#holder = holder;
  }

  get size(): number {
    return this.#locks.size;
  }

  /** There are locks, and the worker does not know which broker has them. */
  get isInDoubt(): boolean {
    return this.size > 0 && (this.owner === undefined || this.#isClaiming);
  }

  /** Returns the jobs. An offset without a record is a gap. */
  acquire({ records, acquiredRecords }: Fetched, terms: LockTerms): [Lock, LogRecord][] {
    const acquired = new Map<number, Lock>();
    const times = deliveredTimes(terms);
    for (const { firstOffset, lastOffset, deliveryCount: attempt, isSuspect } of acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++)
        acquired.set(offset, {
          partition: this.target.partition,
          offset,
          attempt,
          isLastAttempt: attempt >= terms.deliveryLimit,
          isLease: terms.isLease,
          isSuspect,
          controller: new AbortController(),
          hasStarted: false,
          outcome: 'gap',
          failure: undefined,
          isOutcomeSent: false,
          isLost: false,
          times,
          perRequestMax: Infinity,
        });
    }
    this.lose('The broker delivered the same offsets again', ({ offset }) => acquired.has(offset));
    const jobs: [Lock, LogRecord][] = [];
    for (const batch of iterateBatches(records ?? new Uint8Array())) {
      try {
        for (const record of this.#decode(batch)) {
          const lock = acquired.get(record.offset);
          // A faulty batch can have an offset twice.
          if (lock?.outcome !== 'gap') continue;
          lock.outcome = undefined;
          jobs.push([lock, record]);
        }
      } catch (error) {
        this.#releaseUnreadable(batch, [...acquired.values()], error);
      }
    }
    for (const [offset, lock] of acquired) {
      assert(!this.#locks.has(offset), 'An offset would have two locks');
      this.#locks.set(offset, lock);
    }
    return jobs;
  }

  has(matches: (lock: Lock) => boolean): boolean {
    for (const lock of this.#locks.values()) if (matches(lock)) return true;
    return false;
  }

  /** Moves the partition to a session, which must ask its broker for the returned leases. */
  claim(owner: object): LockedRange[] {
    this.disown('The partition has a new leader');
    this.owner = owner;
    this.#isClaiming = true;
    return [...this.#locks.values()]
      .sort((a, b) => a.offset - b.offset)
      .map(({ offset, attempt }) => ({ firstOffset: offset, lastOffset: offset, deliveryCount: attempt }));
  }

  confirmClaim(kept: readonly LockedRange[], grant: Grant, nowMs: number): void {
    const offsets = new Set(kept.map(({ firstOffset }) => firstOffset));
    this.#isClaiming = false;
    for (const lock of this.#locks.values()) {
      if (offsets.has(lock.offset)) lock.times = renewedTimes(lock.times, grant);
      // The acknowledgement was stored, and only its response was lost.
      else if (lock.isOutcomeSent && nowMs < lock.times.expiresMs) this.#forget(lock);
    }
    this.lose('The leader no longer has it', ({ offset }) => !offsets.has(offset));
  }

  /** The session or its broker's leadership has ended, which only leases outlast. */
  disown(reason: string): void {
    this.owner = undefined;
    this.#sent = [];
    this.lose(reason, ({ isLease }) => !isLease);
  }

  /** The outcomes of finished jobs, and the renewals that are due by `renewUpToMs`. */
  nextAcknowledgements(renewUpToMs: number): Batch[] {
    const due = [...this.#locks.values()].filter(
      ({ outcome, times }) => outcome !== undefined || times.renewAtMs <= renewUpToMs,
    );
    const chosen = due.slice(
      0,
      due.reduce((least, { perRequestMax }) => Math.min(least, perRequestMax), due.length),
    );
    this.#sent = chosen.sort((a, b) => a.offset - b.offset).map((lock) => [lock, lock.outcome]);
    const batches: Batch[] = [];
    for (const lock of chosen) {
      const { offset, outcome } = lock;
      const last = batches.at(-1);
      const type = ACKNOWLEDGE_TYPE[outcome ?? 'renew'];
      const failure = lock.isLease ? lock.failure : undefined;
      lock.isOutcomeSent = outcome !== undefined;
      if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type && isSame(last.failure, failure))
        last.lastOffset = offset;
      else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type], failure });
    }
    return batches;
  }

  /**
   * Takes the leader's verdict on the acknowledgements that were sent. One lost lock fails all those of its partition, so
   * they are sent again in halves until it is found.
   */
  confirm(code: number, message: string | null, grant: Grant): void {
    const sent = this.#sent.splice(0);
    if (code === ErrorCode.NONE) {
      for (const [lock, outcome] of sent) {
        if (outcome !== undefined) this.#forget(lock);
        else {
          lock.times = renewedTimes(lock.times, grant);
          lock.perRequestMax = Infinity;
        }
      }
    } else if (code === ErrorCode.INVALID_RECORD_STATE && sent.length > 1) {
      for (const [lock] of sent) lock.perRequestMax = Math.ceil(sent.length / 2);
    } else {
      const failed = new Map(sent);
      this.lose(new RequestError('The acknowledgement failed', code, message).message, (lock) => failed.has(lock));
    }
  }

  expire(nowMs: number): void {
    this.lose('It was not renewed in time', (lock) => nowMs >= lock.times.expiresMs + keptMs(lock));
  }

  lose(reason: string, matches: (lock: Lock) => boolean = () => true): void {
    if (!this.has(matches)) return;
    const lost = [...this.#locks.values()].filter(matches);
    const error = new Error(
      `The worker lost the lock of ${counted(lost.length, 'job')} in ${this.#name}, which may run again. ${reason}`,
    );
    for (const lock of lost) {
      lock.isLost = true;
      this.#forget(lock);
      if (lock.outcome === undefined) lock.controller.abort(error);
    }
    this.#holder.report(error);
  }

  forgetBatches(): void {
    this.#decoded = [];
  }

  /** Nothing renews the lock afterwards, so its handler must have ended, or be told by its signal. */
  #forget(lock: Lock): void {
    assert(lock.isLost || lock.isOutcomeSent, 'The lock of a running job would end without its signal');
    this.#locks.delete(lock.offset);
  }

  #decode(batch: RecordBatch): readonly LogRecord[] {
    // Different parts of one batch can have the same header, checksum included.
    let decoded = this.#decoded.find(({ bytes }) => Buffer.compare(bytes, batch.bytes) === 0);
    if (decoded === undefined && !batch.isCrcValid()) throw new Error('Their checksum is wrong');
    decoded ??= { bytes: batch.bytes, records: batch.isControl ? [] : readRecords(batch) };
    this.#decoded = [decoded, ...this.#decoded.filter((each) => each !== decoded)].slice(0, CACHED_BATCHES);
    return decoded.records;
  }

  #releaseUnreadable({ baseOffset, lastOffset }: RecordBatch, acquired: readonly Lock[], error: unknown): void {
    const reason = `Offsets ${baseOffset} to ${lastOffset} of ${this.#name} cannot be read. ${messageOf(error)}`;
    for (const lock of acquired) {
      if (lock.outcome !== 'gap' || lock.offset < baseOffset || lock.offset > lastOffset) continue;
      lock.outcome = 'release';
      lock.failure = { reason, delayMs: -1, isAttempt: true };
    }
    this.#holder.report(new Error(reason));
  }
}

/** How long a lock is kept after its time. While no handler runs, it is safe to wait for the leader's verdict. */
function keptMs({ outcome, hasStarted, times }: Lock): number {
  if (outcome !== undefined) return OUTCOME_KEPT_MS;
  return hasStarted ? 0 : times.durationMs;
}

function isSame(some: Failure | undefined, other: Failure | undefined): boolean {
  return (['reason', 'delayMs', 'isAttempt', 'hasAttemptsLeft'] as const).every(
    (name) => some?.[name] === other?.[name],
  );
}
