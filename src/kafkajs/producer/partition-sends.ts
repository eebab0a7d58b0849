/**
 * The bug: when a request fails, kafkajs gives its sequence numbers to whichever send comes next. The broker then drops
 * new records as duplicates, or stores a retry twice. Here each partition has an outbox, which keeps a batch as it is.
 */
import type { RecordMetadata } from 'kafkajs';
import { sizeOf } from '../../client/outgoing-record.ts';
import { type BatchHeader, NOT_STORED, type OutboxBatch, PartitionOutbox } from '../../client/partition-outbox.ts';
import { TOO_LARGE } from '../../client/produce-requests.ts';
import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../../kafka-protocol/record-batch.ts';
import { type BatchOptions, encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { KafkajsError } from '../internals.ts';
import { missingPartition } from './partitioning.ts';
import { type ProducerKit, protocolError } from './producer-kit.ts';
import { nowMs } from './real-time.ts';
import { type Failure, isRetriable, type RetryBudget } from './retry-budget.ts';
import type { FixedRecord, Part, SendCall } from './send-call.ts';
import type { Leader, Topic } from './topic-leaders.ts';

/** Calls share a batch or a request up to this size, which is below Kafka's default limits for both. */
export const SHARED_BYTES_MAX = 1_000_000;
/** Brokers learn of new partitions one after another. */
const NEW_PARTITION_MS = 1000;
const MOVED: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];

export type ProducerKind = 'plain' | 'idempotent' | 'transactional';
export type PartitionResponse = DecodedResponseOf<typeof produceApi>['responses'][number]['partitionResponses'][number];

export interface Batch extends OutboxBatch {
  /** All its calls have the options of this one. */
  readonly call: SendCall;
  /** An upper bound before compression. */
  readonly sizeBytes: number;
  readonly bytes: Promise<Uint8Array>;
}

export interface Attempt {
  readonly sends: PartitionSends;
  readonly batch: Batch;
  readonly leader: Leader;
  readonly startMs: number;
  isSent: boolean;
}

export class PartitionSends {
  readonly topic: Topic;
  readonly partition: number;
  readonly outbox: PartitionOutbox<Part, Batch>;
  /** The attempt whose outcome counts. */
  attempt: Attempt | undefined;
  readonly #kit: ProducerKit;
  readonly #kind: ProducerKind;
  /** Has the parts that have met a failure since the partition last stored a batch. */
  #budgets: WeakMap<Part, RetryBudget> | undefined;
  #backoff: { readonly leader: string; readonly untilMs: number } | undefined;
  #missingSinceMs: number | undefined;
  /** Reading the topic's limit would need a permission, so it is learned from rejections. */
  #bytesMax = SHARED_BYTES_MAX;

  constructor(kit: ProducerKit, kind: ProducerKind, topic: Topic, partition: number) {
    this.#kit = kit;
    this.#kind = kind;
    this.topic = topic;
    this.partition = partition;
    this.outbox = new PartitionOutbox({
      ownsEpoch: kind === 'idempotent',
      pack: (parts, header) => this.#pack(parts, header),
      isAbandoned: ({ call }) => call.hasFailed,
      fail: ({ call }, _outcome, error) => error && call.fail(error),
    });
  }

  /** Undefined while there is none to send to. A backoff does not apply to a new leader. */
  get leader(): Leader | undefined {
    const leader = this.topic.leaders.get(this.partition);
    return this.#backoff && this.#backoff.leader === leader?.name && nowMs() < this.#backoff.untilMs
      ? undefined
      : leader;
  }

  /** An earlier attempt no longer counts. */
  begin(leader: Leader): Attempt {
    this.attempt = { sends: this, batch: this.outbox.batch(), leader, startMs: nowMs(), isSent: false };
    return this.attempt;
  }

