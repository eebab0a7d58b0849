/**
 * What the leader of a partition decides about its records in the bucket: which belong there, which need not stay on local disks, and what becomes of them once the topic is not tiered any more.
 * Everything takes effect as a command; nothing is decided elsewhere.
 */
import type { ProposalOutcome, RaftGroup } from '../../../raft/raft-group.ts';
import type { Timers } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { sleep } from '../../../std/sleep.ts';
import { leavesDisks } from '../../config/remote-storage-rules.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import { type BatchRun, readBatchRun } from '../batch-run.ts';
import type { ConfirmSettings } from '../confirm-settings.ts';
import { encodeMoveLogStart, encodeTierCommand, type TierCommand } from '../partition-command.ts';
import type { PartitionLog } from '../partition-log.ts';
import { retentionLogStart, writtenByMs } from '../retention.ts';
import type { TieredReplica } from './stored-parts.ts';
import { bytesFrom } from './stored-parts.ts';
import type { HeldExtent } from './tier-state.ts';
import type { ConfirmExtents, TierablePartition, UntieredRecords } from './tierable-partition.ts';
import type { DroppedExtent, TieredExtent } from './tiered-extent.ts';
import type { TieredLog } from './tiered-log.ts';

/** A command that finds no room is worth more patience than another upload. */
const ROOM_PAUSE_MS = 200;
const ROOM_ATTEMPTS_MAX = 100;
/** Before a full disk asks the bucket again. */
const RELEASE_PAUSE_MS = 2_000;

export interface PartitionTierOptions {
  readonly log: Pick<PartitionLog, 'topic' | 'topicId' | 'partition' | 'isReady' | 'read'>;
  readonly group: Pick<RaftGroup, 'currentTerm' | 'propose'>;
  readonly replica: TieredReplica & { readonly timeMs: number };
  readonly records: Pick<TieredLog, 'untieredParts' | 'isBackupNeeded'>;
  readonly timers: Timers;
  readonly settings: () => Pick<TopicSettings, 'remoteStorage' | 'cleanupPolicy'>;
  readonly confirmSettings: ConfirmSettings;
  readonly featureLevel: () => number;
  /** Undefined: this broker has no bucket. */
  readonly confirm: ConfirmExtents | undefined;
  /** The disk of this broker is full. One that leads all the same does so because no majority has more space. */
  readonly isSpaceShort: () => boolean;
  /** Of the next command; -1 if that is in doubt. */
  readonly nextTimeMs: () => number;
}

