/**
 * Decides which of the producers' batches a leader proposes. A batch is validated, and then checked against the ISR and
 * the limits on producers. A transactional one waits until its transaction is found. Then it joins the produce queue.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BadRecord, Inspection, InspectionLimits } from '../../kafka-protocol/inspect-batch.ts';
import { KIND } from '../../kafka-protocol/job-kinds.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { RecordBatch, stampedHeader } from '../../kafka-protocol/record-batch.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT } from '../../kafka-protocol/records.ts';
import { runAtMax } from '../../kafka-protocol/run-at-header.ts';
import { majority } from '../../raft/core/quorum.ts';
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { TopicSettings } from '../config/topic-settings.ts';
import { confirmDuplicate, needsConfirmation } from './confirm-duplicate.ts';
import { admitIds } from './jobs/admit-ids.ts';
import type { IdTerms } from './jobs/job-ids.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import { limitsOfCopy, whyNotWritable } from './mirrored-topic.ts';
import type { PartitionLog, ProduceOptions, ProduceResult } from './partition-log.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import { type Admission, type ProduceMetrics, ProduceQueue, type QueuedBatch } from './produce-queue.ts';
import type { BatchContent } from './producers/batch-content.ts';
import { NewProducers } from './producers/new-producers.ts';
import type { ProducerLimits } from './producers/producer-limits.ts';
import type { SequencedBatch } from './producers/producer-states.ts';
import type { Recompressor } from './recompression/recompressor.ts';
import { JOINING_SINCE_VERSION } from './transaction.ts';
import { inOlderCodes, type LedTransactions } from './transactions/led-transactions.ts';
import type { FoundTransaction, TransactionGrant, TransactionRequest } from './transactions/transaction-gate.ts';
import { type ArrivedBatch, ValidationLine } from './validation-line.ts';

interface AdmittingLog extends Pick<PartitionLog, 'topic' | 'isLeader' | 'isReady' | 'logStartOffset' | 'read'> {
  findTransaction(request: TransactionRequest, done: (found: FoundTransaction) => void): void;
}

export interface BatchAdmissionOptions {
  readonly log: AdmittingLog;
  readonly group: RaftGroup;
  readonly stateMachine: Pick<PartitionStateMachine, 'producers'>;
  readonly resources: PartitionResources;
  readonly recompressor: Recompressor;
  readonly producerLimits: ProducerLimits;
  readonly transactions: LedTransactions;
  readonly metrics: ProduceMetrics;
  readonly settings: () => TopicSettings;
  /** compression.validation.enable */
  readonly validatesCompressed: boolean;
  /** The time for the next command. Undefined while the time is uncertain. */
  readonly nextTimeMs: () => number | undefined;
  /** Calls {@link BatchAdmission.leadershipBegan} if this broker leads in a new term. */
  readonly noteLeadership: () => void;
  readonly idTermsFor: (count: number) => IdTerms | string;
  /** Whether the partition notes a batch with these kinds of jobs. */
  readonly notesKinds: (kinds: number) => boolean;
}

export class BatchAdmission {
  readonly #options: BatchAdmissionOptions;
  readonly #log: AdmittingLog;
  readonly #group: RaftGroup;
  readonly #stateMachine: BatchAdmissionOptions['stateMachine'];
  readonly #resources: PartitionResources;
  readonly #transactions: LedTransactions;
  readonly #newProducers: NewProducers;
  readonly #queue: ProduceQueue;
  /** Created for the first batch. */
  #line: ValidationLine | undefined;