  sent(attempt: Attempt): void {
    attempt.isSent = true;
    if (this.#kind !== 'plain') attempt.batch.doubts++;
  }

  responded(attempt: Attempt, response: PartitionResponse): void {
    if (response.errorCode !== ErrorCode.NONE)
      return this.failed(attempt, protocolError(this.#kit, response.errorCode), response.errorCode);
    if (attempt !== this.attempt) return;
    this.attempt = undefined;
    this.#budgets = undefined;
    this.#backoff = undefined;
    let offset = response.baseOffset;
    for (const part of this.outbox.stored(nowMs())) {
      part.call.stored(part, this.#offsetsOf(response, offset));
      offset += part.records.length;
    }
  }

  failed(attempt: Attempt, error: KafkajsError, code: number = ErrorCode.NETWORK_EXCEPTION): void {
    const { batch, leader, isSent } = attempt;
    if (this.#kind !== 'plain' && NOT_STORED.includes(code)) batch.doubts--;
    if (attempt !== this.attempt) return;
    this.attempt = undefined;
    if (TOO_LARGE.includes(code)) this.#bytesMax = Math.min(this.#bytesMax, batch.sizeBytes / 2);
    if (this.outbox.recover(code, error)) return;
    if (this.topic.leaders.get(this.partition)?.name === leader.name) this.topic.leaders.delete(this.partition);
    const isFailover = isRetriable(error) && (!isSent || MOVED.includes(code));
    // A broker closes the connection of a request that is far too large.
    const isOwnFault = !isRetriable(error) || (!isFailover && batch.sizeBytes > SHARED_BYTES_MAX);
    const untilMs = this.#spendRetries({ error, isFailover }, isOwnFault ? batch.entryCount : undefined);
    this.#backoff = isFailover || untilMs === undefined ? undefined : { leader: leader.name, untilMs };
    const details = { topic: this.topic.name, partition: this.partition, broker: leader.name };
    this.#kit.logger[isFailover ? 'debug' : 'error'](`Failed to send messages: ${error.message}`, details);
  }

  lookedUp(failure: Failure | undefined): void {
    const isMissing = this.partition >= this.topic.partitions.length;
    this.#missingSinceMs = isMissing ? (this.#missingSinceMs ?? nowMs()) : undefined;
    if (this.attempt !== undefined || this.topic.leaders.has(this.partition)) return;
    if (failure !== undefined || this.#missingSinceMs === undefined) {
      this.#spendRetries(
        failure ?? { error: protocolError(this.#kit, ErrorCode.LEADER_NOT_AVAILABLE), isFailover: true },
      );
    } else if (nowMs() - this.#missingSinceMs >= NEW_PARTITION_MS) {
      this.#missingSinceMs = undefined;
      this.outbox.failAll(missingPartition(this.#kit, this.topic, this.partition));
    }
  }

  /** Each call has its own retries. Returns when the first backoff ends, unless all these calls have given up. */
  #spendRetries(failure: Failure, partCount?: number): number | undefined {
    this.#budgets ??= new WeakMap();
    let dueMs: number | undefined;
    for (const part of this.outbox.entries(partCount)) {
      if (part.call.hasFailed) continue;
      const budget = entryOf(this.#budgets, part, this.#kit.newBudget);
      const error = budget.spend(failure);
      if (error !== undefined) part.call.fail(error);
      else dueMs = Math.min(dueMs ?? budget.dueMs, budget.dueMs);
    }
    this.outbox.dropIfAbandoned();
    return dueMs;
  }

  #pack(parts: Iterable<Part>, header: BatchHeader): Batch {
    const records: FixedRecord[] = [];
    let call: SendCall | undefined;
    let [entryCount, sizeBytes] = [0, RECORD_BATCH_HEADER_BYTES];
    for (const part of parts) {
      call ??= part.call;
      const grownBytes = part.records.reduce((sum, record) => sum + sizeOf(record), sizeBytes);
      const isAlike = call.canShareRequestWith(part.call) && call.compression === part.call.compression;
      if (entryCount > 0 && (!isAlike || grownBytes > this.#bytesMax)) break;
      for (const record of part.records) records.push(record);
      sizeBytes = grownBytes;
      entryCount++;
    }
    const options = this.#kind === 'plain' ? {} : { ...header, isTransactional: this.#kind === 'transactional' };
    const bytes = this.#encode(records, options, call!);
    return { call: call!, bytes, sizeBytes, entryCount, recordCount: records.length, doubts: 0 };
  }

  async #encode(records: readonly FixedRecord[], options: BatchOptions, call: SendCall): Promise<Uint8Array> {
    const plain = encodeRecordBatch(records, options);
    if (call.codec === null) return plain;
    const compressed = await call.codec.compress(
      this.#kit.links.encoderOf(plain.subarray(RECORD_BATCH_HEADER_BYTES) as Buffer),
    );
    return encodeRecordBatch(records, {
      ...options,
      compression: { codec: call.compression, compress: () => compressed },
    });
  }

  #offsetsOf({ logAppendTimeMs, logStartOffset }: PartitionResponse, baseOffset: number): RecordMetadata {
    return {
      topicName: this.topic.name,
      partition: this.partition,
      errorCode: ErrorCode.NONE,
      baseOffset: String(baseOffset),
      logAppendTime: String(logAppendTimeMs),
      logStartOffset: String(logStartOffset),
    };
  }
}
