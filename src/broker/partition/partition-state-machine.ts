/**
 * A partition's replicated state machine: log, producer state, leader epochs and an optional extension.
 *
 * Apply is a pure function of state and entry, so every replica computes the same offsets, results and epochs. File
 * layout and caching are local. A rejected batch takes no offset. Applied records are visible immediately.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { decodeIdClaims, type TakenId } from '../../kafka-protocol/id-claims.ts';
import type {
  AppliedEntry,
  CatchUpSource,
  CatchUpStream,
  StateCheckpoint,
  StateMachine,
} from '../../raft/state-machine.ts';
import { assert, violated } from '../../std/assert.ts';
import { type LogIndex, logIndex, type Term, term } from '../../std/brands.ts';
import { type KeptPlace, placeAfter } from '../../std/kept-place.ts';
import { eraOf } from '../../std/term-era.ts';
import type { BatchesCommand, BatchesInPieces, BatchIds } from './batches-command.ts';
import type { CleaningTask } from './compaction/clean-log.ts';
import { type CompactionState, NOT_COMPACTED, withCompaction, withDropped } from './compaction/compaction-state.ts';
import { ApplyWait } from './copy/apply-wait.ts';
import {
  type BeginPiece,
  type CatchUpState,
  decodeCatchUpPosition,
  encodeCatchUpPosition,
  type KeptRange,
} from './copy/catch-up-codec.ts';
import { CatchUpReceiver } from './copy/catch-up-receiver.ts';
import { PartitionCatchUpSource } from './copy/catch-up-source.ts';
import { COPY_FILE } from './copy/partial-copy.ts';
import { JobProgress } from './jobs/job-progress.ts';
import { PartitionJobs } from './jobs/partition-jobs.ts';
import { CountingLog } from './log/counting-log.ts';
import { EpochTable } from './log/epoch-table.ts';
import { LogSegment } from './log/log-segment.ts';
import { PartitionDamageError } from './log/partition-damage-error.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import { type EarlierRecords, prependRecords } from './log/prepend-records.ts';
import { replicaDirectory } from './log/replica-directory.ts';
import { type LogCut, type LogSettings, SegmentedLog } from './log/segmented-log.ts';
import {
  storedBaseOffset,
  storedBaseSequence,
  storedBaseTimestampMs,
  storedHasLogAppendTime,
  storedLastOffsetDelta,
  storedMaxTimestampMs,
  storedProducerEpoch,
  storedProducerId,
  storedSizeBytes,
} from './log/stored-batch.ts';
import {
  type CompactedLog,
  decodeProducers,
  encodePartitionState,
  encodeProducers,
  NOTHING_COMPACTED,
  type PartitionState,
} from './partition-checkpoint.ts';
import { PartitionCheckpoints } from './partition-checkpoints.ts';
import {
  decodeBatchesInPieces,
  decodePartitionCommand,
  type PartitionCommand,
  type TierCommand,
} from './partition-command.ts';
import type { ExtensionContext, ExtensionEffects, PartitionExtension } from './partition-extension.ts';
import type { BatchContent } from './producers/batch-content.ts';
import { ProducerStates, type SequencedBatch } from './producers/producer-states.ts';
import { applyLetterChange } from './shares/letter-command.ts';
import { PartitionShares } from './shares/partition-shares.ts';
import { TierState } from './tier/tier-state.ts';
import { controlBatch } from './transactions/control-batch.ts';
import { PartitionTransactions } from './transactions/partition-transactions.ts';
import type { TransactionCommand } from './transactions/transaction-command.ts';

export interface BatchResult {
  readonly errorCode: ErrorCode;
  /** For a duplicate, the original's offset. -1 on error. */
  readonly baseOffset: number;
  /** -1 unless the batch has log append time. */
  readonly logAppendTimeMs: number;
  readonly isDuplicate: boolean;
  /** Set if the batch is rejected because of its job ids. */
  readonly takenIds?: readonly TakenId[];
}

/** The result of a transactional extension command. */
export interface TransactionalResult {
  /** An error means that the extension was skipped: the transaction has ended or its epoch is stale. */
  readonly errorCode: ErrorCode;
  readonly result: unknown;
}

export interface PartitionStateMachineOptions {
  readonly resources: PartitionResources;
  readonly topic: string;
  readonly partition: number;
  readonly replicaId: number;
  readonly settings: () => LogSettings & { readonly minInsyncReplicas?: number };
  readonly extension?: PartitionExtension;
}

/** A partition at one index, without its records. */
export interface StateCapture {
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** A function if encoding is slow. It returns the state at `index`, whenever it is called. */
  readonly state: Uint8Array | (() => Promise<Uint8Array>);
}

export interface CompactionHold {
  /** If false, records may have been removed since the hold began. */
  isKept(): boolean;
  release(): void;
}