  constructor(options: BatchAdmissionOptions) {
    const { log, group, stateMachine, resources } = options;
    this.#options = options;
    this.#log = log;
    this.#group = group;
    this.#stateMachine = stateMachine;
    this.#resources = resources;
    this.#transactions = options.transactions;
    this.#newProducers = new NewProducers(() => stateMachine.producers, resources.clock);
    this.#queue = new ProduceQueue({
      group,
      clock: resources.clock,
      timers: resources.timers,
      nextTimeMs: options.nextTimeMs,
      logStartOffset: () => log.logStartOffset,
      admit: (batch, transaction) => this.#admit(batch, transaction),
      tail: resources.tail,
      metrics: options.metrics,
      catchUps: resources.catchUpPace,
    });
  }

  get pendingBytes(): number {
    return this.#queue.pendingBytes + this.#transactions.waitingBytes + (this.#line?.waitingBytes ?? 0);
  }

  get inSyncMin(): number {
    return Math.max(this.#askedInSync(), this.#majority());
  }

  /** `isFirst` says that the partition has had no leader before. */
  leadershipBegan(isFirst: boolean): void {
    this.#newProducers.leadershipBegan(isFirst);
  }

  leadershipChanged(): void {
    const { isLeader } = this.#log;
    if (!isLeader) {
      this.#transactions.refuseWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is no longer the leader');
    }
    this.#queue.leadershipChanged();
    if (!isLeader) this.#line?.refuseWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is not the leader');
  }

  /** Rejects the batches that have not been proposed yet. */
  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#transactions.refuseWaiting(errorCode, message);
    this.#queue.refuseWaiting(errorCode, message);
    this.#line?.refuseWaiting(errorCode, message);
  }

  produce(records: Uint8Array, options: ProduceOptions, answer: (result: ProduceResult) => void): void {
    const done = typeof options.transactionalId === 'string' ? inOlderCodes(options.apiVersion, answer) : answer;
    if (!this.#log.isLeader)
      return this.#refuse(done, ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is not the leader');
    const settings = this.#options.settings();
    const refusal = whyNotWritable(this.#log.topic, settings, options.mirrorOf);
    if (refusal !== undefined) return this.#refuse(done, ErrorCode.POLICY_VIOLATION, refusal);
    const isCopy = options.mirrorOf !== undefined;
    const limits = isCopy
      ? limitsOfCopy(options.apiVersion, this.#options.validatesCompressed)
      : this.#limitsOf(settings, options.apiVersion);
    const arrived: ArrivedBatch = { records, limits, options, done };
    this.#line ??= this.#createLine();
    this.#line.add(arrived, isCopy ? undefined : settings.compression);
  }

  #limitsOf(settings: TopicSettings, produceVersion: number): InspectionLimits {
    const { timestampBeforeMaxMs, timestampAfterMaxMs, delays } = settings;
    const delayMaxMs = delays?.mode === 'true' ? delays.maxMs : undefined;
    const isTimeLimited = Math.min(timestampBeforeMaxMs, timestampAfterMaxMs) < Number.MAX_SAFE_INTEGER;
    const needsTime = isTimeLimited || delayMaxMs !== undefined;
    const nowMs = needsTime ? (this.#resources.stampMs() ?? this.#resources.clock.wallMs()) : 0;
    return {
      produceVersion,
      batchBytesMax: settings.maxMessageBytes,
      decompressedBytesMax: DECOMPRESSED_BYTES_MAX_DEFAULT,
      logAppendTime: settings.timestampType === 'LogAppendTime',
      timestampMinMs: isTimeLimited ? timestampMin(nowMs, timestampBeforeMaxMs) : undefined,
      timestampMaxMs: isTimeLimited ? timestampMax(nowMs, timestampAfterMaxMs) : undefined,
      validatesCompressed: this.#options.validatesCompressed,
      runAtMaxMs: delayMaxMs === undefined ? undefined : runAtMax(nowMs, delayMaxMs),
      needsKeys: settings.cleanupPolicy !== 'delete',
    };
  }

  /** Called in the order of arrival. The inspection has the batch as it is to be stored. */
  #enqueue({ records, limits, options, done }: ArrivedBatch, inspection: Inspection): void {
    const refuse = (errorCode: ErrorCode, errorMessage: string, badRecords?: readonly BadRecord[]): void =>
      this.#refuse(done, errorCode, errorMessage, badRecords);
    if (inspection.kind === 'refused') {
      // Track the rejected batch, so that a later one is not mistaken for the producer's first.
      const refused = sequenceIn(records);
      if (refused !== undefined) this.#noteArrival(refused);
      return refuse(inspection.errorCode, inspection.message, inspection.badRecords);
    }
    const { batch } = inspection;
    const sent = batch.producerId === -1 ? undefined : sequenceOf(batch, options.content);
    const sequence = sent && this.#stateMachine.producers.distinguish(sent);
    if (sequence !== undefined) this.#noteArrival(sequence);
    if (sequence !== sent && sequence?.content?.mayRewind !== true) {
      return refuse(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 'The batch may be a delayed copy of an earlier one');
    }
    const requiredFlushes = this.#requiredFlushes(options.acks);
    if (requiredFlushes === undefined) {
      const message = `Fewer replicas are in sync than min.insync.replicas (${this.#options.settings().minInsyncReplicas}) requires`;
      return refuse(ErrorCode.NOT_ENOUGH_REPLICAS, message);
    }
    if (
      sequence !== undefined &&
      !this.#newProducers.admits(sequence, this.#options.producerLimits.hasRoomFor(batch.producerId, options.client))
    ) {
      return refuse(
        ErrorCode.NOT_ENOUGH_REPLICAS,
        'A broker is near max.producer.states; retry later, and reuse one producer instead of creating many',
      );
    }
    const ids = options.jobIds && admitIds(options.jobIds, batch, this.#options.idTermsFor);
    if (ids !== undefined && 'errorCode' in ids) return refuse(ids.errorCode, ids.message);
    const { maxTimestamp } = inspection;
    // A transaction's records may be aborted, so they must be read.
    const kinds = (inspection.kinds ?? KIND.unknown) | (batch.isTransactional ? KIND.unknown : 0);
    const isLogAppendTime = limits.logAppendTime;
    const queued: QueuedBatch = {
      bytes: (appendTimeMs) =>
        limits.isCopy
          ? batch.bytes
          : resolvedBytes(batch, isLogAppendTime ? appendTimeMs : maxTimestamp, isLogAppendTime),
      sizeBytes: batch.sizeBytes,
      recordCount: batch.recordCount,
      sequence,
      ids,
      keepsOffset: limits.isCopy,
      kinds: this.#options.notesKinds(kinds) ? kinds : undefined,
      // Without acks=all, the response waits for the commit or the loss of leadership.
      timeoutMs: options.acks === -1 ? options.timeoutMs : undefined,
      requiredFlushes,
      confirmDuplicate: needsConfirmation(batch, options)
        ? (result) => confirmDuplicate(this.#log, batch, result)
        : undefined,
      done: sequence === undefined ? done : this.#notingFailure(sequence, options, done),
    };
    if (!batch.isTransactional) return this.#queue.add(queued);
    const { transactionalId, apiVersion, waitingSinceMs = this.#resources.clock.monotonicMs() } = options;
    if (typeof transactionalId !== 'string')
      return refuse(ErrorCode.INVALID_TXN_STATE, 'A transactional batch requires a transactional id');
    const { producerId, producerEpoch, sizeBytes } = batch;
    const isJoining = apiVersion >= JOINING_SINCE_VERSION;
    this.#log.findTransaction({ transactionalId, producerId, producerEpoch, isJoining, sizeBytes }, (found) => {
      if (found.kind === 'refused') return refuse(found.errorCode, found.message);
      // Older clients keep their epoch after an abort, so the batch would become part of their next transaction.
      if (!isJoining && this.#stateMachine.producers.hasAbortedSince(producerId, waitingSinceMs)) {
        return refuse(ErrorCode.REQUEST_TIMED_OUT, 'The producer aborted a transaction while this request was waiting');
      }
      const vetoing = this.#transactions.vetoingConflict(
        producerId,
        { transactionalId, number: found.number },
        queued.done,
      );
      this.#queue.add({ ...queued, transaction: found, done: vetoing });
    });
  }

  #refuse(
    done: ArrivedBatch['done'],
    errorCode: ErrorCode,
    errorMessage: string,
    badRecords?: readonly BadRecord[],
  ): void {
    this.#options.metrics.batchesRejected++;
    const { logStartOffset } = this.#log;
    done({ errorCode, baseOffset: -1, logAppendTimeMs: -1, logStartOffset, errorMessage, badRecords });
  }

  #createLine(): ValidationLine {
    return new ValidationLine({
      recompressor: this.#options.recompressor,
      clock: this.#resources.clock,
      timers: this.#resources.timers,
      ledTerm: () => (this.#log.isLeader ? this.#group.currentTerm : undefined),
      isStored: (batch, { content }) => this.#isStored(batch, content),
      proceed: (batch, inspection) => this.#enqueue(batch, inspection),
    });
  }

  /** Whether the batch is a retry of a stored one. Undefined while an earlier try could still be applied. */
  #isStored(batch: RecordBatch, content: BatchContent | undefined): boolean | undefined {
    if (batch.producerId === -1) return false;
    if (!this.#log.isReady || this.#queue.pendingBytes + this.#transactions.waitingBytes > 0) return undefined;
    const { producers } = this.#stateMachine;
    const { openNumber } = producers.transactionsOf(batch.producerId);
    const verdict = producers.check(producers.distinguish(sequenceOf(batch, content)), false, openNumber);
    if (verdict.kind === 'refused') return verdict.errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER;
    return verdict.kind === 'duplicate';
  }

  #notingFailure(sequence: SequencedBatch, { client }: ProduceOptions, done: QueuedBatch['done']): QueuedBatch['done'] {
    if (this.#stateMachine.producers.has(sequence.producerId)) return done;
    return (result) => {
      if (result.errorCode !== ErrorCode.NONE) this.#newProducers.failed(sequence);
      if (result.errorCode === ErrorCode.INVALID_TIMESTAMP) this.#options.producerLimits.noteDoubtfulBatch(client);
      done(result);
    };
  }

  #noteArrival(sequence: SequencedBatch): void {
    // Requests can arrive before the leadership notification.
    this.#options.noteLeadership();
    this.#newProducers.arrived(sequence);
  }

  #admit(batch: SequencedBatch, transaction: TransactionGrant | undefined): Admission {
    if (transaction?.isValid() === false) {
      const message = 'The producer state expired while the batch was waiting';
      return { kind: 'refused', errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, message };
    }
    switch (this.#newProducers.firstBatchDecision(batch, transaction !== undefined)) {
      case 'proceeds':
        return { kind: 'normal' };
      case 'waits':
        return {
          kind: 'refused',
          errorCode: ErrorCode.NOT_ENOUGH_REPLICAS,
          message: 'The producer is unknown to this partition, and an earlier batch may still be in flight',
        };
      case 'resumes':
        return { kind: 'resuming' };
    }
  }

  /** How many voters must flush, or 0 if a majority suffices. Undefined if the ISR is too small. */
  #requiredFlushes(acks: number): number | undefined {
    if (acks !== -1) return 0;
    const required = this.#askedInSync();
    // A leader is in sync with itself.
    if (required > 1 && this.#log.isReady && this.#group.inSyncBrokers.length < required) return undefined;
    return required > this.#majority() ? required : 0;
  }

  /** min.insync.replicas, capped at the number of voters. */
  #askedInSync(): number {
    return Math.min(this.#options.settings().minInsyncReplicas, this.#group.membership.voters.length);
  }

  #majority(): number {
    const { voters, votersOutgoing } = this.#group.membership;
    return majority(Math.max(voters.length, votersOutgoing.length));
  }
}

