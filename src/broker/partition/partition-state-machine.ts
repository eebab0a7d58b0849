/**
 * One replica of one partition as a replicated state machine: the log, the producers' sequences, the leader epochs, and the state of an extension if the partition has one.
 *
 * Apply is a pure function of (state, entry): offsets, verdicts and epochs are the same on every replica; files and memory are local and are not part of it. A rejected batch takes no
 * offset. Everything up to the applied index is visible at once: nothing uncommitted ever gets here.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type {
  AppliedEntry,
  CatchUpSource,
  CatchUpStream,
  StateCheckpoint,
  StateMachine,
} from '../../raft/state-machine.ts';
import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type Term, term } from '../../std/brands.ts';
import type { BatchContent } from './batch-content.ts';
import type { BatchesInPieces } from './batches-command.ts';
import { type CatchUpState, decodeCatchUpPosition, encodeCatchUpPosition } from './catch-up-codec.ts';
import { receiveCatchUp } from './catch-up-receiver.ts';
import { PartitionCatchUpSource } from './catch-up-source.ts';
import type { CleaningTask } from './compaction/clean-log.ts';
import { type CompactionState, NOT_COMPACTED, withCompaction, withDropped } from './compaction/compaction-state.ts';
import { EpochTable } from './log/epoch-table.ts';
import { replicaDirectory } from './log/log-files.ts';
import { LogSegment } from './log/log-segment.ts';
import { PartitionDamageError } from './log/partition-damage-error.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import { type EarlierRecords, prependRecords } from './log/prepend-records.ts';
import { type LogCut, type LogSettings, SegmentedLog } from './log/segmented-log.ts';
import {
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
import { ProducerStates } from './producer-states.ts';
import { TierState } from './tier/tier-state.ts';
import { controlBatch } from './transactions/control-batch.ts';
import { PartitionTransactions } from './transactions/partition-transactions.ts';
import type { TransactionCommand } from './transactions/transaction-command.ts';

/** What became of one batch of a `batches` command. */
export interface BatchResult {
  readonly errorCode: ErrorCode;
  /** Of a duplicate: where the original is. -1 with an error. */
  readonly baseOffset: number;
  /** -1 unless the batch has log append time. */
  readonly logAppendTimeMs: number;
  readonly isDuplicate: boolean;
}

/** What became of an extension's command that belongs to a transaction. */
export interface TransactionalResult {
  /** Why the extension was not asked: the transaction has ended, or is of an older epoch. */
  readonly errorCode: ErrorCode;
  readonly result: unknown;
}

export interface PartitionStateMachineOptions {
  readonly resources: PartitionResources;
  readonly topic: string;
  readonly partition: number;
  readonly replicaId: number;
  /** The topic's settings as they are now; only what shapes this replica's files is used. */
  readonly settings: () => LogSettings;
  readonly extension?: PartitionExtension;
}

/** A partition at one index, without its records. */
export interface StateCapture {
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** A function where encoding takes long: it gives the state of this index, whenever it is called. */
  readonly state: Uint8Array | (() => Promise<Uint8Array>);
}

export interface CompactionHold {
  /** False: the files may lack records that they had when the hold began. */
  isKept(): boolean;
  release(): void;
}

const NO_BYTES = new Uint8Array(0);

export class PartitionStateMachine implements StateMachine {
  readonly log: SegmentedLog;
  readonly #checkpoints: PartitionCheckpoints;
  readonly #resources: PartitionResources;
  readonly #extension: PartitionExtension | undefined;
  #producers = new ProducerStates();
  #transactions = new PartitionTransactions(this.#producers);
  #index: LogIndex = logIndex(0);
  #term: Term = term(0);
  /** Largest command time applied. */
  #timeMs = -1;
  #exportedOffset: number | undefined;
  #compaction = NOT_COMPACTED;
  /** What this replica has done of it, and what it is doing. */
  #compacted = NOTHING_COMPACTED;
  #compacting: CleaningTask | undefined;
  /** For the records that a restored replica has so far; see {@link compactCopied}. */
  #interim: { readonly task: CleaningTask; isDone: boolean } | undefined;
  /** See {@link holdCompaction}. */
  #hold: { readonly compaction: CompactionState; readonly untilMs: number } | undefined;
  #tier = TierState.NONE;
  #bytesSinceCheckpoint = 0;
  /** A checkpoint was to be restored: who restores nothing after that does so because it failed. */
  #hadCheckpoint = false;
  #isCatchingUp = false;
  #caughtUpIndex = 0;
  /** After the log end, the log start or the extension's state changed. */
  onApplied: () => void = () => undefined;
  onLeadershipChanged: () => void = () => undefined;
  onDestroyed: () => void = () => undefined;