const NO_BYTES = new Uint8Array(0);

export class PartitionStateMachine implements StateMachine {
  readonly log: SegmentedLog;
  readonly incoming: CatchUpReceiver;
  readonly #settings: PartitionStateMachineOptions['settings'];
  readonly #checkpoints: PartitionCheckpoints;
  readonly #resources: PartitionResources;
  readonly #extension: PartitionExtension | undefined;
  readonly #applyWait: ApplyWait;
  #producers = new ProducerStates();
  #transactions = new PartitionTransactions(this.#producers);
  #shares = new PartitionShares();
  #jobs: PartitionJobs;
  #index: LogIndex = logIndex(0);
  #term: Term = term(0);
  #timeMs = -1;
  #exportedOffset: number | undefined;
  #restoredEnd: PartitionState['restoredEnd'];
  #compaction = NOT_COMPACTED;
  /** This replica's progress toward `#compaction`. */
  #compacted = NOTHING_COMPACTED;
  #compacting: CleaningTask | undefined;
  /** See {@link compactCopied}. */
  #interim: { readonly from: number; task: CleaningTask; isDone: boolean } | undefined;
  /** The tasks that were given out since the log was last replaced. */
  #validTasks = new WeakSet<CleaningTask>();
  /** See {@link holdCompaction}. */
  #hold: { readonly compaction: CompactionState; readonly untilMs: number } | undefined;
  #tier = TierState.NONE;
  #bytesSinceCheckpoint = 0;
  /** If set, a later restore without a checkpoint means that restoring the checkpoint failed. */
  #hadCheckpoint = false;
  /** See {@link expiredTo}. */
  #expiredTo = 0;
  #caughtUpIndex = 0;
  isReadOnFollowers = false;
  /** Called after the log end, the log start or the extension's state may have changed. */
  onApplied: () => void = () => undefined;
  onLeadershipChanged: () => void = () => undefined;
  onDestroyed: () => void = () => undefined;

  constructor(options: PartitionStateMachineOptions, Log = SegmentedLog) {
    const { resources, topic, partition, replicaId, settings, extension } = options;
    this.#resources = resources;
    this.#extension = extension;
    this.log = new Log(resources, replicaDirectory(topic, partition, replicaId), settings);
    this.#settings = settings;
    this.incoming = new CatchUpReceiver(resources, this.log);
    this.#applyWait = new ApplyWait(resources.clock);
    this.#checkpoints = new PartitionCheckpoints(this.log, replicaId);
    this.#jobs = this.#openJobs(undefined);
  }

  /** A copy without records or extension, which shows what further entries would do. */
  draft(): PartitionStateMachine {
    const options = {
      resources: this.#resources,
      topic: '',
      partition: 0,
      replicaId: 0,
      settings: () => this.log.settings,
    };
    const draft = new PartitionStateMachine(options, CountingLog);
    draft.#adopt({ ...this.#catchUpState(this.log.cutNow(), NO_BYTES), segments: [] }, [], this.#index, this.#term);
    return draft;
  }

  get extension(): PartitionExtension | undefined {
    return this.#extension;
  }

  get producers(): ProducerStates {
    return this.#producers;
  }

  get transactions(): PartitionTransactions {
    return this.#transactions;
  }

  get shares(): PartitionShares {
    return this.#shares;
  }

  get jobs(): PartitionJobs {
    return this.#jobs;
  }

