/**
 * Hands a partition's records to the members of one share group, on its leader.
 *
 *     new or ready ─► delivery ─► locked ─► settlement ─► finished, ready, delayed or dead
 *
 * A record is in one place at a time. After a settlement, and in a new term, the replicated state says where.
 */

import { RECORD_LOCKS_MAX } from '../../broker/config/share-configs.ts';
import { confirmed } from '../../broker/handlers/partition-access.ts';
import type { Isolation } from '../../broker/partition/partition-log.ts';
import {
  type OffsetRange,
  OffsetRanges,
  type OffsetSpan,
  sizeOf,
} from '../../broker/partition/shares/offset-ranges.ts';
import type { Settlement, ShareOutcome } from '../../broker/partition/shares/share-command.ts';
import type { LastAttempt } from '../../broker/partition/shares/share-state.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { assert, violated } from '../../std/assert.ts';
import type { TimerHandle } from '../../std/environment.ts';
import type { Verdict } from '../groups/share/refuse-share-group.ts';
import type { ShareProgress } from '../groups/share/share-calls.ts';
import type { Acknowledgement } from './acknowledgements.ts';
import { BatchSource } from './batch-source.ts';
import { type Allowance, Delivery } from './delivery.ts';
import { backoffMs, isExhausted, lotSize } from './retry-rules.ts';
import { Settler } from './settler.ts';
import type { ShareHost } from './share-host.ts';

/** A sweep visits every lock and delayed record. The upper bound lets a change of the backoff take effect. */
const SWEEP_MS = { min: 10, max: 1000 };
/** Each round of retries is at its own place in the log. */
const RETRY_WINDOWS = 8;
const OUTCOMES = { accept: 'accepted', gap: 'skipped', reject: 'rejected', release: 'released' } as const;

interface Lock {
  readonly memberId: string;
  readonly deliveries: number;
  /** On the monotonic clock. */
  readonly untilMs: number;
}

interface Delay {
  readonly deliveries: number;
  /** On the cluster's clock. */
  sinceMs: number;
}

