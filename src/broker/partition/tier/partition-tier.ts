/**
 * The leader's tiered storage decisions: what to upload, which local copies to delete, and what to drop when tiering is
 * turned off. Each decision becomes a command.
 */
import type { ProposalOutcome, RaftGroup } from '../../../raft/raft-group.ts';
import type { Timers } from '../../../std/environment.ts';
import { sleep } from '../../../std/sleep.ts';
import type { WorkBudgets } from '../../../std/work-budgets.ts';
import { deletesLocalCopies } from '../../config/remote-storage-rules.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import { type BatchRun, readBatchRun } from '../batch-run.ts';
import type { ConfirmSettings } from '../confirm-settings.ts';
import { encodeMoveLogStart, encodeTierCommand, type ProposedTierCommand } from '../partition-command.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { PartitionRetention } from '../partition-retention.ts';
import { retentionLogStart, writtenByMs } from '../retention.ts';
import type { TieredReplica } from './stored-parts.ts';
import { bytesFrom } from './stored-parts.ts';
import type { ConfirmExtents, TierablePartition, UntieredRecords } from './tierable-partition.ts';
import type { DroppedExtent, HeldEntry, Relisting, TieredExtent } from './tiered-extent.ts';
import type { TieredLog } from './tiered-log.ts';

/** Retrying an overloaded proposal is cheaper than uploading again. */
const ROOM_PAUSE_MS = 200;
const ROOM_ATTEMPTS_MAX = 100;
/** Delay before a failed release is retried. */
const RELEASE_PAUSE_MS = 2_000;

export interface PartitionTierOptions {
  readonly log: Pick<PartitionLog, 'topic' | 'topicId' | 'partition' | 'isReady' | 'read'>;
  readonly group: Pick<RaftGroup, 'currentTerm' | 'propose'>;
  readonly replica: TieredReplica & { readonly timeMs: number };
  readonly records: Pick<TieredLog, 'untieredParts' | 'isBackupNeeded'>;
  readonly retention: Pick<PartitionRetention, 'repeat'>;
  readonly timers: Timers;
  readonly budgets: WorkBudgets;
  readonly settings: () => Pick<TopicSettings, 'remoteStorage' | 'cleanupPolicy'>;
  readonly confirmSettings: ConfirmSettings;
  /** Undefined if this broker has no object store. */
  readonly confirm: ConfirmExtents | undefined;
  /** A broker with a full disk only leads if no majority has space. */
  readonly isSpaceShort: () => boolean;
  /** The time for the next command, or -1 if the time is uncertain. */
  readonly nextTimeMs: () => number;
}

