/** A transactional producer for both protocol versions. It retries each request until the response is final. */

import type { Connection } from '../../../../src/client/connection.ts';
import { ZERO_UUID } from '../../../../src/kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { JOB_HEADER } from '../../../../src/kafka-protocol/job-headers.ts';
import type { Priority } from '../../../../src/kafka-protocol/job-kinds.ts';
import { addOffsetsToTxnApi } from '../../../../src/kafka-protocol/messages/add-offsets-to-txn.ts';
import { addPartitionsToTxnApi } from '../../../../src/kafka-protocol/messages/add-partitions-to-txn.ts';
import { endTxnApi } from '../../../../src/kafka-protocol/messages/end-txn.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { txnOffsetCommitApi } from '../../../../src/kafka-protocol/messages/txn-offset-commit.ts';
import { type BatchOptions, encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { RUN_AT_HEADER } from '../../../../src/kafka-protocol/run-at-header.ts';
import type { ProducerIdentity } from '../../../../src/modules/transactions/transaction-command.ts';
import { isWorthAnotherTry } from '../../../chaos/clients/outcome.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';

const RETRY_MS = 40;
/** The delivery timeout, which also fails the transaction. */
const DELIVERY_MS = 8_000;
const NO_IDENTITY = { producerId: -1, producerEpoch: -1 };
const COORDINATOR_CODES: ReadonlySet<number> = new Set([
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]);

export interface TransactionalProducerOptions {
  readonly client: VirtualClient;
  readonly transactionalId: string;
  readonly topic: string;
  readonly timeoutMs: number;
  /** Acts like Kafka 4.0 clients: it sends no AddPartitionsToTxn, and gets a new epoch with each EndTxn. */
  readonly isRenewing: boolean;
  readonly batchOptions?: BatchOptions;
}

export interface Answer {
  /** REQUEST_TIMED_OUT if the producer gave up. */
  readonly errorCode: number;
}

/** One attempt at a request, with the identity that the producer had when it was made. */
export type Attempt<A extends Answer = Answer> = (connection: Connection) => Promise<A>;

export interface PendingPosition {
  readonly groupId: string;
  /** For partition 0. */
  readonly offset: number;
  readonly member?: { readonly memberId: string; readonly generationId: number };
}

export class TransactionalProducer {
  readonly options: TransactionalProducerOptions;
  readonly coordinator: RoutedConnection;
  identity: ProducerIdentity = NO_IDENTITY;
  /** By partition or group. */
  readonly #routes = new Map<number | string, RoutedConnection>();
  readonly #sequences = new Map<number, number>();
  readonly #joined = new Set<number>();

  constructor(options: TransactionalProducerOptions) {
    this.options = options;
    this.coordinator = RoutedConnection.toTransactionCoordinator(options.client, options.transactionalId);
  }

  /** Simulates a new process, which has no producer id. */
  restart(): void {
    this.identity = NO_IDENTITY;
  }

  /** Gives up after `limitMs`. */
  async init(limitMs?: number): Promise<number> {
    const answer = await this.#repeat(this.coordinator, this.initAttempt(), limitMs);
    if (answer?.errorCode === ErrorCode.NONE) this.#adopt(answer);
    return codeOf(answer);
  }

  initAttempt(): Attempt<Answer & ProducerIdentity> {
    const request = { ...this.#who(), transactionTimeoutMs: this.options.timeoutMs };
    const version = this.#version(this.identity === NO_IDENTITY ? [1, 2, 4] : [4], 5);
    return (connection) => connection.request(initProducerIdApi, version, request, this.#answerMs);
  }

  /** Adds the partition to the transaction if needed. */
  async #join(partition: number): Promise<number> {
    if (this.options.isRenewing || this.#joined.has(partition)) return ErrorCode.NONE;
    this.#joined.add(partition);
    return codeOf(await this.#repeat(this.coordinator, this.joinAttempt(partition)));
  }

  joinAttempt(partition: number): Attempt {
    const { transactionalId, topic } = this.options;
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: this.identity.producerId,
      v3AndBelowProducerEpoch: this.identity.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
    };
    return async (connection) => {
      const answer = await connection.request(addPartitionsToTxnApi, this.#version([0, 1, 3]), request, this.#answerMs);
      return { errorCode: answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode };
    };
  }

  async write(partition: number, records: readonly TextRecord[]): Promise<Answer & { readonly baseOffset: number }> {
    const errorCode = await this.#join(partition);
    if (errorCode !== ErrorCode.NONE) return { errorCode, baseOffset: -1 };
    const answer = await this.#repeat(this.route(partition), this.writeAttempt(partition, records), DELIVERY_MS);
    return answer ?? { errorCode: codeOf(answer), baseOffset: -1 };
  }

  /** Takes the next sequences. */
  writeAttempt(partition: number, texts: readonly TextRecord[]): Attempt<Answer & { readonly baseOffset: number }> {
    const { client, transactionalId, topic } = this.options;
    const baseSequence = this.#sequences.get(partition) ?? 0;
    this.#sequences.set(partition, baseSequence + texts.length);
    const timestamp = client.options.time.wallMs();
    const records = encodeRecordBatch(toRecords(texts, timestamp), {
      ...this.options.batchOptions,
      ...this.identity,
      baseSequence,
      isTransactional: true,
    });
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
    const request = { transactionalId, acks: -1, timeoutMs: this.#answerMs, topicData };
    return async (connection) => {
      const answer = await connection.request(produceApi, this.#version([3, 7, 9, 11], 12), request, this.#answerMs);
      const result = answer.responses[0]!.partitionResponses[0]!;
      if (COORDINATOR_CODES.has(result.errorCode)) client.options.broken(new Error(`Produce got ${result.errorCode}`));
      return result;
    };
  }

  async commitPosition(position: PendingPosition): Promise<number> {
    if (!this.options.isRenewing) {
      const request = { ...this.#who(), groupId: position.groupId };
      const added = await this.#repeat(this.coordinator, (connection) =>
        connection.request(addOffsetsToTxnApi, this.#version([0, 1, 3]), request, this.#answerMs),
      );
      if (added?.errorCode !== ErrorCode.NONE) return codeOf(added);
    }
    return codeOf(await this.#repeat(this.route(position.groupId), this.positionAttempt(position), DELIVERY_MS));
  }

  positionAttempt({ groupId, offset, member }: PendingPosition): Attempt {
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: `${offset}` }];
    const { client, topic } = this.options;
    // Kafka 4.4 clients name a topic by its id once they know it. Every other epoch acts like them.
    const topicId = this.identity.producerEpoch % 2 === 0 ? client.topicIdOf(topic) : undefined;
    const topics = [{ name: topic, topicId: topicId ?? ZERO_UUID, partitions }];
    const request = { ...this.#who(), ...member, groupId, topics };
    const version = this.#version(member === undefined ? [0, 2, 3, 4] : [3, 4], topicId === undefined ? 5 : 6);
    return async (connection) =>
      (await connection.request(txnOffsetCommitApi, version, request, this.#answerMs)).topics[0]!.partitions[0]!;
  }

  /** `attempts`: with more than one, an earlier one may have been executed. */
  async end(isCommitted: boolean): Promise<Answer & { readonly attempts: number }> {
    const attempt = this.endAttempt(isCommitted);
    let attempts = 0;
    const answer = await this.#repeat(this.coordinator, (connection) => {
      attempts++;
      return attempt(connection);
    });
    this.#joined.clear();
    if (answer?.errorCode === ErrorCode.NONE && this.options.isRenewing) this.#adopt(answer);
    return { errorCode: codeOf(answer), attempts };
  }

  endAttempt(committed: boolean): Attempt<Answer & ProducerIdentity> {
    const request = { ...this.#who(), committed };
    return (connection) => connection.request(endTxnApi, this.#version([0, 1, 3], 5), request, this.#answerMs);
  }

  /** To the leader of a partition, or to the coordinator of a group. */
  route(to: number | string): RoutedConnection {
    const { client, topic } = this.options;
    const route =
      this.#routes.get(to) ??
      (typeof to === 'number'
        ? RoutedConnection.toLeader(client, topic, to)
        : RoutedConnection.toCoordinator(client, to));
    this.#routes.set(to, route);
    return route;
  }

  /** Closes its connections; the next requests make new ones. */
  disconnect(): void {
    for (const route of [this.coordinator, ...this.#routes.values()]) route.close();
  }

  get #answerMs(): number {
    return this.options.client.options.requestTimeoutMs;
  }

  #who() {
    return { transactionalId: this.options.transactionalId, ...this.identity };
  }

  #version(older: readonly number[], renewing = -1): number {
    return this.options.isRenewing ? renewing : this.options.client.options.random.pick(older);
  }

  #adopt({ producerId, producerEpoch }: ProducerIdentity): void {
    this.identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#joined.clear();
  }

  async #repeat<A extends Answer>(
    route: RoutedConnection,
    attempt: Attempt<A>,
    limitMs = Number.POSITIVE_INFINITY,
  ): Promise<A | undefined> {
    const { client } = this.options;
    const { time } = client.options;
    for (const untilMs = time.now + limitMs; time.now < untilMs; await client.rest(RETRY_MS)) {
      const answer = await tryOnce(route, attempt);
      const errorCode = codeOf(answer);
      if (errorCode === ErrorCode.NONE || !(COORDINATOR_CODES.has(errorCode) || isWorthAnotherTry(errorCode)))
        return answer;
      if (errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) route.lose();
    }
    return undefined;
  }
}

export interface TextRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly runAtMs?: number | undefined;
  readonly priority?: Priority | undefined;
}

export function toRecords(texts: readonly TextRecord[], timestamp: number): Parameters<typeof encodeRecordBatch>[0] {
  return texts.map(({ key, value, runAtMs, priority }) => ({
    timestamp,
    key: key === null ? null : Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    headers: Object.entries({ [RUN_AT_HEADER]: runAtMs, [JOB_HEADER.priority]: priority }).flatMap(([name, text]) =>
      text === undefined ? [] : [{ key: name, value: Buffer.from(`${text}`) }],
    ),
  }));
}

/** Undefined without a response. */
export async function tryOnce<A extends Answer>(route: RoutedConnection, attempt: Attempt<A>): Promise<A | undefined> {
  const connection = await route.get();
  return connection && attempt(connection).catch(() => undefined);
}

function codeOf(answer: Answer | undefined): number {
  return answer?.errorCode ?? ErrorCode.REQUEST_TIMED_OUT;
}