export class PartitionTier implements TierablePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly #options: PartitionTierOptions;
  #heldBytes = 0;
  #isProposing = false;
  /** Records before belong into the bucket, although their segment is not closed: that takes a write, which may never come. */
  #restingOffset = 0;
  /** At the last {@link maintain}. */
  #endOffset = -1;

  constructor(options: PartitionTierOptions) {
    this.topic = options.log.topic;
    this.topicId = options.log.topicId;
    this.partition = options.log.partition;
    this.#options = options;
  }

  get ledTerm(): number | undefined {
    const { log, group, featureLevel } = this.#options;
    return log.isReady && featureLevel() >= LEVEL.tier ? group.currentTerm : undefined;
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

  get extents(): readonly HeldExtent[] {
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
    return readBatchRun(this.#options.log, from, to);
  }

  async addExtent(extent: TieredExtent): Promise<boolean> {
    for (let attempt = 1; extent.term === this.ledTerm; attempt++) {
      const outcome = await this.#propose({ kind: 'tiered', timeMs: this.#options.nextTimeMs(), extent });
      if (outcome.kind === 'applied') {
        this.makeRoom();
        return outcome.result === true;
      }
      if (outcome.kind === 'unknown') throw new Error('Nobody knows yet whether the partition counts on the extent');
      if (outcome.reason !== 'overloaded' || attempt === ROOM_ATTEMPTS_MAX) return false;
      await sleep(this.#options.timers, ROOM_PAUSE_MS);
    }
    return false;
  }

  async forgetDropped(extents: readonly DroppedExtent[]): Promise<void> {
    const command = this.#forgetting(new Set(extents.map(({ nonce }) => nonce)));
    const outcome = command && (await this.#propose(command));
    if (outcome !== undefined && outcome.kind !== 'applied') throw new Error('What was dropped is not forgotten yet');
  }

  /** Undefined: it has to wait until what was dropped before is gone, too. */
  #forgetting(nonces: ReadonlySet<string>): TierCommand | undefined {
    const { featureLevel, nextTimeMs } = this.#options;
    const timeMs = nextTimeMs();
    if (featureLevel() >= LEVEL.tierRemovals) return { kind: 'removed', timeMs, nonces: [...nonces] };
    const { dropped } = this;
    const firstKept = dropped.find(({ nonce }) => !nonces.has(nonce));
    const throughIndex = firstKept === undefined ? dropped.at(-1)?.index : firstKept.index - 1;
    const isAny = throughIndex !== undefined && dropped[0]!.index <= throughIndex;
    return isAny ? { kind: 'swept', timeMs, throughIndex } : undefined;
  }

  /** To be called when the disk is full, or its records may have become dispensable. */
  makeRoom(): void {
    const { settings } = this.#options;
    if (this.ledTerm === undefined || !settings().remoteStorage.isEnabled) return;
    if (this.#keepsNothing) this.#release(undefined);
  }

  /**
   * The disks keep nothing that is in the bucket, whatever local retention says. Where they are full, only then producers can go on. A restored partition gets its records into the bucket and not back on
   * the disks, which may be too small for them.
   */
  get #keepsNothing(): boolean {
    const { settings, isSpaceShort, records } = this.#options;
    return isSpaceShort() || (leavesDisks(settings()) && records.isBackupNeeded);
  }

  /** To be called every few minutes. `nowMs` undefined: nothing goes for its age. */
  maintain(nowMs: number | undefined): void {
    this.#heldBytes = 0;
    if (this.ledTerm === undefined) return;
    const { remoteStorage, cleanupPolicy } = this.#options.settings();
    // Tiering is only turned off with the flag, but a later change may have reset it. Compaction never sees the bucket's
    // records, so deleted keys would come back.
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

  /** The last segment is due when it is as old as one may become, or when local retention wants all of it and nobody writes. */
  #rest(nowMs: number | undefined): void {
    const { log } = this.#options.replica;
    const isResting = log.endOffset === this.#endOffset;
    this.#endOffset = log.endOffset;
    const createdMs = log.segments.at(-1)?.createdTimeMs ?? -1;
    if (createdMs < 0) return;
    const isOld = nowMs !== undefined && nowMs - createdMs > log.settings.segmentMs;
    if (isOld || (isResting && this.#wantedStart(nowMs) === log.endOffset)) this.#restingOffset = log.endOffset;
  }

  /** Where this broker would like its records to begin; undefined: nothing has to go. */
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

  /** Local retention: as that of the log, but only what is in the bucket goes. */
  #release(nowMs: number | undefined): void {
    const { replica, timers } = this.#options;
    const wanted = this.#wantedStart(nowMs);
    if (wanted === undefined) return;
    const tieredTo = this.#untieredOffset;
    const closed = replica.log.segments.filter(
      ({ isSealed, nextOffset }) => nextOffset <= wanted && (isSealed || nextOffset <= tieredTo),
    );
    this.#heldBytes = closed.reduce((sum, segment) => sum + bytesFrom(segment, tieredTo), 0);
    // Replicas of a restored partition may lack what no segment here shows.
    const { endOffset, releasedOffset } = replica.tier;
    const to = this.#keepsNothing ? endOffset : closed.findLast(({ nextOffset }) => nextOffset <= tieredTo)?.nextOffset;
    if (to === undefined || to <= releasedOffset || this.#isProposing) return;
    this.#isProposing = true;
    const goOn = (): void => {
      this.#isProposing = false;
      this.makeRoom();
    };
    void this.#releaseConfirmed(to).then((isReleased) => (isReleased ? goOn() : timers.after(RELEASE_PAUSE_MS, goOn)));
  }

  /** The upload may be days old, and the local copy is about to be the last one that could replace it. */
  async #releaseConfirmed(wanted: number): Promise<boolean> {
    const { replica, confirm, confirmSettings, settings, nextTimeMs } = this.#options;
    const { ledTerm } = this;
    const { extents, releasedOffset } = replica.tier;
    const covered = extents.filter(({ base, next }) => next > releasedOffset && base < wanted);
    const to = Math.min(wanted, (await confirm?.(this, covered)) ?? 0);
    if (to <= releasedOffset || this.ledTerm !== ledTerm) return false;
    // If tiering has been turned off, what leaves the disks is deleted.
    if (!settings().remoteStorage.isEnabled || !(await new Promise(confirmSettings))) return false;
    return (await this.#propose({ kind: 'released', timeMs: nextTimeMs(), to })).kind === 'applied';
  }

  /** The log begins where every replica has all of it, and the bucket is not needed. */
  #giveUp(): void {
    if (this.#isProposing) return;
    const { replica, group, nextTimeMs } = this.#options;
    const { log, tier } = replica;
    if (log.startOffset < tier.releasedOffset) {
      group.propose([encodeMoveLogStart(nextTimeMs(), tier.releasedOffset)], () => undefined);
    }
    this.#proposeOnce({ kind: 'untiered', timeMs: nextTimeMs() });
  }

  #proposeOnce(command: TierCommand): void {
    this.#isProposing = true;
    this.#options.group.propose([encodeTierCommand(command)], () => {
      this.#isProposing = false;
    });
  }

  #propose(command: TierCommand): Promise<ProposalOutcome> {
    return new Promise((resolve) => this.#options.group.propose([encodeTierCommand(command)], resolve));
  }
}

function bytesBetween(segments: readonly Parameters<typeof bytesFrom>[0][], from: number, to: number): number {
  return segments.reduce((sum, segment) => sum + bytesFrom(segment, from) - bytesFrom(segment, to), 0);
}
