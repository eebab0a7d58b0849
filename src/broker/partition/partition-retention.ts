/** Enforces retention on the leader, except for records that wait for their time, a share group or the Iceberg export. */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { offset } from '../../std/brands.ts';
import { type DueTime, storedTime } from '../../std/due-time.ts';
import type { TopicSettings } from '../config/topic-settings.ts';
import type { ConfirmSettings } from './confirm-settings.ts';
import { withWriteTimes } from './future-timestamps.ts';
import type { PartitionLog } from './partition-log.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import type { RestoredRecords } from './restored-records.ts';
import { type RetainedSegment, type RetentionSettings, retentionLogStart } from './retention.ts';
import { type RetentionHold, sizesOnDisk } from './retention-hold.ts';
import type { DelayedJob } from './shares/delay-block.ts';
import { type Deletion, type JobKeeper, JobRetention } from './shares/job-retention.ts';
import type { ShareState } from './shares/share-state.ts';
import { type StoredPart, withEvenPieces } from './tier/stored-parts.ts';

const NO_LIMITS: RetentionSettings = { retentionMs: -1, retentionBytes: -1 };

export interface PartitionRetentionOptions {
  readonly log: PartitionLog;
  readonly stateMachine: PartitionStateMachine;
  readonly settings: () => TopicSettings;
  readonly confirmSettings: ConfirmSettings;
  readonly onFailure: (error: Error) => void;
  /** Undefined if retention never waits for the export. */
  readonly hold: RetentionHold | undefined;
  readonly jobKeeper: JobKeeper | undefined;
  readonly delays: () => TopicSettings['delays'];
  readonly restored: RestoredRecords | undefined;
  /** What retention.future.timestamps=auto means for this topic. */
  readonly expiresFutureTimestamps: boolean;
}

export class PartitionRetention {
  /** The log start that a client has last asked this broker for. It lets doctor tell a purge from a loss. */
  requestedStart: number | undefined;
  readonly #options: PartitionRetentionOptions;
  readonly #jobs: JobRetention;
  #searched: Promise<void> | undefined;
  #isMoving = false;
  /** Resolves when the latest move of the log start has ended. */
  #moved: Promise<void> | undefined;
  #repeatRound: (() => void) | undefined;
  #blockedBy: StoredPart | undefined;

  constructor(options: PartitionRetentionOptions) {
    const { log, stateMachine, settings, delays, jobKeeper: keeper, restored } = options;
    const groups = (): ReadonlyMap<string, ShareState> => stateMachine.shares.groups;
    this.#options = options;
    this.#jobs = new JobRetention({ log, groups, settings, delays, keeper, pauseMs: restored?.pauseMs ?? 0 });
  }

  /** The part whose future timestamp stopped the last {@link maintain}, unless that has been cured since. */
  get blockedBy(): StoredPart | undefined {
    const { isReady, logStartOffset } = this.#options.log;
    const part = this.#blockedBy;
    return part && isReady && !this.#expiresFuture && part.nextOffset > logStartOffset ? part : undefined;
  }

