/**
 * Implements {@link PartitionLog} on a Raft group. Everything that depends on the clock or on settings is decided before
 * proposing, so that apply stays deterministic.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { MARKED } from '../../kafka-protocol/job-kinds.ts';
import type { ProposalOutcome, RaftGroup } from '../../raft/raft-group.ts';
import { type GroupId, type Offset, offset, type Term } from '../../std/brands.ts';
import { LEVEL } from '../../std/feature-level.ts';
import type { PageOwner } from '../../std/page-owner.ts';
import type { TopicSettings } from '../config/topic-settings.ts';
import type { Holder } from '../limits/holders.ts';
import { BatchAdmission } from './batch-admission.ts';
import { PartitionCompaction } from './compaction/partition-compaction.ts';
import type { ConfirmSettings } from './confirm-settings.ts';
import type { IdBudget } from './jobs/admit-ids.ts';
import { encodeJobCommand, type JobChange } from './jobs/job-command.ts';
import type { PartitionJobs } from './jobs/partition-jobs.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import { storedRecordCount } from './log/stored-batch.ts';
import { encodeExported, encodeExtensionHeader, encodeMoveLogStart } from './partition-command.ts';
import type {
  Isolation,
  PartitionLog,
  ProduceOptions,
  ProduceResult,
  ProducerDescription,
  ReadResult,
} from './partition-log.ts';
import { PartitionReader } from './partition-reader.ts';
import { PartitionRetention } from './partition-retention.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import type { ProduceMetrics } from './produce-queue.ts';
import { type MeteredBudget, ProducerLimits } from './producers/producer-limits.ts';
import type { Recompressor } from './recompression/recompressor.ts';
import type { RestoredRecords } from './restored-records.ts';
import type { RetentionHold } from './retention-hold.ts';
import { RetentionPause } from './retention-pause.ts';
import type { JobKeeper } from './shares/job-retention.ts';
import { encodeLetterCommand, type LetterChange } from './shares/letter-command.ts';
import { encodeShareCommand, type ShareChange } from './shares/share-command.ts';
import type { ShareState } from './shares/share-state.ts';
import type { ColdWaiter } from './tier/cold-reader.ts';
import { PartitionTier } from './tier/partition-tier.ts';
import type { StoredPart } from './tier/stored-parts.ts';
import type { ConfirmExtents } from './tier/tierable-partition.ts';
import type { TieredLog } from './tier/tiered-log.ts';
import type { TimestampAndOffset } from './timestamp-lookup.ts';
import type { AskTransaction, TransactionEnd, TransactionIdentity, VetoCommit } from './transaction.ts';
import { LedTransactions } from './transactions/led-transactions.ts';
import type { FoundTransaction, TransactionRequest } from './transactions/transaction-gate.ts';

export interface PartitionMetrics extends ProduceMetrics {
  bytesOut: number;
  reads: number;
}

/** After a restore, how long consumers get to discover that their position is beyond the log end. */
const CONSUMERS_RETURN_MS = 10 * 60_000;

/** None is optional, because a forgotten safeguard would compile and then delete records. */
export interface PartitionOptions {
  readonly group: RaftGroup;
  readonly stateMachine: PartitionStateMachine;
  readonly resources: PartitionResources;
  readonly topic: string;
  /** Base64url. */
  readonly topicId: string;
  readonly partition: number;
  readonly settings: () => TopicSettings;
  /** producer.id.expiration.ms */
  readonly producerIdExpirationMs: number;
  readonly producerBudget: MeteredBudget;
  /** The committed feature level. */
  readonly featureLevel: () => number;
  /** Without it, retention does not wait for the Iceberg export. */
  readonly hold: RetentionHold | undefined;
  /** Without it, retention keeps no expired jobs of workers and no dead letters. */
  readonly jobKeeper: JobKeeper | undefined;
  /** What retention.future.timestamps=auto means for this topic. */
  readonly expiresFutureTimestamps: boolean;
  readonly records: TieredLog;
  readonly confirmSettings: ConfirmSettings;
  readonly isRetentionPaused: () => boolean;
  /** Without it, local copies of tiered records are never deleted. */
  readonly confirmTiered: ConfirmExtents | undefined;
  readonly isSpaceShort: () => boolean;
  /** Set if the partition was restored from a backup. */
  readonly restored: RestoredRecords | undefined;
  /** Without it, transactional batches are rejected. */
  readonly askTransaction: AskTransaction | undefined;
  readonly vetoCommit: VetoCommit | undefined;
  /** Without it, batches with job ids are rejected. */
  readonly idBudget: IdBudget<Partition> | undefined;
  /** compression.validation.enable */
  readonly validatesCompressed: boolean;
  readonly recompressor: Recompressor;
  readonly onLeadershipChanged: (() => void) | undefined;
}