/** The batch to propose. It is copied only if its header needs a different timestamp. */
function resolvedBytes(batch: RecordBatch, maxTimestamp: number, logAppendTime: boolean): Uint8Array {
  if (maxTimestamp === batch.maxTimestamp && !logAppendTime) return batch.bytes;
  const header = stampedHeader(batch, { baseOffset: 0, leaderEpoch: batch.leaderEpoch, maxTimestamp, logAppendTime });
  return Buffer.concat([header, batch.records]);
}

function sequenceOf(batch: RecordBatch, content?: BatchContent): SequencedBatch {
  const { producerId, producerEpoch, baseSequence, lastOffsetDelta } = batch;
  return { producerId, producerEpoch, baseSequence, lastOffsetDelta, content };
}

/** Undefined unless `records` starts with an idempotent batch. */
function sequenceIn(records: Uint8Array): SequencedBatch | undefined {
  try {
    const batch = RecordBatch.at(records);
    const isSequenced = batch !== undefined && batch.producerId >= 0 && batch.baseSequence >= 0;
    return isSequenced ? sequenceOf(batch) : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** Undefined means no limit, as with the default of the largest int64. */
function timestampMin(nowMs: number, beforeMaxMs: number): number | undefined {
  return beforeMaxMs >= nowMs ? undefined : nowMs - beforeMaxMs;
}

function timestampMax(nowMs: number, afterMaxMs: number): number | undefined {
  return afterMaxMs >= Number.MAX_SAFE_INTEGER - nowMs ? undefined : nowMs + afterMaxMs;
}