export class PartitionTier implements TierablePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly #options: PartitionTierOptions;
  #heldBytes = 0;
  #isProposing = false;
  /** Records below this offset are uploaded even from the active segment, which rolls only on a write. */
  #restingOffset = 0;
  /** The log end at the last {@link maintain}. */
  #endOffset = -1;

  constructor(options: PartitionTierOptions) {
    this.topic = options.log.topic;
    this.topicId = options.log.topicId;
    this.partition = options.log.partition;
    this.#options = options;
  }

  get ledTerm(): number | undefined {
    const { log, group } = this.#options;
    return log.isReady ? group.currentTerm : undefined;
  }

  get isTiered(): boolean {
    return this.#options.settings().remoteStorage.isEnabled || !this.#options.replica.tier.isNone;
  }

  get mayHaveObjects(): boolean {
    return this.isTiered || this.#options.settings().remoteStorage.isDeletedOnDisable;
  }

  get localStartOffset(): number {
    const { localStartOffset, startOffset } = this.#options.replica.log;
    return Math.max(localStartOffset, startOffset);
  }

  get logStartOffset(): number {
    return this.#options.replica.log.startOffset;
  }

  /** An extent with local copies stays in the state, so that it can be uploaded again even if all objects are lost. */
  get listableOffset(): number {
    return this.#options.replica.tier.releasedOffset;
  }

  get extents(): readonly HeldEntry[] {
    return this.#options.replica.tier.extents;
  }

  get dropped(): readonly DroppedExtent[] {
    return this.#options.replica.tier.dropped;
  }

  /** As of the last {@link maintain}. */
  get heldBytes(): number {
    return this.ledTerm === undefined ? 0 : this.#heldBytes;
  }

  untiered(objectBytes = Number.POSITIVE_INFINITY): UntieredRecords | undefined {
    const { isEnabled, isCopyDisabled } = this.#options.settings().remoteStorage;
    if (!isEnabled || isCopyDisabled || this.ledTerm === undefined) return undefined;
    const { log } = this.#options.replica;
    const from = this.#untieredOffset;
    const parts = this.#options.records.untieredParts();
    const isMuch = bytesBetween(parts, from, log.endOffset) >= objectBytes;
    const closed = parts.findLast(({ isSealed }) => isSealed)?.nextOffset ?? from;
    const to = isMuch ? log.endOffset : Math.max(closed, this.#restingOffset);
    if (to <= from) return undefined;
    const segments = parts.filter(({ baseOffset }) => baseOffset < to).length;
    return { from, to, sizeBytes: bytesBetween(parts, from, to), segments };
  }

  readBatches(from: number, to: number): Promise<BatchRun | undefined> {
    return readBatchRun(this.#options.log, from, to, this.#options.budgets);
  }

  addExtent(extent: TieredExtent): Promise<boolean> {
    return this.#commit(extent.term, (timeMs) => ({ kind: 'tiered', timeMs, extent }));
  }

  async relist(change: Relisting, term: number): Promise<boolean> {
    const isApplied = await this.#commit(term, (timeMs) => ({ kind: 'relisted', timeMs, ...change }));
    // Retention stops at a list that has only partly expired, and can now go on.
    if (isApplied && !change.entries[0]!.isList) await this.#options.retention.repeat();
    return isApplied;
  }

  async #commit(term: number, commandAt: (timeMs: number) => ProposedTierCommand): Promise<boolean> {
    for (let attempt = 1; term === this.ledTerm; attempt++) {
      const outcome = await this.#propose(commandAt(this.#options.nextTimeMs()));
      if (outcome.kind === 'applied') {
        this.makeRoom();
        return outcome.result === true;
      }
      if (outcome.kind === 'unknown') throw new Error('It is not yet known whether the extent was committed');
      if (outcome.reason !== 'overloaded' || attempt === ROOM_ATTEMPTS_MAX) return false;
      await sleep(this.#options.timers, ROOM_PAUSE_MS);
    }
    return false;
  }

  async forgetDropped(extents: readonly DroppedExtent[]): Promise<void> {
    const nonces = [...new Set(extents.map(({ nonce }) => nonce))];
    const outcome = await this.#propose({ kind: 'removed', timeMs: this.#options.nextTimeMs(), nonces });
    if (outcome.kind !== 'applied') throw new Error('Failed to commit the removal of dropped extents');
  }

  /** Call when the disk is full or more records may have become releasable. */
  makeRoom(): void {
    const { settings } = this.#options;
    if (this.ledTerm === undefined || !settings().remoteStorage.isEnabled) return;
    if (this.#keepsNothing) this.#release(undefined);
  }

  /**
   * Whether to release all tiered records regardless of local retention. On a full disk, that unblocks producers. A
   * restored partition copies its records straight to the bucket, because the disks may be too small.
   */
  get #keepsNothing(): boolean {
    const { settings, isSpaceShort, records } = this.#options;
    return isSpaceShort() || (deletesLocalCopies(settings()) && records.isBackupNeeded);
  }

  /** Call every few minutes. If `nowMs` is undefined, nothing is released by age. */
  maintain(nowMs: number | undefined): void {
    this.#heldBytes = 0;
    if (this.ledTerm === undefined) return;
    const { remoteStorage, cleanupPolicy } = this.#options.settings();
    // Disabling tiering requires the delete flag, but a later change may have reset it. A compacted topic must drop its
    // tiered records anyway: compaction never sees them, so deleted keys would come back.
    const isGivenUp = remoteStorage.isDeletedOnDisable || cleanupPolicy !== 'delete';
    if (remoteStorage.isEnabled) {
      this.#rest(nowMs);
      this.#release(nowMs);
    } else if (isGivenUp && this.extents.length > 0) {
      this.#options.confirmSettings((isConfirmed) => isConfirmed && this.#giveUp());
    }
  }

  /** Where the next extent begins. */
  get #untieredOffset(): number {
    const { log, tier } = this.#options.replica;
    return tier.endOffset ?? log.startOffset;
  }

  /** Marks the active segment for upload if it exceeds `segment.ms`, or is idle and past local retention. */
  #rest(nowMs: number | undefined): void {
    const { log } = this.#options.replica;
    const isResting = log.endOffset === this.#endOffset;
    this.#endOffset = log.endOffset;
    const createdMs = log.segments.at(-1)?.createdTimeMs ?? -1;
    if (createdMs < 0) return;
    const isOld = nowMs !== undefined && nowMs - createdMs > log.settings.segmentMs;
    if (isOld || (isResting && this.#wantedStart(nowMs) === log.endOffset)) this.#restingOffset = log.endOffset;
  }

  /** The local log start that local retention wants, or undefined to keep everything. */
  #wantedStart(nowMs: number | undefined): number | undefined {
    const { replica, settings } = this.#options;
    const { log, timeMs } = replica;
    const { localRetentionMs: retentionMs, localRetentionBytes: retentionBytes } = settings().remoteStorage;
    if (this.#keepsNothing) return log.endOffset;
    const segments = log.segments.map(({ nextOffset, sizeBytes, createdTimeMs }, index) => ({
      nextOffset,
      sizeBytes,
      createdTimeMs,
      maxTimestampMs: writtenByMs(log.segments, index, timeMs),
    }));
    return retentionLogStart(segments, { retentionMs, retentionBytes }, nowMs, timeMs);
  }

  /** Applies local retention to the uploaded records. */
  #release(nowMs: number | undefined): void {
    const { replica, timers } = this.#options;
    const wanted = this.#wantedStart(nowMs);
    if (wanted === undefined) return;
    const tieredTo = this.#untieredOffset;
    const closed = replica.log.segments.filter(
      ({ isSealed, nextOffset }) => nextOffset <= wanted && (isSealed || nextOffset <= tieredTo),
    );
    this.#heldBytes = closed.reduce((sum, segment) => sum + bytesFrom(segment, tieredTo), 0);
    // Other replicas of a restored partition may lack records that no local segment covers.
    const { endOffset, releasedOffset } = replica.tier;
    const to = this.#keepsNothing ? endOffset : closed.findLast(({ nextOffset }) => nextOffset <= tieredTo)?.nextOffset;
    if (to === undefined || to <= releasedOffset || this.#isProposing) return;
    this.#isProposing = true;
    const resume = (): void => {
      this.#isProposing = false;
      this.makeRoom();
    };
    void this.#releaseConfirmed(to).then((isReleased) =>
      isReleased ? resume() : timers.after(RELEASE_PAUSE_MS, resume),
    );
  }

  /** Verifies the objects first: they may be days old, and only the local copy could replace them. */
  async #releaseConfirmed(wanted: number): Promise<boolean> {
    const { replica, confirm, confirmSettings, settings, nextTimeMs } = this.#options;
    const { ledTerm } = this;
    const { extents, releasedOffset } = replica.tier;
    const covered = extents.flatMap((each) =>
      !each.isList && each.next > releasedOffset && each.base < wanted ? each : [],
    );
    const to = Math.min(wanted, (await confirm?.(this, covered)) ?? 0);
    if (to <= releasedOffset || this.ledTerm !== ledTerm) return false;
    // If tiering was turned off meanwhile, released records would be lost.
    if (!settings().remoteStorage.isEnabled || !(await new Promise(confirmSettings))) return false;
    return (await this.#propose({ kind: 'released', timeMs: nextTimeMs(), to })).kind === 'applied';
  }

  /** For tiered records that this replica has dropped already, so there is nothing to confirm. */
  releaseAgain(to: number): void {
    void this.#propose({ kind: 'released', timeMs: this.#options.nextTimeMs(), to });
  }

  /** Moves the log start to where all replicas have local records, then drops all extents. */
  #giveUp(): void {
    if (this.#isProposing) return;
    const { replica, group, nextTimeMs } = this.#options;
    const { log, tier } = replica;
    if (log.startOffset < tier.releasedOffset) {
      group.propose([encodeMoveLogStart(nextTimeMs(), tier.releasedOffset)], () => undefined);
    }
    this.#proposeOnce({ kind: 'untiered', timeMs: nextTimeMs() });
  }

  #proposeOnce(command: ProposedTierCommand): void {
    this.#isProposing = true;
    this.#options.group.propose([encodeTierCommand(command)], () => {
      this.#isProposing = false;
    });
  }

  #propose(command: ProposedTierCommand): Promise<ProposalOutcome> {
    return new Promise((resolve) => this.#options.group.propose([encodeTierCommand(command)], resolve));
  }
}

function bytesBetween(segments: readonly Parameters<typeof bytesFrom>[0][], from: number, to: number): number {
  return segments.reduce((sum, segment) => sum + bytesFrom(segment, from) - bytesFrom(segment, to), 0);
}