  constructor(options: PartitionStateMachineOptions) {
    const { resources, topic, partition, replicaId, settings, extension } = options;
    this.#resources = resources;
    this.#extension = extension;
    this.log = new SegmentedLog(resources, replicaDirectory(topic, partition, replicaId), settings);
    this.#checkpoints = new PartitionCheckpoints(this.log, replicaId);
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

  /** Up to here all transactions are decided. Never goes back. */
  get lastStableOffset(): number {
    return Math.max(this.log.startOffset, Math.min(this.#transactions.firstOpenOffset, this.log.endOffset));
  }

  get appliedTerm(): Term {
    return this.#term;
  }

  get appliedIndex(): LogIndex {
    return this.#index;
  }

  /** Largest command time applied, -1 if none: what a producer's idleness is measured against. */
  get timeMs(): number {
    return this.#timeMs;
  }

  /** Records below are in the lake; undefined if none ever was. */
  get exportedOffset(): number | undefined {
    return this.#exportedOffset;
  }

  /** How far all replicas shall compact their files. */
  get compaction(): CompactionState {
    return this.#compaction;
  }

  /** The files are as {@link compaction} says. */
  get isCompacted(): boolean {
    return this.#compaction.to === this.#compacted.to && this.#compaction.removeTo === this.#compacted.removeTo;
  }

  /** What is left to do of that here; undefined if nothing is. */
  compactionTask(): CleaningTask | undefined {
    const { to, removeTo, rules } = this.#allowedCompaction();
    // Restored records that come later would be taken for compacted ones.
    const isWhole = this.log.localStartOffset <= this.log.commonStartOffset;
    if (!isWhole) return this.#interim?.isDone === false ? this.#interim.task : undefined;
    if (to === this.#compacted.to && removeTo === this.#compacted.removeTo) return undefined;
    const known = this.#compacting;
    const doneTo = this.#compacted.to;
    if (known?.to !== to || known.removeTo !== removeTo || known.rules !== rules || known.doneTo !== doneTo) {
      this.#compacting = { to, removeTo, rules, doneTo, aborted: this.#transactions.aborted.view() };
    }
    return this.#compacting;
  }

  /** The files are as the task has it, unless the log was replaced meanwhile. */
  didCompact(task: CleaningTask): void {
    if (task === this.#compacting) this.#compacted = { to: task.to, removeTo: task.removeTo };
    else if (task === this.#interim?.task) this.#interim.isDone = true;
  }

  /**
   * Has the records compacted that a restore has copied so far, to make room for the next ones. They are copied newest
   * first, so whatever replaces one of them is here already. False if there is nothing to do or to wait for.
   */
  compactCopied(): boolean {
    const { to, rules } = this.#allowedCompaction();
    const doneTo = this.log.localStartOffset;
    if (doneTo >= to) return false;
    if (this.#interim?.task.doneTo !== doneTo) {
      const task = { to, removeTo: 0, rules, doneTo, aborted: this.#transactions.aborted.view() };
      this.#interim = { task, isDone: false };
    }
    return !this.#interim.isDone;
  }

  /**
   * Keeps later `compact` commands from changing the files, for at most `limitMs`, so that the backup can read the records
   * that belong to the present state. Replaces an earlier hold.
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

  /** Up to where the files are compacted. */
  get compactedTo(): number {
    return this.#compacted.to;
  }

  /** No crash brings back what this replica left out below. */
  get durablyCompactedTo(): number {
    return this.#checkpoints.durable.compacted.to;
  }

  /** What the bucket has of the records. */
  get tier(): TierState {
    return this.#tier;
  }

  /** BatchResult[] of a batches command, the error code of a moveLogStart or endTransactions, whether a tiered one was taken, the extension's result, a TransactionalResult, or undefined. */
  apply(entry: AppliedEntry): unknown {
    assert(entry.index === this.#index + 1, `Entry ${entry.index} is applied after ${this.#index}`);
    this.#index = entry.index;
    this.#term = entry.term;
    const { pieces } = entry;
    const command = (pieces && decodeBatchesInPieces(pieces)) ?? decodePartitionCommand(entry.payload);
    this.#bytesSinceCheckpoint += pieces === undefined ? entry.payload.length : bytesOf(pieces);
    this.#timeMs = Math.max(this.#timeMs, command.timeMs);
    const result = this.#applyCommand(command, entry.term);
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
      // An attempt that failed adopted nothing. Files of an adopted log would be removed under the names that the empty one uses again.
      assert(this.#index === 0 && this.log.segments.length === 0, 'A state that was restored is not restored again');
      this.#checkpoints.didRestore(undefined);
      await this.log.files.restore([], undefined);
      // What is left of the lost state makes room for what the leader sends.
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
    await this.log.files.restore(segments, this.#checkpoints.stateFileName);
    this.#adopt(state, segments, checkpoint.index, checkpoint.term);
    this.#checkpoints.didRestore({
      index: checkpoint.index,
      localStartOffset: this.log.localStartOffset,
      compacted: this.#compacted,
    });
  }

  /** Every record that replicas must have is on this broker's disk for good. A restored partition begins without. */
  get hasAllRecords(): boolean {
    return this.#checkpoints.durable.localStartOffset <= this.log.commonStartOffset;
  }

  /** False while it waits for its first state or receives a newer one: {@link hasAllRecords} says nothing about that. */
  get isFilled(): boolean {
    return !this.#isCatchingUp && this.#checkpoints.durable.index >= Math.max(1, this.#caughtUpIndex);
  }

  /** See {@link prependRecords}. */
  prepend(records: Omit<EarlierRecords, 'createdTimeMs'>): Promise<boolean> {
    return prependRecords(this.#resources, this.log, { ...records, createdTimeMs: this.#timeMs });
  }

  checkpoint(): Promise<StateCheckpoint> {
    return this.log.withCut((cut) => this.#checkpoint(cut));
  }

  checkpointDurable(index: LogIndex): void {
    this.#checkpoints.didBecomeDurable(index);
  }

  /** Very many when files wait for a checkpoint to be let go: after a retention move the driver shall not wait until new entries fill its limit, which may be never. */
  bytesSinceCheckpoint(): number {
    return this.log.files.wantsCheckpoint ? Number.MAX_SAFE_INTEGER : this.#bytesSinceCheckpoint;
  }

  /** A new replica would get values whose tombstones may be gone before it has them. */
  get forbidsReplay(): boolean {
    return this.#compaction.to > 0;
  }

  storedBytes(): number {
    return this.log.sizeBytes;
  }

  catchUpPosition(): Uint8Array {
    return encodeCatchUpPosition({ logEndOffset: this.log.endOffset, lastEpoch: this.log.epochs.lastEpoch });
  }

  openCatchUp(position: Uint8Array): Promise<CatchUpSource | undefined> {
    const from = decodeCatchUpPosition(position);
    return this.log.withCut(async (cut) => {
      const { logEndOffset, lastEpoch } = from;
      if (logEndOffset > cut.endOffset) return undefined;
      const ownEpoch = logEndOffset > cut.startOffset ? this.log.epochs.epochAt(logEndOffset - 1) : -1;
      if (ownEpoch !== -1 && ownEpoch !== lastEpoch) {
        throw new Error(`Offset ${logEndOffset - 1} has epoch ${lastEpoch} at the follower and ${ownEpoch} here`);
      }
      const state = this.#catchUpState(cut);
      const at = { index: this.#index, term: this.#term };
      await this.log.writeOut(cut);
      return new PartitionCatchUpSource(this.#resources, this.log, cut, state, at, logEndOffset);
    });
  }

  /** What a follower gets that has nothing, but for the records. Those of a coordinator are for tools: its state is everything, so it has none here. */
  capture(): StateCapture {
    const cut = this.log.cutNow();
    // Only their sizes are used: they tell a restore how much room the partition needs once it is compacted again.
    const segments = this.#compaction.to === 0 ? [] : cut.segments.map(({ description }) => description);
    const frozen = this.#extension?.freezeState?.();
    const state = { ...this.#catchUpState(cut, frozen && NO_BYTES), segments, tier: TierState.NONE };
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
    return this.log.withCut(async (cut) => {
      await this.log.writeOut(cut);
      this.#isCatchingUp = true;
      const { state, segments } = await receiveCatchUp(this.#resources, this.log, stream).finally(() => {
        this.#isCatchingUp = false;
      });
      this.#caughtUpIndex = stream.index;
      this.#adopt({ ...state, segments: [] }, segments, stream.index, stream.term);
      this.onApplied();
      return this.#checkpoint(this.log.cutNow());
    });
  }

  /** Why the state file of the last checkpoint is not what was written; undefined if it is, or if there is none. */
  stateFlaw(): Promise<string | undefined> {
    return this.#checkpoints.stateFlaw();
  }

  async close(): Promise<void> {
    await this.log.close();
  }

  async destroy(): Promise<void> {
    await this.log.close();
    await this.log.files.destroy();
    this.onDestroyed();
  }

  #catchUpState(
    { startOffset, endOffset, epochs }: LogCut,
    extension = this.#extension?.encodeState() ?? NO_BYTES,
  ): CatchUpState {
    return {
      logStartOffset: startOffset,
      logEndOffset: endOffset,
      timeMs: this.#timeMs,
      epochs,
      producers: encodeProducers(this.#producers),
      transactions: this.#transactions.encode(),
      extension,
      exportedOffset: this.#exportedOffset,
      compaction: this.#compaction,
      compacted: NOTHING_COMPACTED,
      tier: this.#tier,
    };
  }

  #applyCommand(command: PartitionCommand | BatchesInPieces, term: Term): unknown {
    switch (command.kind) {
      case 'batches':
        return this.#applyBatches(command, term);
      case 'batchesInPieces':
        return command.batches.map((batch, i) => {
          assert(storedSizeBytes(batch, 0) === batch.length, 'A piece of a batches command is one whole batch');
          const { isResuming, numbers, contents } = command;
          return this.#applyBatch(batch, 0, batch.length, term, isResuming, numbers?.[i], contents?.[i]);
        });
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
        assert(this.#extension !== undefined, 'An extension command came to a partition that has no extension');
        return this.#applyEffects(this.#extension.apply(command.body, this.#extensionContext(term)), term);
      case 'transactionalExtension':
        return this.#applyTransactionalExtension(command, term);
      case 'endTransactions':
        return this.#applyEnds(command, term);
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

  #applyBatches(command: Extract<PartitionCommand, { kind: 'batches' }>, term: Term): BatchResult[] {
    const { batches, count, isResuming = false, numbers, contents } = command;
    const results: BatchResult[] = [];
    let at = 0;
    for (let i = 0; i < count; i++) {
      const sizeBytes = storedSizeBytes(batches, at);
      assert(at + sizeBytes <= batches.length, 'A batches command ends inside of a batch');
      results.push(this.#applyBatch(batches, at, sizeBytes, term, isResuming, numbers?.[i], contents?.[i]));
      at += sizeBytes;
    }
    assert(at === batches.length, 'A batches command has bytes behind its last batch');
    return results;
  }

  /** Sequence check, offset and producer state are one step: no path has one without the others. `number`: of the transaction that the batch belongs to, 0 for none. */
  #applyBatch(
    bytes: Uint8Array,
    at: number,
    sizeBytes: number,
    term: Term,
    isResuming: boolean,
    number = 0,
    content?: BatchContent,
  ): BatchResult {
    const logAppendTimeMs = storedHasLogAppendTime(bytes, at) ? storedMaxTimestampMs(bytes, at) : -1;
    const producerId = storedProducerId(bytes, at);
    if (producerId === -1) {
      const baseOffset = this.log.append(bytes, at, sizeBytes, term, this.#timeMs);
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
        return { errorCode: verdict.errorCode, baseOffset: -1, logAppendTimeMs: -1, isDuplicate: false };
      case 'duplicate': {
        const { baseOffset, logAppendTimeMs } = verdict.original;
        return { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, isDuplicate: true };
      }
      case 'append': {
        const baseOffset = this.log.append(bytes, at, sizeBytes, term, this.#timeMs);
        this.#producers.didAppend(batch, baseOffset, logAppendTimeMs, this.#timeMs, number);
        if (number > 0) this.#transactions.didAppend(producerId, baseOffset);
        return { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, isDuplicate: false };
      }
    }
  }

  /** Moving to where the start is already, or below, has happened: a repeated command is no error. */
  #applyMoveLogStart(to: number): ErrorCode {
    if (to > this.log.endOffset) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (to > this.log.startOffset) {
      this.log.moveStart(to);
      this.#tier = this.#tier.moveLogStart(to, this.#index);
      this.#transactions.aborted.forgetBelow(to);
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

  /** One transaction after the other: a decision that comes again changes nothing. */
  #applyEnds({ ends, stampMs }: Extract<TransactionCommand, { kind: 'endTransactions' }>, term: Term): ErrorCode {
    let errorCode: ErrorCode = ErrorCode.NONE;
    for (const end of ends) {
      const at = { index: this.#index, offset: this.log.endOffset, timeMs: this.#timeMs };
      const { effect, wasOpen } = this.#transactions.end(end, at);
      if (effect === 'impossible') errorCode = ErrorCode.INVALID_TXN_STATE;
      if (effect === 'marked') {
        const batch = controlBatch(end, stampMs);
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
    assert(this.#extension !== undefined, 'An extension command came to a partition that has no extension');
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
      assert(storedSizeBytes(batch, 0) === batch.length, 'An extension emits one whole batch at a time');
      this.log.append(batch, 0, batch.length, term, this.#timeMs);
    }
    if (effects.moveLogStartTo !== undefined) this.#applyMoveLogStart(effects.moveLogStartTo);
    return effects.result;
  }

  #checkpoint(cut: LogCut): Promise<StateCheckpoint> {
    this.#bytesSinceCheckpoint = 0;
    const state = { ...this.#catchUpState(cut), compacted: this.#compacted };
    return this.#checkpoints.write(cut, { index: this.#index, term: this.#term }, state);
  }

  #adopt(state: PartitionState, segments: readonly LogSegment[], index: LogIndex, term: Term): void {
    this.log.reset(state.logStartOffset, state.logEndOffset, new EpochTable(state.epochs), segments);
    this.#producers = decodeProducers(state.producers);
    this.#transactions = PartitionTransactions.decode(state.transactions, this.#producers);
    this.#extension?.restoreState(state.extension);
    this.#timeMs = state.timeMs;
    this.#exportedOffset = state.exportedOffset;
    this.#compaction = state.compaction;
    this.#compacted = state.compacted;
    this.#compacting = undefined;
    this.#interim = undefined;
    this.#hold = undefined;
    this.log.gapsTo = state.compaction.to;
    this.#tier = state.tier;
    this.log.release(state.tier.releasedOffset);
    this.#index = index;
    this.#term = term;
  }
}

function bytesOf(pieces: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of pieces) bytes += piece.length;
  return bytes;
}