  /** The delayed job that keeps the partition above retention.bytes, if one does. */
  get oversizedBy(): DelayedJob | undefined {
    const { log, settings } = this.#options;
    const job = this.#jobs.heldBy;
    if (job === undefined || !log.isReady || job.offset < log.logStartOffset) return undefined;
    const limits = { retentionMs: -1, retentionBytes: settings().retentionBytes };
    return job.offset < (this.#start(log.parts, limits, undefined, false) ?? 0) ? job : undefined;
  }

  get awaitsFirstGroup(): boolean {
    return this.#jobs.awaitsFirstGroup;
  }

  /** Resolves when the last {@link maintain} has searched the expired records for jobs. */
  async searched(): Promise<void> {
    await this.#searched;
  }

  /** If `nowMs` is undefined, time-based retention is skipped. The other two are for a test that skips time. */
  maintain(
    nowMs: number | undefined,
    adjust = (retentionMs: number): number => retentionMs,
    dueMsOf: DueTime = storedTime,
  ): void {
    const { log, settings } = this.#options;
    this.#blockedBy = undefined;
    this.#repeatRound = log.isReady ? () => this.maintain(nowMs, adjust, dueMsOf) : undefined;
    if (!log.isReady || settings().cleanupPolicy === 'compact') return this.release();
    const { parts, lastStableOffset } = log;
    const limits = { retentionBytes: settings().retentionBytes, retentionMs: adjust(settings().retentionMs) };
    const start = this.#start(parts, limits, nowMs, this.#expiresFuture);
    if (!this.#expiresFuture && start !== this.#start(parts, limits, nowMs, true)) {
      this.#blockedBy = parts.find(({ nextOffset }) => nextOffset > (start ?? 0));
    }
    const wanted = this.#heldStart(this.#sparingUnfinished(start, nowMs, adjust));
    const to = Math.min(wanted ?? 0, lastStableOffset);
    if (to <= log.logStartOffset || !this.#jobs.isNeeded) this.#jobs.release();
    if (to <= log.logStartOffset || this.#isMoving) return;
    this.#isMoving = true;
    this.#moved = new Promise((resolve) => {
      const move = (deletion: Deletion): void =>
        this.#delete(deletion, () => {
          this.#isMoving = false;
          resolve();
        });
      if (!this.#jobs.isNeeded) return move({ to });
      const bounds = { ...this.#jobBounds, retentionMs: adjust(this.#jobBounds.retentionMs) };
      const boundTo = this.#start(parts, bounds, nowMs, this.#expiresFuture) ?? 0;
      const expiry = { to, boundTo, dueMsOf, nowMs: nowMs ?? Number.NEGATIVE_INFINITY };
      this.#searched = this.#jobs.spare(expiry).then(move).catch(this.#options.onFailure);
    });
  }

  /** Repeats the last {@link maintain} with its time, and resolves when the log start has moved, if it does. */
  async repeat(): Promise<void> {
    this.#repeatRound?.();
    await this.#moved;
  }

  /** The limits at which the unfinished records of this share group, or of the first one, are deleted. */
  limitsFor(group: ShareState | undefined): RetentionSettings {
    const { cleanupPolicy, retentionBytes } = this.#options.settings();
    if (cleanupPolicy === 'compact') return NO_LIMITS;
    if (group === undefined || this.#jobs.keeps(group)) return this.#jobBounds;
    return { retentionMs: this.#jobs.unfinishedMs, retentionBytes };
  }

  /** Where those records would start if they had only this fraction of their time and size. */
  startAt(group: ShareState | undefined, fraction: number, nowMs: number): number {
    const { log } = this.#options;
    const { retentionMs, retentionBytes } = this.limitsFor(group);
    const limits = { retentionMs: fraction * retentionMs, retentionBytes: fraction * retentionBytes };
    const startIn = (parts: readonly StoredPart[]): number =>
      this.#start(parts, limits, nowMs, this.#expiresFuture) ?? 0;
    const { parts } = log;
    return startIn(withEvenPieces(parts, startIn(parts)));
  }

  /** Releases this partition's retention holds. */
  release(): void {
    this.#jobs.release();
    this.#options.hold?.release(this.#options.log);
  }

  get #expiresFuture(): boolean {
    const { futureTimestamps = 'auto' } = this.#options.settings();
    return futureTimestamps === 'auto' ? this.#options.expiresFutureTimestamps : futureTimestamps === 'expire';
  }

  get #jobBounds(): RetentionSettings {
    return this.#options.settings().jobBounds ?? NO_LIMITS;
  }

  #delete({ to, onDeleted }: Deletion, done: () => void): void {
    const { log, confirmSettings } = this.#options;
    if (to <= log.logStartOffset) return done();
    confirmSettings((isConfirmed) => {
      if (!isConfirmed) return done();
      log.moveLogStart(offset(to), (errorCode) => {
        if (errorCode === ErrorCode.NONE) onDeleted?.();
        done();
      });
    });
  }