  /** All transactions below this offset are decided. Never moves back. */
  get lastStableOffset(): number {
    return Math.max(this.log.startOffset, Math.min(this.#transactions.firstOpenOffset, this.log.endOffset));
  }

  get appliedTerm(): Term {
    return this.#term;
  }

  get appliedIndex(): LogIndex {
    return this.#index;
  }

  /** The largest command time applied, or -1. Producer idleness is measured against it. */
  get timeMs(): number {
    return this.#timeMs;
  }

  get restoredEnd(): PartitionState['restoredEnd'] {
    return this.#restoredEnd;
  }

  /** Records below this offset are exported to Iceberg. Undefined if none ever was. */
  get exportedOffset(): number | undefined {
    return this.#exportedOffset;
  }

  /** The compaction target for all replicas. */
  get compaction(): CompactionState {
    return this.#compaction;
  }

  get isCompacted(): boolean {
    return this.#compaction.to === this.#compacted.to && this.#compaction.removeTo === this.#compacted.removeTo;
  }

  /** The compaction work that this replica has left, if any. */
  compactionTask(): CleaningTask | undefined {
    // The replaced files could not be removed, because a frozen replica makes no checkpoints.
    if (this.incoming.isReceiving) return undefined;
    const { to, removeTo, rules } = this.#allowedCompaction();
    // Wait for a restore to finish, or records copied later would wrongly count as compacted.
    const isWhole = this.log.localStartOffset <= this.log.commonStartOffset;
    if (!isWhole) return this.#interim?.isDone === false ? this.#interim.task : undefined;
    if (to === this.#compacted.to && removeTo === this.#compacted.removeTo) return undefined;
    const known = this.#compacting;
    const doneTo = this.#compacted.to;
    if (known?.to !== to || known.removeTo !== removeTo || known.rules !== rules || known.doneTo !== doneTo) {
      this.#compacting = { to, removeTo, rules, doneTo, aborted: this.#transactions.aborted.view() };
      this.#validTasks.add(this.#compacting);
    }
    return this.#compacting;
  }

  /** Records a finished pass, which has reached `to`. Ignored if the log was replaced meanwhile. */
  didCompact(task: CleaningTask, to = task.to): void {
    const isDone = to === task.to;
    if (this.#validTasks.has(task)) this.#compacted = { to, removeTo: (isDone ? task : this.#compacted).removeTo };
    else if (task === this.#interim?.task) Object.assign(this.#interim, { task: { ...task, doneTo: to }, isDone });
  }

  /**
   * Requests compaction of the records that a restore has copied so far, to free space for the rest. They are copied
   * newest first, so every superseding record is already here. Returns false if there is nothing to wait for.
   */
  compactCopied(): boolean {
    const { to, rules } = this.#allowedCompaction();
    const doneTo = this.log.localStartOffset;
    if (doneTo >= to) return false;
    if (this.#interim?.from !== doneTo) {
      const task = { to, removeTo: 0, rules, doneTo, aborted: this.#transactions.aborted.view() };
      this.#interim = { from: doneTo, task, isDone: false };
    }
    return !this.#interim.isDone;
  }

  /**
   * Defers later `compact` commands for up to `limitMs`, so that the backup can read the records that match the current
   * state. Replaces an earlier hold.
   */
  holdCompaction(limitMs: number): CompactionHold {
    const hold = { compaction: this.#compaction, untilMs: this.#resources.clock.monotonicMs() + limitMs };
    const { rebuilds } = this.log;
    this.#hold = hold;
    return {
      isKept: () => this.#hold === hold && this.log.rebuilds === rebuilds,
      release: () => {
        if (this.#hold === hold) this.#hold = undefined;
      },
    };
  }

  #allowedCompaction(): CompactionState {
    if (this.#hold !== undefined && this.#resources.clock.monotonicMs() >= this.#hold.untilMs) this.#hold = undefined;
    return this.#hold?.compaction ?? this.#compaction;
  }

  /** How far this replica's files have followed {@link compaction}. */
  get compacted(): CompactedLog {
    return this.#compacted;
  }

  get compactedTo(): number {
    return this.#compacted.to;
  }

  /** Records that compaction removed below this offset cannot reappear after a crash. */
  get durablyCompactedTo(): number {
    return this.#checkpoints.durable.compacted.to;
  }

  get durableCheckpoint(): Uint8Array | undefined {
    return this.#checkpoints.durable.payload;
  }

  get tier(): TierState {
    return this.#tier;
  }

  /**
   * Returns BatchResult[] for batches, an error code for moveLogStart, endTransactions, share and job, a boolean
   * for tiered, and the extension's result or a TransactionalResult for extension commands.
   */
  apply(entry: AppliedEntry): unknown {
    if (entry.index !== this.#index + 1) violated(`Entry ${entry.index} is applied after ${this.#index}`);
    this.#index = entry.index;
    this.#term = entry.term;
    const { pieces } = entry;
    const command = (pieces && decodeBatchesInPieces(pieces)) ?? decodePartitionCommand(entry.payload);
    const sizeBytes = pieces === undefined ? entry.payload.length : bytesOf(pieces);
    this.#bytesSinceCheckpoint += sizeBytes;
    this.#timeMs = Math.max(this.#timeMs, command.timeMs);
    const from = this.log.endOffset;
    const result = this.#applyCommand(command, entry.term, this.#placeOfBatches(entry, sizeBytes, command));
    if ('kinds' in command && command.kinds !== undefined)
      this.#jobs.notes.add({ from, to: this.log.endOffset, kinds: command.kinds });
    this.incoming.didApply();
    this.onApplied();
    return result;
  }

  advance(index: LogIndex, term: Term): void {
    assert(index >= this.#index, `The applied index cannot move back to ${index}`);
    this.#index = index;
    this.#term = term;
  }

  leadershipChanged(): void {
    this.onLeadershipChanged();
  }

  async restore(checkpoint: StateCheckpoint | undefined): Promise<void> {
    if (checkpoint === undefined) {
      // A failed restore adopts nothing. Dropping an adopted log would remove files whose names the new log reuses.
      assert(this.#index === 0 && this.log.segments.length === 0, 'The state was already restored');
      this.#checkpoints.didRestore(undefined);
      await this.#restoreFiles([], this.#hadCheckpoint ? undefined : 0);
      // Remove the corrupt state's files to make room for the leader's snapshot.
      if (this.#hadCheckpoint) await this.log.tidy();
      this.#extension?.restoreState(NO_BYTES);
      return;
    }
    try {
      this.#hadCheckpoint = true;
      await this.#restore(checkpoint);
    } catch (error) {
      if (error instanceof PartitionDamageError) this.#resources.onDamage(error, this.log.directory);
      throw error;
    }
  }

  async #restore(checkpoint: StateCheckpoint): Promise<void> {
    const state = await this.#checkpoints.read(checkpoint);
    const segments = state.segments.map((description) => new LogSegment(this.log.directory, description));
    for (const segment of segments.slice(0, -1)) segment.isSealed = true;
    await this.#restoreFiles(segments, state.logEndOffset);
    this.#expiredTo = state.expiredTo ?? 0;
    this.#adopt(state, segments, checkpoint.index, checkpoint.term);
    this.#checkpoints.didRestore({
      index: checkpoint.index,
      payload: checkpoint.payload,
      localStartOffset: this.log.localStartOffset,
      compacted: this.#compacted,
    });
  }

  /** Without `logEndOffset`, a partial copy is not kept. */
  async #restoreFiles(segments: readonly LogSegment[], logEndOffset: number | undefined): Promise<void> {
    this.incoming.close();
    const copied = logEndOffset === undefined ? [] : await this.incoming.restore(logEndOffset);
    const names = [this.#checkpoints.stateFileName, copied.length > 0 ? COPY_FILE : undefined];
    await this.log.files.restore(
      [...segments, ...copied],
      names.filter((name) => name !== undefined),
    );
  }

  /**
   * Set while this replica lacks records that its state still has, because it dropped them to make room for a snapshot.
   * A leader had deleted or tiered them. Only a recovery can make such a replica a leader, which then does the same.
   */
  get expiredTo(): number | undefined {
    return this.#expiredTo > this.log.commonStartOffset ? this.#expiredTo : undefined;
  }

  /** All records that replicas must keep locally are durable here. Initially false for a restored partition. */
  get hasAllRecords(): boolean {
    return this.#checkpoints.durable.localStartOffset <= (this.expiredTo ?? this.log.commonStartOffset);
  }

  /** False until the first state is durable, and during a snapshot transfer. Independent of {@link hasAllRecords}. */
  get isFilled(): boolean {
    return !this.incoming.isReceiving && this.#checkpoints.durable.index >= Math.max(1, this.#caughtUpIndex);
  }

  prepend(records: Omit<EarlierRecords, 'createdTimeMs'>): Promise<boolean> {
    return prependRecords(this.#resources, this.log, { ...records, createdTimeMs: this.#timeMs });
  }

  checkpoint(): Promise<StateCheckpoint> {
    return this.log.withCut((cut) => this.#checkpoint(cut));
  }

  checkpointDurable(index: LogIndex): void {
    this.#checkpoints.didBecomeDurable(index, this.#resources.whenCopied);
  }

  /** Reports the maximum while dropped files await a checkpoint, so that an idle partition frees its space too. */
  bytesSinceCheckpoint(): number {
    return this.log.files.wantsCheckpoint ? Number.MAX_SAFE_INTEGER : this.#bytesSinceCheckpoint;
  }

  /** A replica that replayed the log could get values whose tombstones are removed before it receives them. */
  get forbidsReplay(): boolean {
    return this.#compaction.to > 0;
  }

  get inSyncMin(): number {
    return this.#settings().minInsyncReplicas ?? 1;
  }

  storedBytes(): number {
    return this.log.sizeBytes;
  }

  catchUpPosition(): Uint8Array {
    const { endOffset: logEndOffset, epochs } = this.log;
    return encodeCatchUpPosition({ logEndOffset, lastEpoch: epochs.lastEpoch, kept: this.incoming.kept });
  }

  openCatchUp(position: Uint8Array): Promise<CatchUpSource | undefined> {
    const from = decodeCatchUpPosition(position);
    return this.log.withCut(async (cut) => {
      const { logEndOffset, lastEpoch } = from;
      if (logEndOffset > cut.endOffset) return undefined;
      const isCopyAhead = from.kept !== undefined && from.kept.index > this.#index && from.kept.term >= this.#term;
      if (isCopyAhead && this.#applyWait.goesOn(this.#index)) return undefined;
      const ownEpoch = logEndOffset > cut.startOffset ? this.log.epochs.epochAt(logEndOffset - 1) : -1;
      if (ownEpoch !== -1 && ownEpoch !== lastEpoch) {
        throw new Error(`Offset ${logEndOffset - 1} has epoch ${lastEpoch} at the follower and ${ownEpoch} here`);
      }
      const state = this.#catchUpState(cut);
      const at = { index: this.#index, term: this.#term };
      const kept = from.kept && this.#isOwnHistory(from.kept) ? from.kept : undefined;
      await this.log.writeOut(cut);
      return new PartitionCatchUpSource(this.#resources, this.log, cut, state, at, { ...from, kept });
    });
  }

  /** False if a recovery or a rollback of the disks may have given up entries that shaped these batches. */
  #isOwnHistory({ to, index, term }: KeptRange): boolean {
    const { log } = this;
    if (index > this.#index || eraOf(term) !== eraOf(this.#term) || to > log.endOffset) return false;
    return to <= log.startOffset || log.epochs.epochAt(to - 1) <= term;
  }

  /** Captures the state for a backup. A coordinator's log is reported as empty: its records only serve tools. */
  capture(shares = this.#shares.encode()): StateCapture {
    const { log } = this;
    const cut = { startOffset: log.startOffset, endOffset: log.endOffset, epochs: log.epochs.rows.slice() };
    // A restore uses only their sizes, to estimate the partition's size after compaction.
    const segments =
      this.#compaction.to === 0 ? [] : log.segments.map((segment) => ({ ...segment.describe(), holes: undefined }));
    const frozen = this.#extension?.freezeState?.();
    const state = { ...this.#catchUpState(cut, frozen && NO_BYTES), shares, segments, tier: TierState.NONE };
    return {
      index: this.#index,
      term: this.#term,
      logStartOffset: this.#extension === undefined ? cut.startOffset : cut.endOffset,
      logEndOffset: cut.endOffset,
      state: frozen === undefined ? encodePartitionState(state) : () => this.#encodeInSteps(state, frozen),
    };
  }

  async #encodeInSteps(state: PartitionState, extension: Iterable<Uint8Array>): Promise<Uint8Array> {
    const pieces: Uint8Array[] = [];
    for (const piece of extension) {
      pieces.push(piece);
      await new Promise<void>((resolve) => this.#resources.timers.soon(resolve));
    }
    return encodePartitionState({ ...state, extension: Buffer.concat(pieces) });
  }

  installCatchUp(stream: CatchUpStream): Promise<StateCheckpoint> {
    const prepare = (begin: BeginPiece): Promise<void> => this.#prepareForCopy(stream, begin);
    return this.incoming.receive(stream, prepare, (state, segments) => {
      this.#caughtUpIndex = stream.index;
      const compacted = this.#staysCompacted(state, segments, stream.term) ? this.#compacted : state.compacted;
      this.#adopt({ ...state, compacted, segments: [] }, segments, stream.index, stream.term);
      this.onApplied();
      return this.#checkpoint(this.log.cutNow());
    });
  }

  /** Whether a snapshot only adds to the files that this replica has compacted, so that those passes need no repeat. */
  #staysCompacted({ compaction }: CatchUpState, segments: readonly LogSegment[], term: Term): boolean {
    const { to, removeTo } = this.#compacted;
    const isSameHistory = eraOf(term) === eraOf(this.#term) && to <= compaction.to && removeTo <= compaction.removeTo;
    return isSameHistory && this.log.segments.includes(segments[0]!);
  }

  /** Frees the expired segments, and makes sure that a restart finds the log end at which the copy starts. */
  async #prepareForCopy({ keepOld }: CatchUpStream, { plan }: BeginPiece): Promise<void> {
    const { log } = this;
    const { budgets } = this.#resources;
    if (plan === undefined || keepOld === undefined || this.#index === 0) return;
    // Tiered records are kept if this replica does not know their objects.
    const freeTo = Math.max(plan.logStartOffset, Math.min(plan.commonStartOffset, this.#tier.endOffset ?? 0));
    const isLong = plan.dataBytes >= budgets.copySaveBytes;
    const isFreeing = (log.segments[0]?.nextOffset ?? Number.POSITIVE_INFINITY) <= freeTo;
    if (isFreeing) {
      log.dropBelow(freeTo);
      this.#expiredTo = log.localStartOffset;
    }
    if (isFreeing || (isLong && this.#checkpoints.durable.index < this.#index)) await keepOld(await this.checkpoint());
  }

  /** Verifies the last checkpoint's state file, if any. Returns the problem, or undefined. */
  stateFlaw(): Promise<string | undefined> {
    return this.#checkpoints.stateFlaw();
  }

  async close(): Promise<void> {
    this.incoming.close();
    await this.log.close();
  }

  async destroy(): Promise<void> {
    this.incoming.close();
    await this.log.close(true);
    await this.log.files.destroy();
    this.onDestroyed();
  }

  #catchUpState(
    { startOffset, endOffset, epochs }: Pick<LogCut, 'startOffset' | 'endOffset' | 'epochs'>,
    extension = this.#extension?.encodeState() ?? NO_BYTES,
  ): CatchUpState {
    return {
      logStartOffset: startOffset,
      logEndOffset: endOffset,
      timeMs: this.#timeMs,
      epochs,
      producers: encodeProducers(this.#producers),
      transactions: this.#transactions.encode(),
      shares: this.#shares.encode(),
      jobs: this.#jobs.encode(),
      extension,
      exportedOffset: this.#exportedOffset,
      restoredEnd: this.#restoredEnd,
      compaction: this.#compaction,
      compacted: NOTHING_COMPACTED,
      tier: this.#tier,
    };
  }

  /** Where a kept WAL segment has the command's batches, if they are to stay there. They end the payload. */
  #placeOfBatches(
    entry: AppliedEntry,
    sizeBytes: number,
    command: PartitionCommand | BatchesInPieces,
  ): KeptPlace | undefined {
    const { entryBytesMin, batchBytesMin } = this.#resources.kept.settings;
    if (sizeBytes < entryBytesMin || (command.kind !== 'batches' && command.kind !== 'batchesInPieces'))
      return undefined;
    const [count, batchBytes] =
      command.kind === 'batches'
        ? [command.count, command.batches.length]
        : [command.batches.length, bytesOf(command.batches)];
    const place = batchBytes >= count * batchBytesMin ? entry.keptPlace?.() : undefined;
    return place && placeAfter(place, sizeBytes - batchBytes);
  }

  #applyCommand(command: PartitionCommand | BatchesInPieces, term: Term, place: KeptPlace | undefined): unknown {
    switch (command.kind) {
      case 'batches':
        return this.#applyBatches(command, term, place);
      case 'batchesInPieces':
        return this.#applyPieces(command, term, place);
      case 'moveLogStart':
        return this.#applyMoveLogStart(command.to);
      case 'expireProducers':
        this.#producers.expire(command.beforeMs, command.beforeOffset, this.#timeMs);
        return undefined;
      case 'evictProducers':
        this.#producers.evict(command.beforeMs, command.appliedIndex, this.log.endOffset);
        return undefined;
      case 'exported':
        this.#exportedOffset = command.next;
        return undefined;
      case 'forgetProducers':
        this.#producers.expire(command.beforeMs, command.beforeOffset, this.#timeMs, command.appliedIndex);
        return undefined;
      case 'extension':
        assert(this.#extension !== undefined, 'An extension command reached a partition that has no extension');
        return this.#applyEffects(this.#extension.apply(command.body, this.#extensionContext(term)), term);
      case 'transactionalExtension':
        return this.#applyTransactionalExtension(command, term);
      case 'endTransactions':
        return this.#applyEnds(command, term);
      case 'share':
        return this.#shares.apply(command.change, this.#index, this.log, this.#jobs.cancelled.offsets);
      case 'letters':
        return applyLetterChange(command.change, this.#shares.groups.get(command.change.groupId), (batch) =>
          this.log.append(batch, 0, batch.length, term, this.#timeMs),
        );
      case 'job':
        return this.#jobs.apply(command.change, this.#index, (batch) => ({
          from: this.log.append(batch, 0, batch.length, term, this.#timeMs),
          to: this.log.endOffset,
        }));
      case 'compact':
        this.#compaction = withCompaction(this.#compaction, {
          ...command,
          to: Math.min(command.to, this.lastStableOffset),
        });
        this.log.gapsTo = this.#compaction.to;
        return undefined;
      case 'compacted':
        this.#compaction = withDropped(this.#compaction, command.to, this.#timeMs);
        return undefined;
      default:
        return this.#applyTier(command, term);
    }
  }

  #applyPieces(command: BatchesInPieces, term: Term, first: KeptPlace | undefined): BatchResult[] {
    const { batches, isResuming, numbers, contents } = command;
    let distance = 0;
    return batches.map((batch, i) => {
      assert(storedSizeBytes(batch, 0) === batch.length, 'Each piece of a batches command must be one whole batch');
      const place = first && placeAfter(first, distance);
      distance += batch.length;
      if (this.#isMisplaced(command, batch, 0)) return rejected(ErrorCode.OFFSET_OUT_OF_RANGE);
      return this.#applyBatch(batch, 0, batch.length, place, term, isResuming, numbers?.[i], contents?.[i]);
    });
  }

  #applyBatches(command: BatchesCommand, term: Term, first: KeptPlace | undefined): BatchResult[] {
    const { batches, count, isResuming = false, numbers, contents, ids } = command;
    const results: BatchResult[] = [];
    let at = 0;
    for (let i = 0; i < count; i++) {
      const sizeBytes = storedSizeBytes(batches, at);
      assert(at + sizeBytes <= batches.length, 'A batches command ends inside a batch');
      const place = first && placeAfter(first, at);
      results.push(
        this.#isMisplaced(command, batches, at)
          ? rejected(ErrorCode.OFFSET_OUT_OF_RANGE)
          : this.#applyBatch(batches, at, sizeBytes, place, term, isResuming, numbers?.[i], contents?.[i], ids),
      );
      at += sizeBytes;
    }
    assert(at === batches.length, 'A batches command has trailing bytes');
    return results;
  }

  #isMisplaced({ keepsOffsets }: BatchesCommand | BatchesInPieces, bytes: Uint8Array, at: number): boolean {
    return keepsOffsets === true && storedBaseOffset(bytes, at) !== this.log.endOffset;
  }

  /** Checks the sequence, appends and updates the producer in one step. `number` is the transaction number, or 0. */
  #applyBatch(
    bytes: Uint8Array,
    at: number,
    sizeBytes: number,
    place: KeptPlace | undefined,
    term: Term,
    isResuming: boolean,
    number = 0,
    content?: BatchContent,
    ids?: BatchIds,
  ): BatchResult {
    const logAppendTimeMs = storedHasLogAppendTime(bytes, at) ? storedMaxTimestampMs(bytes, at) : -1;
    const producerId = storedProducerId(bytes, at);
    if (producerId === -1) {
      const baseOffset = this.log.append(bytes, at, sizeBytes, term, this.#timeMs, place);
      return { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, isDuplicate: false };
    }
    const batch = {
      producerId,
      producerEpoch: storedProducerEpoch(bytes, at),
      baseSequence: storedBaseSequence(bytes, at),
      lastOffsetDelta: storedLastOffsetDelta(bytes, at),
      timestampMs: storedBaseTimestampMs(bytes, at),
      content,
    };
    const verdict = this.#producers.check(batch, isResuming, number);
    switch (verdict.kind) {
      case 'refused':
        return rejected(verdict.errorCode);
      case 'duplicate': {
        const { baseOffset, logAppendTimeMs } = verdict.original;
        return { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, isDuplicate: true };
      }
      case 'append': {
        const rejection = ids && this.#claimIds(ids, batch);
        if (rejection !== undefined) return rejection;
        const baseOffset = this.log.append(bytes, at, sizeBytes, term, this.#timeMs, place);
        this.#producers.didAppend(batch, baseOffset, logAppendTimeMs, this.#timeMs, number);
        if (number > 0) this.#transactions.didAppend(producerId, baseOffset);
        return { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, isDuplicate: false };
      }
    }
  }

  /** Takes all ids for the batch that is about to be appended, or rejects the batch. */
  #claimIds(ids: BatchIds, batch: SequencedBatch): BatchResult | undefined {
    const claims = decodeIdClaims(ids.claims);
    const verdict = this.#jobs.ids.check(claims, ids);
    if (verdict.kind === 'taken') {
      // The producer sends the other jobs again, so a late copy must fail even if the ids are free by then.
      this.#producers.endEpoch(batch, this.#timeMs);
      return { ...rejected(ErrorCode.DUPLICATE_RESOURCE), takenIds: verdict.taken };
    }
    if (verdict.kind === 'full') return rejected(ErrorCode.POLICY_VIOLATION);
    this.#jobs.ids.didAppend(claims, this.log.endOffset, ids);
    return undefined;
  }

  #openJobs(state: PartitionState['jobs']): PartitionJobs {
    const progress = new JobProgress(
      () => this.log.startOffset,
      () => this.#shares.groups,
    );
    return new PartitionJobs(progress, Math.floor(1000 * this.#resources.clock.monotonicMs()), state);
  }

  /** Idempotent: an offset at or below the log start succeeds. */
  #applyMoveLogStart(to: number): ErrorCode {
    if (to > this.log.endOffset) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (to > this.log.startOffset) {
      this.log.moveStart(to);
      if (this.#extension === undefined) this.#resources.deletions.writeSoon();
      this.#tier = this.#tier.moveLogStart(to, this.#index);
      this.#transactions.aborted.forgetBelow(to);
      this.#shares.moveLogStart(to, this.timeMs);
      this.#jobs.moveLogStart(to);
    }
    return ErrorCode.NONE;
  }

  #applyTier(command: TierCommand, term: Term): unknown {
    switch (command.kind) {
      case 'tiered': {
        const tier = this.#tier.add(command.extent, this.log, { term, timeMs: this.#timeMs });
        this.#tier = tier ?? this.#tier;
        return tier !== undefined;
      }
      case 'relisted': {
        const tier = this.#tier.relist(command, this.log, { term, index: this.#index });
        this.#tier = tier ?? this.#tier;
        return tier !== undefined;
      }
      case 'released': {
        const { releasedOffset } = this.#tier;
        this.#tier = this.#tier.release(command.to);
        if (this.#tier.releasedOffset > releasedOffset) this.log.release(this.#tier.releasedOffset);
        return undefined;
      }
      case 'swept':
        this.#tier = this.#tier.forget(command.throughIndex);
        return undefined;
      case 'removed':
        this.#tier = this.#tier.forgetThese(new Set(command.nonces));
        return undefined;
      case 'untiered':
        this.#tier = this.#tier.clear(this.log, this.#index) ?? this.#tier;
        return undefined;
    }
  }

  /** Idempotent: a repeated decision changes nothing. */
  #applyEnds(
    { ends, stampMs, rules }: Extract<TransactionCommand, { kind: 'endTransactions' }>,
    term: Term,
  ): ErrorCode {
    let errorCode: ErrorCode = ErrorCode.NONE;
    for (const end of ends) {
      const at = { index: this.#index, offset: this.log.endOffset, timeMs: this.#timeMs };
      const { effect, wasOpen, block } = this.#transactions.end(end, at, rules);
      if (block !== undefined) this.#resources.budgets.filled('abortsPerBlock');
      if (effect === 'impossible') errorCode = ErrorCode.INVALID_TXN_STATE;
      else if (effect !== 'repeated' && !end.isCommitted) {
        this.#producers.noteAbort(end.producerId, this.#resources.clock.monotonicMs());
      }
      if (effect === 'marked') {
        const batch = controlBatch(end, stampMs, block);
        this.log.append(batch, 0, batch.length, term, this.#timeMs);
      }
      if (!wasOpen || this.#extension?.endTransaction === undefined) continue;
      const { producerId, isCommitted } = end;
      const context = this.#extensionContext(term);
      this.#applyEffects(this.#extension.endTransaction(producerId, isCommitted, context), term);
    }
    return errorCode;
  }

  #applyTransactionalExtension(
    { transaction, body }: Extract<TransactionCommand, { kind: 'transactionalExtension' }>,
    term: Term,
  ): TransactionalResult {
    assert(this.#extension !== undefined, 'An extension command reached a partition that has no extension');
    const errorCode = this.#producers.checkTransaction(transaction);
    if (errorCode !== undefined) return { errorCode, result: undefined };
    const effects = this.#extension.apply(body, { ...this.#extensionContext(term), transaction });
    if (effects.isRefused !== true) {
      this.#producers.noteTransaction(
        transaction,
        { offset: this.log.endOffset, timeMs: this.#timeMs },
        { openNumber: transaction.number },
      );
    }
    return { errorCode: ErrorCode.NONE, result: this.#applyEffects(effects, term) };
  }

  #extensionContext(term: Term): ExtensionContext {
    return {
      index: this.#index,
      term,
      nextOffset: this.log.endOffset,
      logStartOffset: this.log.startOffset,
      timeMs: this.#timeMs,
    };
  }

  #applyEffects(effects: ExtensionEffects, term: Term): unknown {
    for (const batch of effects.batches ?? []) {
      assert(storedSizeBytes(batch, 0) === batch.length, 'An extension must emit whole batches');
      this.log.append(batch, 0, batch.length, term, this.#timeMs);
    }
    if (effects.moveLogStartTo !== undefined) this.#applyMoveLogStart(effects.moveLogStartTo);
    return effects.result;
  }

  #checkpoint(cut: LogCut): Promise<StateCheckpoint> {
    this.#bytesSinceCheckpoint = 0;
    const state = { ...this.#catchUpState(cut), compacted: this.#compacted, expiredTo: this.expiredTo };
    return this.#checkpoints.write(cut, { index: this.#index, term: this.#term }, state);
  }

  #adopt(state: PartitionState, segments: readonly LogSegment[], index: LogIndex, term: Term): void {
    this.log.reset(state.logStartOffset, state.logEndOffset, new EpochTable(state.epochs), segments);
    this.#resources.deletions.writeSoon();
    this.#producers = decodeProducers(state.producers);
    this.#transactions = PartitionTransactions.decode(state.transactions, this.#producers);
    this.#shares = PartitionShares.decode(state.shares);
    // A backup may lack the oldest records.
    this.#shares.moveLogStart(state.logStartOffset, state.timeMs);
    this.#jobs = this.#openJobs(state.jobs);
    this.#extension?.restoreState(state.extension);
    this.#timeMs = state.timeMs;
    this.#exportedOffset = state.exportedOffset;
    this.#restoredEnd = state.restoredEnd;
    this.#compaction = state.compaction;
    this.#compacted = state.compacted;
    this.#compacting = undefined;
    this.#validTasks = new WeakSet();
    this.#interim = undefined;
    this.#hold = undefined;
    this.log.gapsTo = state.compaction.to;
    this.#tier = state.tier;
    this.log.release(state.tier.releasedOffset);
    this.#index = index;
    this.#term = term;
  }
}

function rejected(errorCode: ErrorCode): BatchResult {
  return { errorCode, baseOffset: -1, logAppendTimeMs: -1, isDuplicate: false };
}

function bytesOf(pieces: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of pieces) bytes += piece.length;
  return bytes;
}
