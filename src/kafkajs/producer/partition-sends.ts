/**
 * The bug: when a request fails, kafkajs gives its sequence numbers to whichever send comes next. The broker then drops
 * new records as duplicates, or stores a retry twice. Here each partition has an outbox, which keeps a batch as it is.
 *
 * Without sequences, several batches can be under way. If one fails, those behind it are repeated too, to keep the order.
 */
import type { RecordMetadata } from 'kafkajs';
import { BAD_BATCH, NOT_STORED, PartitionOutbox } from '../../client/partition-outbox.ts';
import { TOO_LARGE } from '../../client/produce-requests.ts';
import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { entryOf } from '../../std/entry-of.ts';
import { protocolError } from '../exchange.ts';
import type { KafkajsError } from '../internals.ts';
import { type Batch, type Limits, packBatch } from './batch.ts';
import { isWithin, unionOf } from './demands.ts';
import { type Lane, SHARED_BYTES_MAX } from './lane.ts';
import { missingPartition, type Partitioning } from './partitioning.ts';
import type { ProducerKit } from './producer-kit.ts';
import { nowMs } from './real-time.ts';
import { type Failure, isRetriable, type RetryBudget } from './retry-budget.ts';
import { isAbandoned, type Part } from './send-call.ts';
import type { Leader, Topic } from './topic-leaders.ts';

/** Brokers learn of new partitions one after another. */
const NEW_PARTITION_MS = 1000;
/** Records without a key wait this long for a leader before they go to another partition. */
const OFFLINE_MS = 2500;
const IN_FLIGHT_MAX = 128;
const MOVED: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];

export type ProducerKind = 'plain' | 'idempotent' | 'transactional';
export type PartitionResponse = DecodedResponseOf<typeof produceApi>['responses'][number]['partitionResponses'][number];

export interface Attempt {
  readonly sends: PartitionSends;
  readonly batch: Batch;
  readonly leader: Leader;
  readonly startMs: number;
  /** False once its outcome no longer counts. */
  isCurrent: boolean;
  isSent: boolean;
}

export class PartitionSends {
  readonly topic: Topic;
  readonly partition: number;
  readonly outbox: PartitionOutbox<Part, Batch>;
  readonly #kit: ProducerKit;
  readonly #kind: ProducerKind;
  /** The current ones, oldest first. A batch with a sequence stays in the outbox meanwhile, and one without leaves it. */
  readonly #attempts: Attempt[] = [];
  /** Has the parts that have met a failure since the partition last stored a batch. */
  #budgets: WeakMap<Part, RetryBudget> | undefined;
  #backoff: { readonly leader: string; readonly untilMs: number } | undefined;
  #failingSinceMs: number | undefined;
  #missingSinceMs: number | undefined;
  /** The leader that has stored the latest batch, unless one has failed since. */
  #provenLeader: string | undefined;
  /** The id that the topic had then. */
  #storedTopicId: string | undefined;
  #mayMix = true;
  /** Reading the topic's limit would need a permission, so it is learned from rejections. */
  #bytesMax = SHARED_BYTES_MAX;
  #limits!: Limits;