  #sparingUnfinished(
    wanted: number | undefined,
    nowMs: number | undefined,
    adjust: (retentionMs: number) => number,
  ): number | undefined {
    const { log, settings } = this.#options;
    const needed = this.#jobs.finishedTo;
    if (wanted === undefined || wanted <= needed) return wanted;
    const { parts } = log;
    const limits = { retentionBytes: settings().retentionBytes, retentionMs: adjust(this.#jobs.unfinishedMs) };
    const overdueTo = this.#start(parts, limits, nowMs, this.#expiresFuture) ?? 0;
    return parts.findLast(({ nextOffset }) => nextOffset <= Math.max(needed, overdueTo))?.nextOffset;
  }

  #start(
    parts: readonly StoredPart[],
    limits: RetentionSettings,
    nowMs: number | undefined,
    expiresFuture: boolean,
  ): number | undefined {
    const { timeMs } = this.#options.stateMachine;
    const known = this.#withoutEstimates(parts);
    const dated = expiresFuture && nowMs !== undefined ? withWriteTimes(known, nowMs, timeMs) : known;
    return retentionLogStart(this.#sized(this.#aged(dated)), limits, nowMs, timeMs);
  }

  /**
   * Records that compaction is about to remove must not push rarely written keys out of `retention.bytes`. A restored
   * partition has all values and tombstones that were ever backed up.
   */
  #sized(parts: readonly RetainedSegment[]): readonly RetainedSegment[] {
    const { stateMachine, restored, settings } = this.#options;
    const { to, removeTo } = stateMachine.compaction;
    const willShrink =
      restored === undefined
        ? !stateMachine.isCompacted && settings().cleanupPolicy !== 'delete'
        : !stateMachine.isCompacted || removeTo === 0;
    if (to === 0 || !willShrink) return parts;
    let baseOffset = stateMachine.log.startOffset;
    return parts.map((part) => {
      const sizeBytes = baseOffset < to ? 0 : part.sizeBytes;
      baseOffset = part.nextOffset;
      return { ...part, sizeBytes };
    });
  }

  /** The size of a backup's list is only an estimate while its records are being tiered, so it must not count. */
  #withoutEstimates(parts: readonly StoredPart[]): readonly StoredPart[] {
    const { log, restored } = this.#options;
    if (restored === undefined) return parts;
    return parts.map((part) =>
      part.isList && part.baseOffset === log.tieredEndOffset ? { ...part, sizeBytes: 0 } : part,
    );
  }

  /** Shifts the age of restored records. Otherwise a backup older than retention.ms would be deleted on restore. */
  #aged(parts: readonly StoredPart[]): readonly RetainedSegment[] {
    const { stateMachine, restored } = this.#options;
    const { epochs, endOffset } = stateMachine.log;
    const { term, pauseMs } = restored ?? { term: 0, pauseMs: 0 };
    if (pauseMs === 0) return parts;
    const last = epochs.endOffset(term, endOffset);
    return parts.map(({ baseOffset, nextOffset, sizeBytes, maxTimestampMs, createdTimeMs, isList }) => {
      const isPaused = (isList ? baseOffset < last.endOffset : nextOffset <= last.endOffset) && maxTimestampMs >= 0;
      return { nextOffset, sizeBytes, createdTimeMs, maxTimestampMs: maxTimestampMs + (isPaused ? pauseMs : 0) };
    });
  }

  /** Keeps unexported records. */
  #heldStart(wanted: number | undefined): number | undefined {
    const { log, hold, settings } = this.#options;
    if (hold === undefined) return wanted;
    if (wanted !== undefined && settings().isExported)
      return hold.limit(log, sizesOnDisk(log), wanted, log.exportedOffset ?? 0);
    hold.release(log);
    return wanted;
  }
}
