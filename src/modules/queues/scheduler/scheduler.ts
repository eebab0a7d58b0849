/** Runs the scheduler's core for one share group and partition: it reads the log, proposes changes and keeps the timer. */

import type { DelayBlock, Rescheduling } from '../../../broker/partition/shares/delay-block.ts';
import { OffsetRanges, sizeOf, type ValuedRange } from '../../../broker/partition/shares/offset-ranges.ts';
import { type LastAttempt, mayRunAgain, type ShareState } from '../../../broker/partition/shares/share-state.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Priority } from '../../../kafka-protocol/job-kinds.ts';
import { runAtMax } from '../../../kafka-protocol/run-at-header.ts';
import { assert, unreachable, violated } from '../../../std/assert.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { BatchSource } from '../batch-source.ts';
import { endOffsetOf, isolationOf, type NewJobs, type ReadyQueue } from '../new-jobs.ts';
import type { ShareHost } from '../share-host.ts';
import type { ShareProposer } from '../share-proposer.ts';
import { SweepTimer } from '../sweep-timer.ts';
import { type Lane, ORIGINS, type Origin } from './core/lanes.ts';
import type { BusiestKey } from './core/ready-jobs.ts';
import { SchedulerCore } from './core/scheduler-core.ts';
import type { Inherited, JobsRead, SchedulerEffect, SchedulerEvent, Situation } from './core/types.ts';
import { JobReader, type ReadStall, ReadsEndedError, type SchedulerMode } from './job-reader.ts';

const WINDOWS = 64;
const TOO_LATE = "The job's time is beyond the topic's delayed.delivery.max.ms";

export interface SchedulerOwner {
  readonly proposer: Pick<ShareProposer, 'reschedule'>;
  /** How many jobs may wait for their keys. */
  blockedMax(): number;
  /** Whether a job in the range is being delivered, is locked, or has failed. */
  holds(range: OffsetRange): boolean;
  /** Finishes offsets that have no job. */
  skip(ranges: readonly OffsetRange[]): void;
  /** Gives up jobs that have not started. */
  reject(ranges: readonly OffsetRange[], reason: string): void;
  /** Finishes those of these offsets that wait for another attempt. */
  skipRetries(ranges: readonly OffsetRange[]): void;
  /** Calls {@link Scheduler.review}, and then wakes the fetches. */
  review(): void;
}

export class Scheduler implements NewJobs {
  readonly mode: SchedulerMode;
  readonly #host: ShareHost;
  readonly #owner: SchedulerOwner;
  readonly #core: SchedulerCore;
  readonly #reader: JobReader;
  /** Each has its own windows, because they are at different places in the log. */
  readonly #sources: Readonly<Record<Origin, BatchSource>>;
  readonly #queues: ReadonlyMap<Lane, ReadyQueue>;
  readonly #timer: SweepTimer;
  #deletedTo: number;
  #measured = { count: 0, bytesPerJob: 1 };

