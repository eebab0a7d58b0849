/**
 * Hands a partition's records to the members of one share group, on its leader.
 *
 *     new or retry ─► delivery ─► locked ─► settlement ─► finished, retry, backoff or dead
 *
 * A record is in one place at a time. After a settlement, and in a new term, the replicated state says where.
 */

import { RECORD_LOCKS_MAX, WAITING_RECORDS_MAX } from '../../broker/config/share-configs.ts';
import { confirmed } from '../../broker/handlers/partition-access.ts';
import { OffsetRanges, sizeOf, spansOf, type ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import { NO_DETAILS, type Settlement } from '../../broker/partition/shares/settlement.ts';
import { awaitsAttempt, type LastAttempt, type MarkedLetter } from '../../broker/partition/shares/share-state.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Handling } from '../../kafka-protocol/jobs-api.ts';
import type { LockedRange } from '../../kafka-protocol/messages/share-fetch.ts';
import { assert, violated } from '../../std/assert.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { Verdict } from '../groups/share/refuse-share-group.ts';
import type { ShareProgress } from '../groups/share/share-calls.ts';
import type { Acknowledgement } from './acknowledgements.ts';
import { Backoffs } from './backoffs.ts';
import { BatchSource } from './batch-source.ts';
import { Delivery, type FetchLimit } from './delivery.ts';
import { ShareHealth } from './health/share-health.ts';
import { Permits } from './limits/permits.ts';
import {
  endOffsetOf,
  isolationOf,
  type NewJobs,
  needsScheduler,
  type ReadyQueue,
  type RetryQueue,
} from './new-jobs.ts';
import { type Departure, inherited, type NewLock, RecordLocks, returned } from './record-locks.ts';
import { RestOfLog } from './rest-of-log.ts';
import { recordsPerFetch } from './retry-rules.ts';
import type { Inherited } from './scheduler/core/types.ts';
import { inheritedFrom, Scheduler } from './scheduler/scheduler.ts';
import type { ShareHost } from './share-host.ts';
import { ShareProposer } from './share-proposer.ts';
import { SWEEP_MS, SweepTimer } from './sweep-timer.ts';
import { WithheldJobs } from './withheld-jobs.ts';

/** Each round of retries is at its own place in the log. */
const RETRY_WINDOWS = 8;

/** The member that fetches. */
export interface FetchingMember {
  readonly memberId: string;
  /** It gets leases, and acknowledges each record by itself. */
  readonly isWorker: boolean;
  readonly takesRetries: boolean;
  readonly takesSuspect: boolean;
}

export class SharePartition {
  readonly host: ShareHost;
  readonly locks: RecordLocks;
  readonly health: ShareHealth;
  readonly permits: Permits;
  newJobs: NewJobs;
  /** It is also `newJobs`. A group has one only with delays, priorities or order by key. */
  scheduler: Scheduler | undefined;
  /** The records that are due for another attempt, with the number of deliveries so far. */
  readonly #retries: RetryQueue;
  /** The same for suspects, which a member gets one at a time. */
  readonly #suspects: RetryQueue;
  /** The records that a fetch has acquired, and has neither delivered nor given back. */
  readonly #inDelivery = new OffsetRanges<true>();
  readonly #backoffs: Backoffs;
  readonly #dead = new OffsetRanges<LastAttempt>();
  readonly #withheld: WithheldJobs;
  readonly #places: readonly { overlaps(span: OffsetRange): boolean }[];
  readonly #proposer: ShareProposer;
  readonly #sweep: SweepTimer;
  #retriesSinceMs = 0;
  /** Workers get the retries in rotation, and in turn with new records, because a rate limit can repeat jobs forever. */
  #nextRetryOffset = 0;
  /** While that rotation waits for the bucket, the retries on the disk have one of their own. */
  #nextLocalRetryOffset = 0;
  #isTurnOfNew = false;
  #hasCurrentConfigs = false;

  constructor(host: ShareHost) {
    const source = new BatchSource({ ...host, onReady: () => host.wake(), windowsMax: RETRY_WINDOWS });
    this.host = host;
    this.locks = new RecordLocks(host);
    this.health = new ShareHealth(host);
    this.permits = new Permits(host);
    this.#backoffs = new Backoffs(host, (range) =>
      this.#makeReady(range, range.value.deliveries, range.value.details.isSuspect),
    );
    this.#withheld = new WithheldJobs(host, this.#inDelivery);
    this.#retries = { offsets: new OffsetRanges(), source };
    this.#suspects = { offsets: new OffsetRanges(), source };
    this.#proposer = new ShareProposer(host, (settlements) => this.#didSettle(settlements));
    this.#sweep = new SweepTimer(host, () => this.#endLocksAndDelays());
    this.scheduler = needsScheduler(host) ? this.#createScheduler(inheritedFrom(host.state)) : undefined;
    this.newJobs = this.scheduler ?? new RestOfLog(host);
    this.#places = [
      this.#retries.offsets,
      this.#suspects.offsets,
      this.#inDelivery,
      this.locks,
      this.#backoffs,
      this.#dead,
      this.#withheld.successors,
    ];
  }

  start(): void {
    this.#load(this.scheduler?.started() ?? this.host.state.unfinished.all);
  }

  /** Nothing is delivered before this call. */
  didConfirmConfigs(): void {
    if (this.newJobs.isOutdated) return this.host.restart();
    this.#hasCurrentConfigs = true;
    this.scheduler?.start();
    this.review();
  }

  /**
   * Replaces `newJobs` once it is outdated. Returns false if the group must start again instead, which ends the locks
   * of other clients.
   */
  adapt(): boolean {
    if (this.scheduler !== undefined || this.host.configs()['share.key.ordering.enable']) return false;
    this.newJobs.close();
    this.scheduler = this.#createScheduler({
      nextOffset: this.newJobs.nextOffset,
      blocks: [],
      started: [],
      unstarted: [],
    });
    this.newJobs = this.scheduler;
    if (this.#hasCurrentConfigs) this.scheduler.start();
    return true;
  }

  close(): void {
    this.#sweep.cancel();
    this.#proposer.close();
    this.#withheld.close();
    this.newJobs.close();
    this.#retries.source.clear();
  }

  /** See {@link ShareProposer.drained}. */
  drained(): Promise<void> {
    return this.#proposer.drained();
  }

  /** So many records wait for another attempt or a dead letter that no new ones are delivered. */
  get isFull(): boolean {
    return this.failedCount > 0 && this.failedCount >= this.waitingMax;
  }

  /** The records that wait for another attempt or a dead letter. */
  get failedCount(): number {
    return this.#retryCount + this.#backoffs.size + this.#dead.size;
  }

  /** The failed records, and the jobs that wait for their keys. */
  get heldCount(): number {
    return this.failedCount + (this.scheduler?.blockedCount ?? 0);
  }

  /** The unfinished records, without a backlog that later jobs have passed. */
  get unfinishedCount(): number {
    const { state, lookahead } = this.host;
    return state.unfinished.size - Math.max(0, (this.scheduler?.untakenBelow(state.nextOffset) ?? 0) - lookahead());
  }

  /** Fewer may wait for their dead letters, because each is stored with its reason. */
  get waitingMax(): number {
    const { assured } = WAITING_RECORDS_MAX;
    return Math.min(this.host.waitingMax(), this.#dead.size >= assured ? assured : Number.POSITIVE_INFINITY);
  }

  get locksMax(): number {
    return Math.min(this.host.configs()['share.partition.max.record.locks'], RECORD_LOCKS_MAX);
  }

  /** The records that wait for their dead letters. */
  get dead(): readonly ValuedRange<LastAttempt>[] {
    return this.#dead.all;
  }

  /** The monotonic time since which retries have been due without a break. Undefined if none is. */
  get retriesSinceMs(): number | undefined {
    return this.#retryCount > 0 ? this.#retriesSinceMs : undefined;
  }

  /** The locked records, including those that would be locked again after a failover. */
  get lockedCount(): number {
    return this.locks.size + this.#proposer.endingLocks;
  }

  /** The records that are on their way to members. */
  get inDeliveryCount(): number {
    return this.#inDelivery.size;
  }

  /** A fetch would get a suspect, once it has a permit. A worker must know that first, or others would take them all. */
  get hasSuspects(): boolean {
    return this.#countOf(this.#suspects) > 0 && this.#partitionRoom > 0 && !this.permits.isPaused;
  }

  /** How many offsets fetches would get, not counting suspects. */
  available(withRetries: boolean): number {
    return Math.min(this.ready(withRetries), this.permits.room);
  }

  /** How many they would get without the group's pause and limits. */
  ready(withRetries: boolean): number {
    const fresh = this.#newQueues.reduce((sum, queue) => sum + (queue.countMax ? 0 : this.#countOf(queue)), 0);
    const count = fresh + (withRetries ? this.#countOf(this.#retries) : 0);
    return Math.max(0, Math.min(count, this.#partitionRoom));
  }

  progress(): ShareProgress {
    const { log, state } = this.host;
    const scheduled = this.scheduler?.scheduledCount ?? 0;
    const endOffset = endOffsetOf(this.host);
    const owed = state.unfinished.size + state.deferredCount + Math.max(0, endOffset - state.nextOffset);
    const lag = Math.max(0, owed - this.#withheld.countCancelled(endOffset) - scheduled);
    const running = this.locks.size;
    const delayed = this.#backoffs.size;
    const archiving = this.#dead.size;
    const waiting = Math.max(0, lag - running - delayed - archiving);
    const counts = { waiting, running, delayed, archiving, ...state.totals };
    return {
      startOffset: Math.max(state.startOffset, log.logStartOffset),
      leaderEpoch: log.leaderEpoch,
      lag,
      counts,
      scheduled,
      ...(state.handledCount > 0 && { handledDead: state.handledCount }),
    };
  }

  /** To be called when a test has skipped time. */
  sweepNow(): void {
    this.#sweep.cancel();
    this.#backoffs.reschedule();
    this.#endLocksAndDelays();
  }

  /** To be called when the log's start or end has moved. */
  review(): void {
    this.#dropDeleted();
    this.#reviewWithheld();
    const isIdle = this.#retryCount + this.#backoffs.size + this.locks.size === 0;
    if (isIdle) this.#retries.source.clear();
    this.newJobs.review();
    this.health.noteBacklog({ from: this.newJobs.backlogOffset, to: endOffsetOf(this.host) });
    this.host.wake(() => this.available(true) + Number(this.hasSuspects));
    this.host.reviewPermits();
  }

  /** Takes available records. The caller must pass them to {@link deliver} or {@link giveBack}. */
  acquire({ memberId, isWorker, takesRetries, takesSuspect }: FetchingMember, limit: FetchLimit): Delivery | undefined {
    const delivery = new Delivery(memberId, isWorker);
    const recordsMaxOf = (deliveries: number): number => recordsPerFetch(deliveries, this.host.configs());
    this.#dropDeleted();
    if (takesSuspect) this.#collect(this.#suspects, () => 1, limit, delivery);
    delivery.isSuspect = delivery.size > 0;
    if (!isWorker) this.#collect(this.#retries, recordsMaxOf, limit, delivery);
    else if (takesRetries && limit.isOpen) this.#collectRetriesInTurn(limit, delivery);
    for (const queue of this.#newQueues) this.#collect(queue, recordsMaxOf, limit, delivery);
    this.newJobs.review();
    if (delivery.size === 0) return undefined;
    // Without a lease, the next leader could pass on a key whose job is still running. And apply could not tell
    // whether the job that has an id is running.
    if (isWorker || this.scheduler?.mode.isOrdered || this.host.log.jobs.ids.rowCount > 0)
      delivery.lease = this.#proposer.settle(
        this.#locksFor(delivery, 'lease').map((range) => this.locks.leased(range)),
      );
    return delivery;
  }

  /** The jobs that were cancelled on their way leave the delivery. */
  deliver(delivery: Delivery): void {
    const cancelled = this.#end(delivery);
    delivery.withdraw(cancelled);
    void this.#finish(cancelled, 'skipped');
    for (const range of this.#locksFor(delivery, delivery.isForWorker ? 'lease' : 'plain'))
      this.#put(this.locks, range, range.value);
    this.#sweep.within(SWEEP_MS.max);
    this.permits.started += delivery.size;
    this.host.reviewPermits();
  }

  /** The member never got the records, so they have lost no attempt. */
  giveBack(delivery: Delivery): void {
    this.#end(delivery);
    if (delivery.lease === undefined) {
      for (const range of delivery.ranges) this.#makeReady(range, range.value, delivery.isSuspect);
      this.review();
    } else void this.#proposer.settle(this.#locksFor(delivery, 'lease').map((range) => returned(range)));
  }

  /** Takes all of the acknowledgements or none, and resolves once they are applied. */
  async acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<Verdict> {
    for (const each of acknowledgements) {
      const refusal = this.#refuse(memberId, each);
      if (refusal !== undefined) return refusal;
    }
    this.permits.noteUnstarted(acknowledgements, this.locks.all);
    const settlements = acknowledgements.flatMap((each) => this.locks.acknowledge(memberId, each));
    if (settlements.length > 0) return { errorCode: await this.#proposer.settle(settlements) };
    return { errorCode: await this.#confirm() };
  }

  /** Returns the claimed leases that the member holds. Its other leases end, and cost no attempt. */
  async claim(memberId: string, claimed: readonly LockedRange[]): Promise<LockedRange[] | ErrorCode> {
    const { kept, settlements } = this.locks.claim(memberId, claimed);
    void this.#proposer.settle(settlements);
    if (claimed.length === 0) return kept;
    // A lease is also missing while its acknowledgement is being stored, which could still fail.
    const errorCodes = await Promise.all([this.#proposer.settled(), this.#confirm()]);
    return errorCodes.every((errorCode) => errorCode === ErrorCode.NONE) ? kept : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  releaseAll(memberId: string, cause: Departure): Promise<ErrorCode> {
    return this.#proposer.settle(this.locks.releaseAll(memberId, cause));
  }

  /** For records whose dead letters are committed. */
  archive(spans: readonly OffsetRange[]): Promise<ErrorCode> {
    return this.#finish(
      spans.flatMap((span) => this.#dead.take(span)),
      'archived',
    );
  }

  /** Marks all of these dead letters or none. They are in ascending order. */
  mark(how: Handling, letters: readonly MarkedLetter[]): Promise<ErrorCode> {
    return this.#proposer.mark(how, letters, () => how === 'retried' && this.#didRevive(spansOf(letters)));
  }

  get #retryCount(): number {
    return this.#retries.offsets.size + this.#suspects.offsets.size;
  }

  get #lockRoom(): number {
    return Math.min(this.#partitionRoom, this.permits.room);
  }

  /** Nothing is delivered while its outcome could not be stored. */
  get #partitionRoom(): number {
    if (!this.#hasCurrentConfigs) return 0;
    return this.#proposer.isRetrying ? 0 : this.locksMax - this.locks.size - this.#inDelivery.size;
  }

  get #newQueues(): readonly ReadyQueue[] {
    return this.isFull ? [] : this.newJobs.queues;
  }

  #createScheduler(inherited: Inherited): Scheduler {
    return new Scheduler(this.host, inherited, {
      proposer: this.#proposer,
      blockedMax: () => this.waitingMax - this.failedCount,
      holds: (range) => this.#isInPlace(range),
      skip: (spans) => void this.#finish(spans, 'skipped'),
      reject: (spans, reason) => void this.#finish(spans, 'rejected', reason),
      skipRetries: (spans) => void this.#finish(this.#takeRetries(spans), 'skipped'),
      review: () => this.review(),
    });
  }

  #countOf(queue: ReadyQueue): number {
    return this.#firstOf(queue, queue.source.availableFrom) === undefined ? 0 : queue.offsets.size;
  }

  #firstOf({ offsets }: ReadyQueue, offsetMin = 0): ValuedRange<number> | undefined {
    const first = offsets.firstFrom(offsetMin);
    return first !== undefined && first.from < endOffsetOf(this.host) ? first : undefined;
  }

  #collectRetriesInTurn(limit: FetchLimit, delivery: Delivery): void {
    if (this.#isTurnOfNew && this.available(false) > 0) return;
    if (this.#firstOf(this.#retries, this.#nextRetryOffset) === undefined) this.#nextRetryOffset = 0;
    if (this.#firstOf(this.#retries, this.#nextLocalRetryOffset) === undefined) this.#nextLocalRetryOffset = 0;
    // The rotation waits for a read from the bucket, or the retries on the disk would displace its window.
    const isWaiting = (): boolean => this.#retries.source.availableFrom > this.#nextRetryOffset;
    const from = isWaiting() ? this.#nextLocalRetryOffset : this.#nextRetryOffset;
    this.#collect(this.#retries, () => Infinity, limit, delivery, from);
    const to = delivery.ranges.at(-1)?.to ?? from;
    if (isWaiting()) this.#nextLocalRetryOffset = to;
    else this.#nextRetryOffset = to;
  }

  #collect(
    queue: ReadyQueue,
    recordsMaxOf: (deliveries: number) => number,
    limit: FetchLimit,
    delivery: Delivery,
    offsetMin = 0,
  ): void {
    const { offsets, source, countMax = Number.POSITIVE_INFINITY } = queue;
    const skipped = new OffsetRanges<true>();
    const sizeMax = delivery.size + Math.min(countMax, this.#lockRoom);
    const [isolation, endOffset] = [isolationOf(this.host), endOffsetOf(this.host)];
    for (let next = offsetMin; limit.isOpen && delivery.size < sizeMax;) {
      const range = offsets.firstFrom(next);
      if (range === undefined || range.from >= endOffset) break;
      const { from, value: deliveries } = range;
      const withheld = this.#withheld.firstIn(range);
      if (withheld?.from === from) {
        offsets.take(withheld);
        this.#put(withheld.isCancelled ? skipped : this.#withheld.successors, withheld, true);
        continue;
      }
      const batch = source.batchAt(from, isolation);
      limit.isReading = batch === 'reading';
      if (typeof batch === 'string') {
        if (source.availableFrom <= from) break;
        next = source.availableFrom;
        continue;
      }
      if (queue.mayTake?.(batch) === false) break;
      // Compaction and aborted transactions leave gaps before a batch.
      const isGap = from < batch.baseOffset;
      const span = { from, to: Math.min(withheld?.from ?? range.to, isGap ? batch.baseOffset : batch.lastOffset + 1) };
      const isSkipped = isGap || batch.isControl || batch.recordCount === 0;
      if (!isSkipped) {
        const bytes = delivery.has(batch) ? 0 : batch.sizeBytes;
        const wanted = Math.min(span.to - from, sizeMax - delivery.size);
        span.to = from + limit.take(wanted, bytes, recordsMaxOf(deliveries));
        if (span.to === from) break;
        delivery.add(span, deliveries, batch, source);
        this.permits.use(span.to - from);
        this.#isTurnOfNew = source === this.#retries.source;
      }
      offsets.take(span);
      this.#put(isSkipped ? skipped : this.#inDelivery, span, true);
    }
    if (skipped.size > 0) void this.#finish(skipped.all, 'skipped');
  }

  #isInPlace(range: OffsetRange): boolean {
    return this.#places.some((each) => each.overlaps(range));
  }

  #put<Value>(place: { set(span: OffsetRange, value: Value): void }, span: OffsetRange, value: Value): void {
    if (span.to > this.newJobs.nextOffset || this.#isInPlace(span) || this.scheduler?.overlaps(span)) {
      violated(`Share group ${this.host.groupId} would have offsets ${span.from} to ${span.to - 1} in two places`);
    }
    place.set(span, value);
  }

  #makeReady(span: OffsetRange, deliveries: number, isSuspect: boolean): void {
    if (this.#retryCount === 0) this.#retriesSinceMs = this.host.clock.monotonicMs();
    this.#put((isSuspect ? this.#suspects : this.#retries).offsets, span, deliveries);
  }

  #locksFor({ ranges, memberId, isSuspect }: Delivery, kind: NewLock['kind']): ValuedRange<NewLock>[] {
    const sinceMs = this.host.stampMs();
    return ranges.map(({ from, to, value }) => ({
      from,
      to,
      value: { memberId, deliveries: value + 1, kind, isSuspect, sinceMs },
    }));
  }

  /** Returns the jobs that were cancelled before their lease. */
  #end({ ranges, size }: Delivery): readonly OffsetRange[] {
    const taken = ranges.reduce((sum, range) => sum + sizeOf(this.#inDelivery.take(range)), 0);
    assert(taken === size, 'A delivery to a share group has ended twice');
    return this.#withheld.endDelivery(ranges);
  }

  #finish(
    spans: readonly OffsetRange[],
    outcome: 'skipped' | 'archived' | 'rejected',
    reason = '',
  ): Promise<ErrorCode> {
    const details = { ...NO_DETAILS, reason };
    return this.#proposer.settle(spans.map(({ from, to }) => ({ from, to, outcome, deliveries: 0, details })));
  }

  async #confirm(): Promise<ErrorCode> {
    return (await confirmed(this.host.log)) ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  /** A cancelled job must not hold its key or its successor for the rest of a backoff. */
  #reviewWithheld(): void {
    const cancelled = this.#takeRetries(this.#withheld.takeCancelled());
    if (cancelled.length > 0) void this.#finish(cancelled, 'skipped');
    for (const span of this.#withheld.takeFreed()) this.#makeReady(span, 0, false);
  }

  /** A locked record stays with its member, which can still finish it. */
  #dropDeleted(): void {
    this.#takeRetries([{ from: 0, to: this.host.log.logStartOffset }]);
    this.newJobs.dropDeleted();
  }

  #takeRetries(spans: readonly OffsetRange[]): OffsetRange[] {
    return spans.flatMap((span) => [
      ...this.#retries.offsets.take(span),
      ...this.#suspects.offsets.take(span),
      ...this.#backoffs.drop(span),
      ...this.#withheld.successors.take(span),
    ]);
  }

  #refuse(memberId: string, { from, to, value: type }: Acknowledgement): Verdict | undefined {
    const { log, state, configs } = this.host;
    const invalid = (errorMessage: string): Verdict => ({ errorCode: ErrorCode.INVALID_RECORD_STATE, errorMessage });
    if (to > log.highWatermark)
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: `Offset ${to - 1} is beyond the end of the log` };
    if (type === 'renew' && !configs()['share.renew.acknowledge.enable'])
      return invalid('The group has share.renew.acknowledge.enable=false');
    // As in Kafka, offsets below the start are passed over.
    const first = type === 'renew' ? from : Math.max(from, state.startOffset, log.logStartOffset);
    if (this.locks.holdsAll(memberId, { from: first, to })) return undefined;
    return invalid(`The member does not hold all locks from offset ${first} to ${to - 1}`);
  }

  /** A lease stays with its delivery. */
  #didSettle(settlements: readonly Settlement[]): void {
    const ended = settlements.filter(({ outcome }) => outcome !== 'leased');
    const unfinished = ended.filter(({ outcome }) => outcome !== 'accepted');
    this.health.noteSettled(ended);
    this.scheduler?.didSettle(ended);
    this.#load(
      unfinished.flatMap(({ from, to, details }) => {
        const ranges = this.host.state.unfinished.within({ from, to });
        return details.isSuspect ? ranges.map((range) => ({ ...range, value: { ...range.value, details } })) : ranges;
      }),
    );
  }

  #didRevive(spans: readonly OffsetRange[]): void {
    const ranges = spans.flatMap((span) => this.host.state.unfinished.within(span));
    if (this.scheduler === undefined) return this.#load(ranges);
    this.scheduler.didRevive(ranges);
    this.review();
  }

  /** Puts the records where the replicated state says that they belong. */
  #load(ranges: readonly ValuedRange<LastAttempt>[]): void {
    for (const range of ranges) {
      const { outcome } = range.value;
      if (outcome !== 'leased') this.#put(awaitsAttempt(range.value) ? this.#backoffs : this.#dead, range, range.value);
      else this.#put(this.locks, range, inherited(range.value));
    }
    // A cancelled job gets neither a retry nor a dead letter.
    const cancelled = this.#withheld.cancelledIn(ranges);
    void this.#finish(
      [...this.#takeRetries(cancelled), ...cancelled.flatMap((span) => this.#dead.take(span))],
      'skipped',
    );
    if (ranges.length > 0) this.#sweep.within(this.#backoffs.leftMs);
    if (this.#dead.size > 0) this.host.onDeadRecords();
    this.review();
  }

  #endLocksAndDelays(): void {
    void this.#proposer.settle(this.locks.takeExpired());
    this.#backoffs.passDue();
    const leftMs = Math.min(this.locks.leftMs, this.#backoffs.leftMs);
    if (Number.isFinite(leftMs)) this.#sweep.within(leftMs);
    this.review();
  }
}