export class Partition implements PartitionLog {
  readonly group: RaftGroup;
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly metrics: PartitionMetrics = {
    recordsIn: 0,
    bytesIn: 0,
    batchesIn: 0,
    batchesDuplicate: 0,
    batchesRejected: 0,
    batchesUnknown: 0,
    bytesOut: 0,
    reads: 0,
  };
  readonly retention: PartitionRetention;
  readonly retentionPause: RetentionPause;
  readonly tier: PartitionTier;
  readonly compaction: PartitionCompaction;
  readonly #records: TieredLog;
  readonly #reader: PartitionReader;
  readonly #producerLimits: ProducerLimits;
  readonly #stateMachine: PartitionStateMachine;
  readonly #resources: PartitionResources;
  readonly #settings: () => TopicSettings;
  readonly #featureLevel: () => number;
  readonly #restored: RestoredRecords | undefined;
  readonly #transactions: LedTransactions;
  readonly #admission: BatchAdmission;
  readonly #idBudget: PartitionOptions['idBudget'];
  readonly #listeners = new Set<() => void>();
  #ledTerm: Term | undefined;
  #ledSinceMs = 0;
  #isNotifying = false;
  #isDestroyed = false;
  /** The time of the last command proposed here. */
  #commandTimeMs = -1;