  constructor(kit: ProducerKit, kind: ProducerKind, topic: Topic, partition: number) {
    this.#kit = kit;
    this.#kind = kind;
    this.topic = topic;
    this.partition = partition;
    this.outbox = new PartitionOutbox({
      ownsEpoch: kind === 'idempotent',
      pack: (parts, header) => {
        const options = kind === 'plain' ? {} : { ...header, isTransactional: kind === 'transactional' };
        return packBatch(parts, this.#limits, options, kit.load);
      },
      isAbandoned,
      fail: (part, _outcome, error) => error && part.call.giveUp(part, error),
    });
  }

  get isIdle(): boolean {
    return this.outbox.isEmpty && this.#attempts.length === 0;
  }

  get oldestAttempt(): Attempt | undefined {
    return this.#attempts[0];
  }

  /** A caller with `acks: 0` waits for the write, so it cannot wait for company. */
  get isHurried(): boolean {
    return this.outbox.first?.call.acks === 0;
  }

  /** Undefined while there is none to send to. A backoff does not apply to a new leader. */
  get leader(): Leader | undefined {
    const leader = this.topic.leaders.get(this.partition);
    return this.#backoff && this.#backoff.leader === leader?.name && nowMs() < this.#backoff.untilMs
      ? undefined
      : leader;
  }

  review(atMs: number): void {
    this.outbox.review(atMs, this.#storedTopicId !== this.topic.id);
  }

  /** No batch follows one that the topic may reject for a single part, because its other parts would be overtaken. */
  canFollow(leader: Leader): boolean {
    const last = this.#attempts.at(-1);
    if (last === undefined || this.outbox.isEmpty || !this.#hasRoomAt(leader, this.isHurried ? 0 : 1)) return false;
    return last.batch.entryCount === 1 || isWithin(last.batch.demands, this.topic.accepted);
  }

  /** Attempts at another leader no longer count. Returns undefined if nothing is left to send. */
  begin(leader: Leader, lane: Lane): Attempt | undefined {
    if (this.oldestAttempt && this.oldestAttempt.leader.name !== leader.name) this.#recall(0, true);
    const startMs = nowMs();
    if (this.#kind === 'plain') this.outbox.review(startMs);
    if (this.outbox.isEmpty) return undefined;
    const bytesMax = Math.min(this.#bytesMax, lane.shareBytes);
    const isFollowed = this.#hasRoomAt(leader, 2) && lane.roomBytes > bytesMax;
    this.#limits = { bytesMax, mayMix: this.#mayMix, beforeAnother: isFollowed ? this.topic.accepted : undefined };
    const attempt = { sends: this, batch: this.outbox.batch(), leader, startMs, isCurrent: true, isSent: false };
    if (this.#kind === 'plain') this.outbox.stored(startMs);
    this.#attempts.push(attempt);
    return attempt;
  }

  sent(attempt: Attempt, bytes: Uint8Array): void {
    attempt.isSent = true;
    for (const part of attempt.batch.parts) part.isSent = true;
    attempt.batch.demands.bytes = bytes.length;
    if (this.#kind !== 'plain') attempt.batch.doubts++;
  }

  responded(attempt: Attempt, response: PartitionResponse): void {
    if (response.errorCode !== ErrorCode.NONE)
      return this.failed(attempt, protocolError(this.#kit.load, response.errorCode), response.errorCode);
    if (!attempt.isCurrent) return;
    this.#end(attempt);
    if (this.#kind !== 'plain') this.outbox.stored(nowMs());
    this.#budgets = undefined;
    this.#backoff = undefined;
    this.#failingSinceMs = undefined;
    this.#missingSinceMs = undefined;
    this.#provenLeader = attempt.leader.name;
    this.#storedTopicId = this.topic.id;
    this.#mayMix = true;
    this.topic.accepted = unionOf(this.topic.accepted, attempt.batch.demands);
    let offset = response.baseOffset;
    for (const part of attempt.batch.parts) {
      part.call.finish(part, this.#offsetsOf(response, offset));
      offset += part.records.length;
    }
  }

  failed(attempt: Attempt, error: KafkajsError, code: number = ErrorCode.NETWORK_EXCEPTION): void {
    const { batch, leader, isSent } = attempt;
    if (this.#kind !== 'plain' && NOT_STORED.includes(code)) batch.doubts--;
    if (!attempt.isCurrent) return;
    if (TOO_LARGE.includes(code)) this.#bytesMax = Math.min(this.#bytesMax, batch.sizeBytes / 2);
    if (this.#kind === 'plain' && batch.entryCount === 1 && BAD_BATCH.includes(code)) {
      this.#end(attempt);
      return batch.parts[0]!.call.giveUp(batch.parts[0]!, error);
    }
    this.#recall(this.#attempts.indexOf(attempt), code === ErrorCode.NETWORK_EXCEPTION, batch);
    if (this.outbox.recover(code, error)) return;
    const lacksReplicas = code === ErrorCode.NOT_ENOUGH_REPLICAS;
    if (batch.isMixed && this.#mayMix && (lacksReplicas || !isRetriable(error))) {
      this.#mayMix = false;
      return;
    }
    if (this.topic.leaders.get(this.partition)?.name === leader.name) this.topic.leaders.delete(this.partition);
    const isFailover = isRetriable(error) && (!isSent || MOVED.includes(code));
    // A broker closes the connection of a request that is far too large.
    const isOwnFault = !isRetriable(error) || (!isFailover && batch.sizeBytes > SHARED_BYTES_MAX);
    const waiting = [...(isOwnFault ? batch.parts : this.outbox.entries())];
    const concerned = lacksReplicas && batch.acks === -1 ? waiting.filter(({ call }) => call.acks === -1) : waiting;
    const untilMs = this.#spendRetries({ error, isFailover }, concerned);
    this.#backoff = isFailover || untilMs === undefined ? undefined : { leader: leader.name, untilMs };
    const details = { topic: this.topic.name, partition: this.partition, broker: leader.name };
    this.#kit.logger[isFailover ? 'debug' : 'error'](`Failed to send messages: ${error.message}`, details);
  }

  /** A coordinator does not know the partition, so it is looked up again. */
  doubt(error: KafkajsError): void {
    this.topic.leaders.delete(this.partition);
    this.#spendRetries({ error, isFailover: true });
  }

  cancel(error: Error): void {
    this.#recall(0, true);
    this.outbox.failAll(error);
  }

  lookedUp(failure: Failure | undefined, partitioning: Partitioning): void {
    if (failure === undefined && this.partition >= this.topic.partitions.length) return this.#missing(partitioning);
    this.#missingSinceMs = undefined;
    if (this.#attempts.length > 0 || this.topic.leaders.has(this.partition)) return;
    if (failure === undefined && nowMs() - (this.#failingSinceMs ?? nowMs()) >= OFFLINE_MS)
      partitioning.avoid(this.topic, this.partition, this.outbox.unpacked());
    this.#spendRetries(
      failure ?? { error: protocolError(this.#kit.load, ErrorCode.LEADER_NOT_AVAILABLE), isFailover: true },
    );
  }

  /** If the topic was created again with fewer partitions, whatever the old one has stored is gone. */
  #missing(partitioning: Partitioning): void {
    if (this.#missingSinceMs === undefined) {
      this.#recall(0, false);
      partitioning.repeat(this.topic, [...this.outbox.entries()]);
      this.outbox.dropIfAbandoned();
      this.outbox.review(nowMs());
      if (!this.outbox.isEmpty) this.#missingSinceMs = nowMs();
    } else if (nowMs() - this.#missingSinceMs >= NEW_PARTITION_MS) {
      this.#missingSinceMs = undefined;
      this.outbox.failAll(missingPartition(this.#kit, this.topic, this.partition));
    }
  }

  #hasRoomAt({ name }: Leader, batchCount: number): boolean {
    const isProven = this.#kind === 'plain' && this.#provenLeader === name;
    const countMax = Math.min(this.#kit.links.limits.inFlightMax, IN_FLIGHT_MAX);
    return isProven && (batchCount === 0 || this.#attempts.length + batchCount <= countMax);
  }

  #end(attempt: Attempt): void {
    attempt.isCurrent = false;
    this.#attempts.splice(this.#attempts.indexOf(attempt), 1);
  }

  /** Gives up the attempts from this one on. As in kafkajs, a call with `acks: 0` is not repeated on a mere suspicion. */
  #recall(from: number, isOutcomeLost: boolean, failed?: Batch): void {
    const attempts = this.#attempts.splice(from);
    this.#provenLeader = undefined;
    for (const attempt of attempts) {
      attempt.isCurrent = false;
      if (!isOutcomeLost || !attempt.isSent) continue;
      for (const part of attempt.batch.parts) if (part.call.acks === 0) part.call.withdraw(part);
    }
    if (this.#kind !== 'plain') return;
    this.outbox.putBack(
      attempts.flatMap(({ batch }) => batch.parts),
      failed,
    );
  }

  /** Each call has its own retries. Returns when the first backoff ends, unless all these calls have given up. */
  #spendRetries(failure: Failure, parts: Iterable<Part> = this.outbox.entries()): number | undefined {
    this.#budgets ??= new WeakMap();
    this.#failingSinceMs ??= nowMs();
    let dueMs: number | undefined;
    for (const part of parts) {
      if (isAbandoned(part)) continue;
      const budget = entryOf(this.#budgets, part, this.#kit.newBudget);
      const error = budget.spend(failure);
      if (error !== undefined) part.call.giveUp(part, error);
      else dueMs = Math.min(dueMs ?? budget.dueMs, budget.dueMs);
    }
    this.outbox.dropIfAbandoned();
    return dueMs;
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