  constructor(host: ShareHost, inherited: Inherited, owner: SchedulerOwner) {
    const { log, state, configs, budgets, dueMsOf } = host;
    this.#host = host;
    this.#owner = owner;
    this.mode = {
      hasDelays: obeysDelays(host) || state.blocks.size > 0,
      isOrdered: configs()['share.key.ordering.enable'],
      isolation: isolationOf(host),
    };
    this.#core = new SchedulerCore({ ...this.mode, jobsPerBlock: budgets.jobsPerBlock, dueMsOf }, inherited);
    this.#reader = new JobReader(host, this.mode);
    this.#sources = {
      block: this.#createSource('block'),
      log: this.#createSource('log'),
      tick: this.#createSource('tick'),
      immediate: this.#createSource('immediate'),
    };
    this.#queues = new Map(this.#core.ready.lanes.all.map((lane) => [lane, this.#createQueue(lane)]));
    this.#timer = new SweepTimer(host, () => owner.review());
    this.#deletedTo = log.logStartOffset;
  }

  get queues(): readonly ReadyQueue[] {
    return this.#core.turns.map(({ lane, countMax }) => {
      const queue = this.#queues.get(lane)!;
      return Number.isFinite(countMax) ? { ...queue, countMax } : queue;
    });
  }

  get topPriority(): Priority {
    return this.#core.ready.lanes.topPriority ?? 'normal';
  }

  get nextOffset(): number {
    return this.#core.nextOffset;
  }

  get isOutdated(): boolean {
    const { hasDelays, isOrdered, isolation } = this.mode;
    const { configs } = this.#host;
    return (
      (obeysDelays(this.#host) && !hasDelays) ||
      configs()['share.key.ordering.enable'] !== isOrdered ||
      isolationOf(this.#host) !== isolation
    );
  }

  get backlogOffset(): number {
    return this.#oldestWith(this.#core.ready.blocked.first);
  }

  /** The oldest job without a delay that has not started. */
  get oldestImmediateOffset(): number {
    return this.#oldestWith(this.#core.ready.blocked.all.find(({ value }) => value.origin === 'immediate'));
  }

  /** The jobs that wait for their keys. */
  get blockedCount(): number {
    return this.#core.ready.blocked.size;
  }

  /** The jobs that are known not to be due. */
  get scheduledCount(): number {
    const { log, state } = this.#host;
    return this.#core.scheduledCount(this.#nowMs, log.jobs.cancelled.offsets, state.cancelledInBlocks.size);
  }

  /** See {@link SchedulerCore.isOutOfRuns}. */
  get isOutOfRuns(): boolean {
    return this.#core.isOutOfRuns;
  }

  /** The monotonic time since which delayed jobs have been ready without a break. */
  get dueSinceMs(): number | undefined {
    return this.#core.dueSinceMs;
  }

  get stall(): ReadStall | undefined {
    return this.#reader.stall;
  }

  get busiestKey(): BusiestKey | undefined {
    return this.#core.ready.busiestKey;
  }

  /** Whether jobs wait in the log because the group holds too many. */
  get isHeldUp(): boolean {
    const isOverdue = this.#core.firstDeferredMs <= this.#nowMs;
    const hasUnread = this.#core.backlog.size > 0 || this.nextOffset < endOffsetOf(this.#host);
    return this.blockedCount >= this.#owner.blockedMax() && (isOverdue || hasUnread);
  }

  /** The jobs without a time that are ready or in the backlog. They cost only their offsets. */
  untakenBelow(offset: number): number {
    const { ready, backlog } = this.#core;
    const places = [
      backlog,
      ...ready.lanes.all.flatMap(({ origin, offsets }) => (origin === 'immediate' ? [offsets] : [])),
    ];
    return sizeOf(places.flatMap((place) => [...place.walk({ from: 0, to: offset })]));
  }

  overlaps(range: OffsetRange): boolean {
    return this.#core.ready.overlaps(range) || this.#core.backlog.overlaps(range);
  }

  /** The unfinished records that are not the scheduler's, because a leader has delivered them. */
  started(): readonly ValuedRange<LastAttempt>[] {
    return this.#host.state.unfinished.all.filter(({ value }) => !isUnstarted(value));
  }

  /** To be called once the group's configs are confirmed. */
  start(): void {
    this.#step({ kind: 'start' });
  }

  /** To be called with the settlements that are applied. */
  didSettle(ranges: readonly OffsetRange[]): void {
    if (this.mode.isOrdered && ranges.length > 0) this.#step({ kind: 'ended', ranges: this.#endedIn(ranges) });
  }

  /** To be called once the retry of dead jobs is applied. */
  didRevive(ranges: readonly OffsetRange[]): void {
    this.#step({ kind: 'revived', ranges });
  }

  dropDeleted(): void {
    const deleted = { from: 0, to: this.#host.log.logStartOffset };
    if (deleted.to === this.#deletedTo) return;
    this.#deletedTo = deleted.to;
    for (const source of Object.values(this.#sources)) source.dropCopiesBelow(deleted.to);
    this.#step({ kind: 'ended', ranges: this.#endedIn([deleted]) });
  }

  review(): void {
    this.#step({ kind: 'tick' });
    const { ready, nearlyDueCount, nextOffset } = this.#core;
    const blockedFrom = ready.blocked.first?.from ?? nextOffset;
    for (const origin of ORIGINS) {
      // The next due job is probably in the window of the last one.
      if (origin !== 'immediate' && nearlyDueCount > 0) continue;
      this.#sources[origin].dropWindowsBelow(Math.min(blockedFrom, ready.lanes.firstOffsetOf(origin)));
    }
  }

  close(): void {
    this.#timer.cancel();
    for (const source of Object.values(this.#sources)) source.clear();
  }

  /** Once the topic has disabled delays, the jobs that still wait are all due. */
  get #nowMs(): number {
    return this.#host.log.delays?.mode === 'false' ? Number.MAX_SAFE_INTEGER : this.#host.jobClockMs();
  }

  /** A topic that has enabled delays has checked its jobs. Without a dead letter or the time, a job had better wait. */
  get #runAtMaxMs(): number {
    const { log, configs, jobClockMs, stampMs } = this.#host;
    const { delays } = log;
    if (delays?.mode !== 'auto' || configs()['errors.deadletterqueue.topic.name'] === '')
      return Number.POSITIVE_INFINITY;
    const nowMs = jobClockMs();
    return Number.isFinite(nowMs) ? runAtMax(Math.max(nowMs, stampMs()), delays.maxMs) : Number.POSITIVE_INFINITY;
  }

  /** The log's size is a sum over its segments, so it is taken again only when the log has doubled. */
  get #bytesPerJob(): number {
    const { log } = this.#host;
    const count = log.highWatermark - log.localStartOffset;
    if (count > 2 * this.#measured.count) this.#measured = { count, bytesPerJob: Math.max(1, log.sizeBytes / count) };
    return this.#measured.bytesPerJob;
  }

  #createSource(origin: Origin): BatchSource {
    return new BatchSource({
      ...this.#host,
      onReady: () => this.#host.wake(),
      windowsMax: WINDOWS,
      isScattered: true,
      neededAfter: (offset, to, countMax) => this.#core.ready.nextOfKey(offset, origin, to, countMax),
    });
  }

  #createQueue(lane: Lane): ReadyQueue {
    const { offsets, origin } = lane;
    return {
      offsets: {
        get size(): number {
          return offsets.size;
        },
        firstFrom: (offset) => offsets.firstFrom(offset),
        take: (range) => this.#core.take(range, lane),
      },
      source: this.#sources[origin],
    };
  }

  #situation(): Situation {
    const host = this.#host;
    return {
      nowMs: this.mode.hasDelays ? this.#nowMs : Number.NEGATIVE_INFINITY,
      runAtMaxMs: this.#runAtMaxMs,
      monotonicMs: host.clock.monotonicMs(),
      logStartOffset: host.log.logStartOffset,
      localStartOffset: host.log.localStartOffset,
      endOffset: endOffsetOf(host),
      lookahead: host.lookahead(),
      blockedMax: this.#owner.blockedMax(),
      hasRoomForCopies: this.#sources.block.hasRoomForCopies,
      notes: host.log.jobs.notes,
      cancelled: host.log.jobs.cancelled.offsets,
      bytesPerJob: this.#bytesPerJob,
    };
  }

  #step(event: SchedulerEvent): void {
    if (!this.#host.isCurrent()) return;
    const effects = this.#core.step(event, this.#situation());
    if (event.kind === 'didReschedule')
      assert(
        this.#core.deferredCount === this.#host.state.deferredCount,
        "The leader's blocks differ from the stored ones",
      );
    for (const effect of effects) this.#carryOut(effect);
  }

  #carryOut(effect: SchedulerEffect): void {
    switch (effect.kind) {
      case 'readNew':
        return this.#respond(this.#readNew(effect.range, effect.jobsMax));
      case 'readJobs':
        return this.#respond(this.#readJobs(effect.read));
      case 'readBlock':
        return this.#respond(this.#readBlock(effect.block, effect.range));
      case 'reschedule':
        return this.#respond(this.#reschedule(effect.change));
      case 'admit':
        for (const range of effect.ranges) this.#assertUnstarted(range);
        return;
      case 'skip':
        return this.#owner.skip(effect.ranges);
      case 'reject':
        return this.#owner.reject(effect.ranges, TOO_LATE);
      case 'skipRetries':
        return this.#owner.skipRetries(effect.ranges);
      case 'reportMismatch':
        return this.#host.onBlockMismatch(effect.block, effect.found);
      case 'setTimer':
        return this.#timer.within(effect.inMs);
      default:
        unreachable(effect, 'effect of the scheduler');
    }
  }

  /** Without an event, the outcome is unknown. The group then starts again from the replicated state. */
  #respond(result: Promise<SchedulerEvent | undefined>): void {
    const host = this.#host;
    result
      .then((event) => {
        if (event === undefined || !host.isCurrent() || this.isOutdated) return host.restart();
        this.#step(event);
        this.#owner.review();
      })
      .catch((error: unknown) => (error instanceof ReadsEndedError ? host.restart() : host.fail(error)));
  }

  async #readNew(range: OffsetRange, jobsMax: number): Promise<SchedulerEvent> {
    const records = await this.#reader.readNew(range, jobsMax);
    // A later leader must not run these early, even if the group is no longer ordered.
    if (this.#host.log.delays?.mode === 'auto' && records.jobs.some(({ runAtMs }) => runAtMs !== undefined))
      this.#host.addTrait('hasDelays');
    if (records.jobs.length >= this.#host.lookahead()) this.#host.budgets.filled('jobsReadAhead');
    return { kind: 'didReadNew', records };
  }

  async #readJobs(read: JobsRead): Promise<SchedulerEvent> {
    // A job that joins the backlog would keep its copy for long.
    const source = read.purpose === 'started' || this.#core.backlog.size > 0 ? undefined : this.#sources.block;
    return { kind: 'didReadJobs', read, jobs: await this.#reader.readJobs(read.ranges, source) };
  }

  async #readBlock(block: DelayBlock, range: OffsetRange): Promise<SchedulerEvent> {
    return { kind: 'didReadBlock', block, records: await this.#reader.readBlock(range) };
  }

  async #reschedule(change: Rescheduling): Promise<SchedulerEvent | undefined> {
    const { budgets } = this.#host;
    if (change.blocks.some(({ count }) => count >= budgets.jobsPerBlock)) budgets.filled('jobsPerBlock');
    const errorCode = await this.#owner.proposer.reschedule(change);
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
    return { kind: 'didReschedule', isApplied: errorCode === ErrorCode.NONE };
  }

  #assertUnstarted({ from, to }: OffsetRange): void {
    const { state, groupId } = this.#host;
    const settled = { from, to: Math.max(from, Math.min(to, state.nextOffset)) };
    const unstarted = state.unfinished.within(settled).filter(({ value }) => isUnstarted(value));
    if (sizeOf(unstarted) !== sizeOf([settled]) || this.#owner.holds({ from, to }))
      violated(`Share group ${groupId} would schedule a job from offset ${from} to ${to - 1} that has already started`);
  }

  /** Those parts of settled or deleted ranges in which no job can run again. */
  #endedIn(ranges: readonly OffsetRange[]): readonly OffsetRange[] {
    const ended = new OffsetRanges<true>();
    for (const range of ranges) {
      ended.set(range, true);
      for (const each of this.#host.state.unfinished.within(range)) if (mayRunAgain(each.value)) ended.take(each);
    }
    return ended.all;
  }

  #oldestWith(blocked: OffsetRange | undefined): number {
    const { ready, backlog, nextOffset } = this.#core;
    return Math.min(
      ready.lanes.firstOffsetOf('immediate'),
      blocked?.from ?? nextOffset,
      backlog.first?.from ?? nextOffset,
    );
  }
}

export function inheritedFrom({ nextOffset, blocks, unfinished }: ShareState): Inherited {
  return {
    nextOffset,
    blocks: blocks.all.map(({ value }) => value),
    started: unfinished.all.filter(({ value }) => !isUnstarted(value) && mayRunAgain(value)),
    unstarted: unfinished.all.filter(({ value }) => isUnstarted(value)),
  };
}

function obeysDelays({ log: { delays } }: ShareHost): boolean {
  return delays !== undefined && delays.mode !== 'false';
}

function isUnstarted({ outcome, deliveries }: LastAttempt): boolean {
  return outcome === 'released' && deliveries === 0;
}