  constructor(options: PartitionOptions) {
    this.group = options.group;
    this.topic = options.topic;
    this.topicId = options.topicId;
    this.partition = options.partition;
    this.#stateMachine = options.stateMachine;
    this.#resources = options.resources;
    this.#settings = options.settings;
    this.#featureLevel = options.featureLevel;
    this.#restored = options.restored;
    this.#idBudget = options.idBudget;
    const { clock, timers } = options.resources;
    this.#records = options.records;
    this.#reader = new PartitionReader({
      stateMachine: options.stateMachine,
      records: this.#records,
      resources: options.resources,
      metrics: this.metrics,
      isDestroyed: () => this.#isDestroyed,
      // Only a leader that has applied everything committed knows that there is no such offset.
      isEndKnown: () => this.isReady && !this.#isInRestoreGracePeriod(),
    });
    const { confirmSettings, isRetentionPaused } = options;
    this.retentionPause = new RetentionPause(confirmSettings, isRetentionPaused);
    const { confirmDeletion } = this.retentionPause;
    this.retention = new PartitionRetention({
      expiresFutureTimestamps: options.expiresFutureTimestamps,
      log: this,
      confirmSettings: confirmDeletion,
      stateMachine: options.stateMachine,
      settings: options.settings,
      onFailure: options.resources.onFailure,
      hold: options.hold,
      jobKeeper: options.jobKeeper,
      delays: () => this.delays,
      restored: options.restored,
    });
    this.#producerLimits = new ProducerLimits({
      budget: options.producerBudget,
      group: options.group,
      stateMachine: options.stateMachine,
      clock,
      expirationMs: options.producerIdExpirationMs,
      nextTimeMs: () => this.#nextTimeMs(),
      ledMs: () => {
        this.#noteLeadership();
        return clock.monotonicMs() - this.#ledSinceMs;
      },
    });
    this.tier = new PartitionTier({
      log: this,
      group: options.group,
      replica: options.stateMachine,
      records: this.#records,
      retention: this.retention,
      timers,
      budgets: options.resources.budgets,
      settings: options.settings,
      // With tiering on, only local copies are deleted. With it off, the records in the bucket are.
      confirmSettings: (done) => (options.settings().remoteStorage.isEnabled ? confirmSettings : confirmDeletion)(done),
      confirm: options.confirmTiered,
      isSpaceShort: options.isSpaceShort,
      nextTimeMs: () => this.#nextTimeMs() ?? -1,
    });
    this.compaction = new PartitionCompaction({
      group: options.group,
      replica: options.stateMachine,
      clock,
      budgets: options.resources.budgets,
      settings: options.settings,
      confirmSettings: confirmDeletion,
      isReady: () => this.isReady,
      exportedOffset: () => this.exportedOffset,
      nextTimeMs: () => this.#nextTimeMs() ?? -1,
    });
    this.#transactions = new LedTransactions({
      group: options.group,
      producers: () => this.#stateMachine.producers,
      ask: options.askTransaction,
      vetoCommit: options.vetoCommit,
      abortsPerBlock: options.resources.budgets.abortsPerBlock,
      topicId: options.topicId,
      partition: options.partition,
      clock,
      timers,
      nextTimeMs: () => this.#nextTimeMs(),
    });
    this.#admission = new BatchAdmission({
      log: this,
      group: options.group,
      stateMachine: options.stateMachine,
      resources: options.resources,
      recompressor: options.recompressor,
      producerLimits: this.#producerLimits,
      transactions: this.#transactions,
      metrics: this.metrics,
      settings: options.settings,
      validatesCompressed: options.validatesCompressed,
      nextTimeMs: () => this.#nextTimeMs(),
      noteLeadership: () => this.#noteLeadership(),
      idTermsFor: (count) => this.#idBudget?.termsFor(this, count) ?? 'This broker takes no job ids',
      notesKinds: (kinds) => ((kinds & MARKED) !== 0 || this.isQueue) && this.#featureLevel() >= LEVEL.jobKinds,
    });
    this.#stateMachine.onApplied = () => this.notify();
    this.#stateMachine.log.keepsTail = this.isLeader;
    this.#stateMachine.onLeadershipChanged = () => {
      this.#stateMachine.log.keepsTail = this.isLeader;
      this.#stateMachine.isReadOnFollowers = false;
      this.#noteLeadership();
      this.#admission.leadershipChanged();
      this.tier.makeRoom();
      this.notify();
      options.onLeadershipChanged?.();
    };
    this.#noteLeadership();
    this.#stateMachine.onDestroyed = () => {
      this.#isDestroyed = true;
      this.retention.release();
      this.#admission.refuseWaiting(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The partition was deleted');
      this.notify();
    };
  }

  get groupId(): GroupId {
    return this.group.groupId;
  }

  get logStartOffset(): Offset {
    return offset(this.#stateMachine.log.startOffset);
  }

  get parts(): readonly StoredPart[] {
    return this.#records.parts();
  }

  get localStartOffset(): Offset {
    return offset(this.#stateMachine.log.localStartOffset);
  }

  get tieredEndOffset(): Offset | undefined {
    const { endOffset } = this.#stateMachine.tier;
    return endOffset === undefined ? undefined : offset(endOffset);
  }

  get highWatermark(): Offset {
    return offset(this.#stateMachine.log.endOffset);
  }

  get lastStableOffset(): Offset {
    return offset(this.#stateMachine.lastStableOffset);
  }

  get leaderEpoch(): Term {
    return this.group.currentTerm;
  }

  get isLeader(): boolean {
    return !this.#isDestroyed && this.group.role === 'leader';
  }

  get isReady(): boolean {
    return !this.#isDestroyed && this.group.isReady;
  }

  get sizeBytes(): number {
    return this.#stateMachine.log.sizeBytes;
  }

  get incomingBytes(): number {
    return this.#stateMachine.log.incomingBytes + this.#stateMachine.incoming.sizeBytes;
  }

  get incomingCopy(): PartitionLog['incomingCopy'] {
    return this.#stateMachine.incoming.progress;
  }

  get inSyncMin(): number {
    return this.#admission.inSyncMin;
  }

  get hasRetention(): boolean {
    return this.#settings().cleanupPolicy !== 'compact';
  }

  /** Undefined if the topic says nothing about delays, and cannot have them. */
  get delays(): TopicSettings['delays'] {
    const { delays } = this.#settings();
    return delays?.mode === 'auto' && this.#featureLevel() < LEVEL.keptJobs ? undefined : delays;
  }

  /** Whether it has share groups, or configs that say that it will. */
  get isQueue(): boolean {
    const { delays, unfinishedRetentionMs = 0 } = this.#settings();
    return delays?.mode === 'true' || unfinishedRetentionMs > 0 || this.shares.size > 0;
  }

  get unfitCopyBytes(): number | undefined {
    return this.#stateMachine.incoming.unfitBytes;
  }

  get producerCount(): number {
    return this.#stateMachine.producers.count;
  }

  /** Bytes of queued and in-flight Produce requests. */
  get pendingBytes(): number {
    return this.#admission.pendingBytes;
  }

  produce(records: Uint8Array, options: ProduceOptions, done: (result: ProduceResult) => void): void {
    if (options.jobIds === undefined) return this.#admission.produce(records, options, done);
    this.#admission.produce(records, options, (result) => {
      if (result.errorCode === ErrorCode.POLICY_VIOLATION) this.#idBudget?.didReject(this);
      if (result.errorCode !== ErrorCode.NONE) return done(result);
      const stored = { from: result.baseOffset, to: result.baseOffset + storedRecordCount(records, 0) };
      done({ ...result, successors: this.jobs.progress.successorsIn(stored) });
    });
  }

  /** The client that creates the most producers. */
  heaviestClient(): Holder | undefined {
    return this.#producerLimits.heaviestClient();
  }

  /** See {@link ProducerLimits.shrinkTo}. */
  shrinkProducersTo(count: number, isFull: boolean): void {
    this.#producerLimits.shrinkTo(count, isFull);
  }

  /** Looks up a producer's open transaction. Calls back within seconds, in call order per producer. */
  findTransaction(request: TransactionRequest, done: (found: FoundTransaction) => void): void {
    if (this.isLeader) return this.#transactions.find(request, done);
    done({ kind: 'refused', errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, message: 'This broker is not the leader' });
  }

  /** Whether this broker leads, and has applied the end of a transaction. */
  hasEnded({ producerId, number }: TransactionIdentity): boolean {
    return this.isReady && number <= this.#stateMachine.producers.transactionsOf(producerId).endedNumber;
  }

  /** See {@link LedTransactions.end}. */
  endTransactions(ends: readonly TransactionEnd[], done: (errorCode: ErrorCode) => void): void {
    this.#transactions.end(ends, done);
    // An end is never rejected, and adds producer state even if the producer wrote nothing here.
    this.#producerLimits.makeRoom();
  }

  /** See {@link LedTransactions.proposeExtension}. */
  proposeTransactionalExtension(
    transaction: TransactionIdentity,
    pieces: readonly Uint8Array[],
    done: (outcome: ProposalOutcome) => void,
  ): void {
    this.#transactions.proposeExtension(transaction, pieces, done);
  }

  read(
    fetchOffset: number,
    maxBytes: number,
    atLeastOne: boolean,
    isolation: Isolation = 'uncommitted',
    owner?: PageOwner,
  ): ReadResult | Promise<ReadResult> {
    return this.#reader.read(fetchOffset, maxBytes, atLeastOne, isolation, owner);
  }

  prepareRead(fetchOffset: number, waiter?: ColdWaiter): boolean {
    return this.#records.prepare(fetchOffset, waiter);
  }

  isInFile(fetchOffset: number): boolean {
    return this.#stateMachine.log.isInFile(fetchOffset);
  }

  bytesAvailable(fetchOffset: number, maxBytes: number, isolation: Isolation = 'uncommitted'): number {
    return this.#reader.bytesAvailable(fetchOffset, maxBytes, isolation);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  noteFollowerRead(): void {
    this.#stateMachine.isReadOnFollowers = true;
    this.#stateMachine.log.keepsTail = true;
  }

  findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    return this.#reader.findByTimestamp(timestampMs);
  }

  findMaxTimestamp(): Promise<TimestampAndOffset | undefined> {
    return this.#reader.findMaxTimestamp();
  }

  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number } {
    const { log } = this.#stateMachine;
    const current = this.group.currentTerm;
    if (epoch > current || epoch < 0) return { leaderEpoch: -1, endOffset: -1 };
    // The epoch table lacks the current epoch until its first record.
    if (epoch === current && this.isReady) return { leaderEpoch: epoch, endOffset: log.endOffset };
    return log.epochs.endOffset(epoch, log.endOffset);
  }

  moveLogStart(to: Offset, done: (errorCode: ErrorCode) => void): void {
    if (!this.isReady) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (to < 0 || to > this.highWatermark) return done(ErrorCode.OFFSET_OUT_OF_RANGE);
    const { cleanupPolicy, mirrorOf } = this.#settings();
    if (cleanupPolicy === 'compact' && mirrorOf === undefined) return done(ErrorCode.POLICY_VIOLATION);
    const allowed = mirrorOf === undefined ? to : Math.min(to, this.#firstNeededOffset());
    this.group.propose([encodeMoveLogStart(this.#nextTimeMs() ?? -1, allowed)], (outcome) => {
      if (outcome.kind !== 'applied') return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
      const { deletions, onFailure } = this.#resources;
      const respond = (): void => done(outcome.result as ErrorCode);
      deletions.write().then(respond).catch(onFailure);
    });
  }

  firstAbortedOffsetAt(at: number): Promise<number> {
    return this.#reader.firstAbortedOffsetAt(at);
  }

  describeProducers(): readonly ProducerDescription[] {
    const { producers, transactions } = this.#stateMachine;
    return Array.from(producers.all(), (producer) => {
      const { openNumber, coordinatorTerm } = producers.transactionsOf(producer.producerId);
      const openOffset = transactions.openOffsetOf(producer.producerId) ?? -1;
      return { ...producer, openOffset, openNumber, coordinatorTerm };
    });
  }

  openTransactions(): TransactionIdentity[] {
    const { producers } = this.#stateMachine;
    return Array.from(producers.all(), ({ producerId, producerEpoch }) => ({
      producerId,
      producerEpoch,
      number: producers.transactionsOf(producerId).openNumber,
    })).filter(({ number }) => number !== 0);
  }

  get restoredEnd(): PartitionLog['restoredEnd'] {
    return this.#stateMachine.restoredEnd;
  }

  get exportedOffset(): number | undefined {
    return this.#stateMachine.exportedOffset;
  }

  noteExported(next: number): void {
    if (!this.isReady || next === this.exportedOffset) return;
    this.group.propose([encodeExported(this.#nextTimeMs() ?? -1, next)], () => undefined);
  }

  /** The pieces must not be modified afterwards. An applied outcome carries the extension's result. */
  proposeExtension(pieces: readonly Uint8Array[], done: (outcome: ProposalOutcome) => void): void {
    this.group.propose([encodeExtensionHeader(this.#nextTimeMs() ?? -1), ...pieces], done);
  }

  /** By the id of the share group. */
  get shares(): ReadonlyMap<string, ShareState> {
    return this.#stateMachine.shares.groups;
  }

  /** An applied outcome carries an error code. */
  proposeShare(change: ShareChange, done: (outcome: ProposalOutcome) => void): void {
    this.group.propose([encodeShareCommand(change)], done);
  }

  /** A snapshot transfer replaces it. */
  get jobs(): PartitionJobs {
    return this.#stateMachine.jobs;
  }

  /** Resolves with the result of apply, or with NOT_LEADER_OR_FOLLOWER if the change may be proposed again. */
  proposeJobChange(change: JobChange): Promise<ErrorCode> {
    const hasRecords = 'batch' in change && change.batch.length > 0;
    return this.#proposeChange((timeMs) => encodeJobCommand(change, timeMs), hasRecords);
  }

  /** Resolves like {@link proposeJobChange}. */
  proposeLetterChange(change: LetterChange): Promise<ErrorCode> {
    return this.#proposeChange((timeMs) => encodeLetterCommand(change, timeMs), change.kind === 'copy');
  }

  get settings(): TopicSettings {
    return this.#settings();
  }

  /** A mirror passes on its source's retention, which knows nothing of the export and the share groups here. */
  #firstNeededOffset(): number {
    const exported = this.#settings().isExported ? (this.exportedOffset ?? 0) : Number.POSITIVE_INFINITY;
    return Math.min(exported, ...Array.from(this.shares.values(), ({ startOffset }) => startOffset));
  }

  #proposeChange(encode: (timeMs: number) => Uint8Array, hasRecords: boolean): Promise<ErrorCode> {
    if (hasRecords && this.#settings().mirrorOf !== undefined) return Promise.resolve(ErrorCode.POLICY_VIOLATION);
    const command = encode(hasRecords ? (this.#nextTimeMs() ?? -1) : -1);
    return new Promise((resolve) => {
      const done = (outcome: ProposalOutcome): void =>
        resolve(outcome.kind === 'applied' ? (outcome.result as ErrorCode) : ErrorCode.NOT_LEADER_OR_FOLLOWER);
      this.group.propose([command], done, { isRefusedOnFullDisk: hasRecords });
    });
  }

  /** The leader's housekeeping; call every few minutes. If `nowMs` is undefined, nothing expires by age. */
  maintain(nowMs: number | undefined): void {
    this.retention.maintain(nowMs);
    if (!this.isReady) return;
    this.#expireAgain();
    this.tier.maintain(nowMs);
    this.#producerLimits.maintain(nowMs);
  }

  /** A recovery has given up the entry that freed these records, but their files are gone. */
  #expireAgain(): void {
    const { expiredTo: to, tier } = this.#stateMachine;
    if (to === undefined) return;
    if (to > (tier.endOffset ?? 0)) this.moveLogStart(offset(to), () => undefined);
    else this.tier.releaseAgain(to);
  }

  /** Some clients reset on OFFSET_OUT_OF_RANGE. NOT_LEADER_OR_FOLLOWER makes them refetch their committed offset. */
  #isInRestoreGracePeriod(): boolean {
    const ledMs = this.#resources.clock.monotonicMs() - this.#ledSinceMs;
    return this.#restored !== undefined && ledMs < CONSUMERS_RETURN_MS;
  }

  /** A leader whose log holds only its own no-op is the partition's first leader. */
  #noteLeadership(): void {
    const { role, currentTerm, lastIndex } = this.group;
    if (role !== 'leader' || currentTerm === this.#ledTerm) return;
    this.#ledTerm = currentTerm;
    this.#ledSinceMs = this.#resources.clock.monotonicMs();
    this.#admission.leadershipBegan(lastIndex <= (this.#restored?.index ?? 0) + 1);
  }

  /** The time for the next command. Never decreases, even across leaders. Undefined while the time is uncertain. */
  #nextTimeMs(): number | undefined {
    const stampMs = this.#resources.stampMs();
    if (stampMs === undefined) return undefined;
    this.#commandTimeMs = Math.max(this.#commandTimeMs, this.#stateMachine.timeMs, stampMs);
    return this.#commandTimeMs;
  }

  /** Calls the listeners of {@link onChange} soon. */
  notify(): void {
    if (this.#isNotifying || this.#listeners.size === 0) return;
    this.#isNotifying = true;
    this.#resources.timers.soon(() => {
      this.#isNotifying = false;
      for (const listener of [...this.#listeners]) listener();
    });
  }
}