export class SharePartition {
  readonly host: ShareHost;
  /** The records that are due for another attempt, with the number of deliveries so far. */
  readonly #ready = new OffsetRanges<number>();
  /** The records that a fetch has acquired, and has neither delivered nor given back. */
  readonly #inDelivery = new OffsetRanges<true>();
  readonly #locked = new OffsetRanges<Lock>();
  readonly #delayed = new OffsetRanges<Delay>();
  readonly #dead = new OffsetRanges<LastAttempt>();
  readonly #places = [this.#ready, this.#inDelivery, this.#locked, this.#delayed, this.#dead];
  /**
   * Marks the records that have one attempt left after their member died or hung. One of them may be the cause, so a
   * member gets one at a time.
   */
  readonly #suspects = new OffsetRanges<true>();
  readonly #settler: Settler;
  readonly #newBatches: BatchSource;
  readonly #readyBatches: BatchSource;
  #firstNewOffset: number;
  #hasCurrentConfigs = false;
  #sweep: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  constructor(host: ShareHost) {
    const sources = { ...host, onReady: () => host.wake(() => true) };
    this.host = host;
    this.#settler = new Settler(host, (settlements) => {
      for (const each of settlements) if (each.outcome !== 'released') this.#suspects.take(each);
      this.#load(settlements);
    });
    this.#newBatches = new BatchSource({ ...sources, windowsMax: 1 });
    this.#readyBatches = new BatchSource({ ...sources, windowsMax: RETRY_WINDOWS });
    this.#firstNewOffset = host.state.nextOffset;
  }

  start(): void {
    this.#load([{ from: 0, to: this.#firstNewOffset }]);
  }

  /** Nothing is delivered before this call. */
  didConfirmConfigs(): void {
    this.#hasCurrentConfigs = true;
    this.review();
  }

  close(): void {
    this.#sweep?.timer.cancel();
    this.#settler.close();
    this.#newBatches.clear();
    this.#readyBatches.clear();
  }

  /** So many records wait for another attempt or a dead letter that no new ones are delivered. */
  get isFull(): boolean {
    return this.waitingCount >= this.host.waitingMax;
  }

  get waitingCount(): number {
    return this.#ready.size + this.#delayed.size + this.#dead.size;
  }

  get locks(): readonly OffsetRange<Lock>[] {
    return this.#locked.all;
  }

  get lockCount(): number {
    return this.#locked.size;
  }

  get locksMax(): number {
    return Math.min(this.host.configs()['share.partition.max.record.locks'], RECORD_LOCKS_MAX);
  }

  /** The records that wait for their dead letters. */
  get dead(): readonly OffsetRange<LastAttempt>[] {
    return this.#dead.all;
  }

  progress(): ShareProgress {
    const { log, state } = this.host;
    const lag = state.unfinished.size + Math.max(0, this.#endOffset - state.nextOffset);
    const running = this.#locked.size;
    const delayed = this.#delayed.size;
    const archiving = this.#dead.size;
    const waiting = Math.max(0, lag - running - delayed - archiving);
    const counts = { waiting, running, delayed, archiving, ...state.totals };
    return { startOffset: Math.max(state.startOffset, log.logStartOffset), leaderEpoch: log.leaderEpoch, lag, counts };
  }

  /** To be called when a test has skipped time. */
  sweepNow(): void {
    this.#sweep?.timer.cancel();
    this.#endLocksAndDelays();
  }

  /** To be called when the log's start or end has moved. */
  review(): void {
    this.#dropDeleted();
    const isIdle = this.#ready.size + this.#delayed.size + this.#locked.size === 0;
    if (isIdle) this.#readyBatches.clear();
    this.host.wake(() => this.#lockRoom > 0 && (this.#readyRange() ?? this.#newRange()) !== undefined);
  }

  /** Takes the oldest available records. The caller must pass them to {@link deliver} or {@link giveBack}. */
  acquire(memberId: string, allowance: Allowance): Delivery | undefined {
    const delivery = new Delivery();
    const skipped = new OffsetRanges<number>();
    this.#dropDeleted();
    const skipsSuspects = this.#suspects.size > 0 && this.host.holdsSuspect(memberId);
    this.#collect(() => this.#readyRange(skipsSuspects), this.#readyBatches, allowance, delivery, skipped);
    this.#collect(() => this.#newRange(), this.#newBatches, allowance, delivery, skipped);
    if (this.#newRange() === undefined) this.#newBatches.clear();
    if (skipped.size > 0) void this.#settler.settle(skipped.all.map((span) => this.#settlement(span, 'skipped', 0)));
    return delivery.size === 0 ? undefined : delivery;
  }

  deliver(delivery: Delivery, memberId: string): void {
    this.#end(delivery);
    for (const range of delivery.ranges) this.#lock(range, memberId, range.value + 1);
  }

  /** The member never got the records, so they have lost no attempt. */
  giveBack(delivery: Delivery): void {
    this.#end(delivery);
    for (const range of delivery.ranges) this.#put(this.#ready, range, range.value);
    this.review();
  }

  /** Takes all of the acknowledgements or none, and resolves once they are applied. */
  async acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<Verdict> {
    for (const each of acknowledgements) {
      const refusal = this.#refuse(memberId, each);
      if (refusal !== undefined) return refusal;
    }
    const settlements: Settlement[] = [];
    for (const each of acknowledgements) {
      for (const range of this.#locksOf(memberId, each)) {
        this.#locked.take(range);
        if (each.value === 'renew') this.#lock(range, memberId, range.value.deliveries);
        else settlements.push(this.#settlement(range, OUTCOMES[each.value], range.value.deliveries));
      }
    }
    if (settlements.length > 0) return { errorCode: await this.#settler.settle(settlements) };
    return { errorCode: (await confirmed(this.host.log)) ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER };
  }

  holdsSuspect(memberId: string): boolean {
    return this.#suspects.all.some((span) => this.#locksOf(memberId, span).length > 0);
  }

  releaseAll(memberId: string): Promise<ErrorCode> {
    return this.#release((lock) => lock.memberId === memberId);
  }

  /** For records whose dead letters are committed. */
  archive(spans: readonly OffsetSpan[]): Promise<ErrorCode> {
    return this.#settler.settle(
      spans.flatMap((span) => this.#dead.take(span)).map((span) => this.#settlement(span, 'archived', 0)),
    );
  }

  get #isolation(): Isolation {
    return this.host.configs()['share.isolation.level'] === 'read_committed' ? 'committed' : 'uncommitted';
  }

  get #endOffset(): number {
    return this.#isolation === 'committed' ? this.host.log.lastStableOffset : this.host.log.highWatermark;
  }

  /** Nothing is delivered while its outcome could not be stored. */
  get #lockRoom(): number {
    if (!this.#hasCurrentConfigs) return 0;
    return this.#settler.isBlocked ? 0 : this.locksMax - this.#locked.size - this.#inDelivery.size;
  }

  #readyRange(skipsSuspects = false): OffsetRange<number> | undefined {
    const range = this.#ready.all.find((span) => !skipsSuspects || !this.#suspects.overlaps(span));
    return range !== undefined && range.from < this.#endOffset ? range : undefined;
  }

  #newRange(): OffsetRange<number> | undefined {
    const range = { from: this.#firstNewOffset, to: this.#endOffset, value: 0 };
    return range.from < range.to && !this.isFull ? range : undefined;
  }

  #collect(
    next: () => OffsetRange<number> | undefined,
    source: BatchSource,
    allowance: Allowance,
    delivery: Delivery,
    skipped: OffsetRanges<number>,
  ): void {
    for (let range = next(); range !== undefined && allowance.isOpen && this.#lockRoom > 0; range = next()) {
      const { from, value: deliveries } = range;
      const batch = source.batchAt(from, this.#isolation);
      allowance.isReading = batch === 'reading';
      if (typeof batch === 'string') return;
      // Compaction and aborted transactions leave gaps before a batch.
      const isGap = from < batch.baseOffset;
      const span = { from, to: Math.min(range.to, isGap ? batch.baseOffset : batch.lastOffset + 1) };
      const isSkipped = isGap || batch.isControl || batch.recordCount === 0;
      if (isSkipped) skipped.set(span, 0);
      else {
        const bytes = delivery.has(batch) ? 0 : batch.sizeBytes;
        const count = allowance.take(
          Math.min(span.to - from, this.#lockRoom),
          bytes,
          this.#suspects.overlaps(span) ? 1 : lotSize(deliveries, this.host.configs()),
        );
        if (count === 0) return;
        span.to = from + count;
        delivery.add(span, deliveries, batch);
      }
      if (from === this.#firstNewOffset) this.#firstNewOffset = span.to;
      else this.#ready.take(span);
      if (!isSkipped) this.#put(this.#inDelivery, span, true);
    }
  }

  #put<Value>(place: OffsetRanges<Value>, span: OffsetSpan, value: Value): void {
    if (span.to > this.#firstNewOffset || this.#places.some((each) => each.overlaps(span))) {
      violated(`Share group ${this.host.groupId} would have offsets ${span.from} to ${span.to - 1} in two places`);
    }
    place.set(span, value);
  }

  #end({ ranges, size }: Delivery): void {
    const taken = ranges.flatMap((range) => this.#inDelivery.take(range));
    assert(sizeOf(taken) === size, 'A delivery to a share group has ended twice');
  }

  /** A locked record stays with its member, which can still finish it. */
  #dropDeleted(): void {
    const deleted = { from: 0, to: this.host.log.logStartOffset };
    this.#ready.take(deleted);
    this.#delayed.take(deleted);
    this.#suspects.take(deleted);
    this.#firstNewOffset = Math.max(this.#firstNewOffset, deleted.to);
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
    if (sizeOf(this.#locksOf(memberId, { from: first, to })) >= to - first) return undefined;
    return invalid(`The member does not hold all locks from offset ${first} to ${to - 1}`);
  }

  #locksOf(memberId: string, span: OffsetSpan): OffsetRange<Lock>[] {
    return this.#locked.within(span).filter(({ value }) => value.memberId === memberId);
  }

  #lock(span: OffsetSpan, memberId: string, deliveries: number): void {
    const durationMs = this.host.configs()['share.record.lock.duration.ms'];
    this.#put(this.#locked, span, { memberId, deliveries, untilMs: this.host.clock.monotonicMs() + durationMs });
    this.#sweepWithin(durationMs);
  }

  #release(matches: (lock: Lock) => boolean): Promise<ErrorCode> {
    const settlements = this.#locked
      .takeWhere(matches)
      .map((range) => this.#settlement(range, 'released', range.value.deliveries));
    for (const each of settlements) {
      if (each.outcome === 'released' && isExhausted(each.deliveries + 1, this.host.configs()))
        this.#suspects.set(each, true);
    }
    return this.#settler.settle(settlements);
  }

  #settlement({ from, to }: OffsetSpan, outcome: ShareOutcome, deliveries: number): Settlement {
    const isLast = outcome === 'released' && isExhausted(deliveries, this.host.configs());
    return { from, to, outcome: isLast ? 'exhausted' : outcome, deliveries };
  }

  /** Puts the records where the replicated state says that they belong. */
  #load(spans: readonly OffsetSpan[]): void {
    const nowMs = this.host.stampMs();
    for (const range of spans.flatMap((span) => this.host.state.unfinished.within(span))) {
      const { outcome, deliveries, atMs } = range.value;
      if (outcome === 'released') this.#retry(range, { deliveries, sinceMs: atMs }, nowMs);
      else this.#put(this.#dead, range, range.value);
    }
    if (this.#dead.size > 0) this.host.onDeadRecords();
    this.review();
  }

  #retry(span: OffsetSpan, delay: Delay, nowMs: number): void {
    const leftMs = this.#leftMs(delay, nowMs);
    if (leftMs <= 0) return this.#put(this.#ready, span, delay.deliveries);
    this.#put(this.#delayed, span, delay);
    this.#sweepWithin(leftMs);
  }

  /** If the clock was set back, the delay starts again. */
  #leftMs(delay: Delay, nowMs: number): number {
    delay.sinceMs = Math.min(delay.sinceMs, nowMs);
    const skippedMs = this.host.skippedMsSince?.(delay.sinceMs) ?? 0;
    return delay.sinceMs + backoffMs(delay.deliveries, this.host.configs()) - nowMs - skippedMs;
  }

  #sweepWithin(leftMs: number): void {
    const { clock, timers } = this.host;
    const delayMs = Math.min(Math.max(leftMs, SWEEP_MS.min), SWEEP_MS.max);
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#sweep !== undefined && this.#sweep.atMs <= atMs + SWEEP_MS.min) return;
    this.#sweep?.timer.cancel();
    this.#sweep = { atMs, timer: timers.after(delayMs, () => this.#endLocksAndDelays()) };
  }

  #endLocksAndDelays(): void {
    const monotonicMs = this.host.clock.monotonicMs();
    const nowMs = this.host.stampMs();
    this.#sweep = undefined;
    void this.#release((lock) => lock.untilMs <= monotonicMs);
    const due = this.#delayed.takeWhere((delay) => this.#leftMs(delay, nowMs) <= 0);
    for (const range of due) this.#put(this.#ready, range, range.value.deliveries);

    let nextMs = Number.POSITIVE_INFINITY;
    for (const { value } of this.#locked.all) nextMs = Math.min(nextMs, value.untilMs - monotonicMs);
    for (const { value } of this.#delayed.all) nextMs = Math.min(nextMs, this.#leftMs(value, nowMs));
    if (Number.isFinite(nextMs)) this.#sweepWithin(nextMs);
    this.review();
  }
}
