/**
 * The bug: kafkajs does not retry the end of a transaction, and keeps its epoch after a request with an unknown outcome.
 * If that request arrives late, it becomes part of the next transaction.
 *
 * Here requests follow their coordinator, and an epoch serves further transactions only while every outcome is known.
 */
import type { Endpoint } from '../../client/kafka-client.ts';
import type { Identity } from '../../client/produce-requests.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { addPartitionsToTxnApi } from '../../kafka-protocol/messages/add-partitions-to-txn.ts';
import { initProducerIdApi } from '../../kafka-protocol/messages/init-producer-id.ts';
import { exchange, protocolError, versionFor } from '../exchange.ts';
import type { Broker, KafkajsError } from '../internals.ts';
import type { PartitionSends } from './partition-sends.ts';
import { initProducerId } from './producer-ids.ts';
import type { ProducerKit } from './producer-kit.ts';
import { withRetries } from './retry-budget.ts';
import { type Admission, SharedRequests } from './shared-requests.ts';
import { commitOffsets, type SourcedOffset } from './transaction-offsets.ts';

const COORDINATOR_TYPE = { group: 0, transaction: 1 } as const;
/** From this version, InitProducerId names the previous epoch, so that a fenced producer cannot fence its successor. */
const RENEWAL_VERSION = 3;
/** Any other result of AddPartitionsToTxn is about the whole transaction. */
const ABOUT_A_PARTITION: readonly number[] = [
  ErrorCode.NONE,
  ErrorCode.OPERATION_NOT_ATTEMPTED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];

export interface TransactionSettings {
  readonly transactionalId: string;
  readonly transactionTimeoutMs: number;
}

export class TransactionEpoch implements Admission {
  readonly kind = 'transactional';
  readonly transactionalId: string;
  readonly requests: SharedRequests;
  readonly #kit: ProducerKit;
  readonly #coordinators = new Map<string, Endpoint>();
  /** The partitions of the open transaction. */
  readonly #added = new Set<PartitionSends>();
  #identity!: Identity;
  /** The coordinator has an open transaction, or may have one. */
  #isOpen = false;
  #isInDoubt = false;
  #cancellation: Error | undefined;

  /** Returns `previous` if that can serve another transaction. A new epoch aborts whatever it has left open. */
  static async after(
    previous: TransactionEpoch | undefined,
    kit: ProducerKit,
    settings: TransactionSettings,
  ): Promise<TransactionEpoch> {
    if (previous !== undefined && !previous.#isInDoubt) return previous;
    // Kafka can fence a producer that renews its epoch during a transaction.
    await previous?.abort();
    const epoch = new TransactionEpoch(kit, settings.transactionalId);
    epoch.#identity = await epoch.#ask((broker) => {
      if (previous && versionFor(broker, initProducerIdApi) < RENEWAL_VERSION)
        throw new kit.errors.KafkaJSNonRetriableError(
          'A request of the previous transaction has failed. Create a new producer',
        );
      return initProducerId(kit, broker, { ...settings, ...(previous ? previous.#identity : {}) });
    });
    epoch.#isInDoubt = false;
    return epoch;
  }

  private constructor(kit: ProducerKit, transactionalId: string) {
    this.#kit = kit;
    this.transactionalId = transactionalId;
    this.requests = new SharedRequests(kit, this);
  }

  /** A batch was given up that may have been stored, so its partition's next sequence is unknown. */
  get hasLostSequence(): boolean {
    return [...this.#added].some(({ outbox }) => outbox.identity === undefined);
  }

  isAdmitted(sends: PartitionSends): boolean {
    return this.#added.has(sends) && sends.outbox.identity !== undefined;
  }

  async admit(partitions: readonly PartitionSends[]): Promise<void> {
    try {
      if (this.hasLostSequence)
        throw new this.#kit.errors.KafkaJSNonRetriableError(
          'The transaction cannot continue after a failed send. Abort it, and start another',
        );
      const codes = await this.#extend((broker) => this.#addPartitions(broker, partitions));
      for (const [at, sends] of partitions.entries()) this.#admitted(sends, codes[at]!);
    } catch (error) {
      for (const { outbox } of partitions) outbox.failAll(error as Error);
    }
  }

  async sendOffsets(groupId: string, offsets: readonly SourcedOffset[]): Promise<void> {
    await this.#extend((broker) => broker.addOffsetsToTxn({ ...this.#sender, groupId }));
    this.#isOpen = true;
    for (const alike of Map.groupBy(offsets, ({ source }) => source?.generation).values())
      await this.#extend((broker) => commitOffsets(this.#kit, broker, { ...this.#sender, groupId }, alike), groupId);
  }

  /** Ends all calls. Their requests may still arrive, so the next transaction gets a new epoch. */
  cancel(error: Error): void {
    this.#cancellation = error;
    this.#isInDoubt = true;
    this.#isOpen = true;
    this.requests.cancel(error);
  }

  async commit(): Promise<void> {
    await this.#end(true);
  }

  /** Never rejects. If the coordinator has not heard of it, a later abort, a new epoch or the timeout ends the transaction. */
  async abort(): Promise<void> {
    await this.#end(false).catch((error: KafkajsError) => {
      if (error.name === 'KafkaJSProtocolError') this.#isOpen = false;
      else this.#kit.logger.warn(`The transaction stays open for now: ${error.message}`);
    });
  }

  forgetMetadata(): void {
    this.#coordinators.clear();
    this.requests.forgetMetadata();
  }

  get #sender(): Identity & { transactionalId: string } {
    return { transactionalId: this.transactionalId, ...this.#identity };
  }

  async #end(isCommit: boolean): Promise<void> {
    this.#isInDoubt ||= this.hasLostSequence;
    this.#added.clear();
    if (this.#isOpen) await this.#ask((broker) => broker.endTxn({ ...this.#sender, transactionResult: isCommit }));
    this.#isOpen = false;
  }

  /** Returns the error code of each partition. */
  async #addPartitions(broker: Broker, partitions: readonly PartitionSends[]): Promise<number[]> {
    const { load } = this.#kit;
    const response = await exchange(load, broker, addPartitionsToTxnApi, {
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: this.#identity.producerId,
      v3AndBelowProducerEpoch: this.#identity.producerEpoch,
      v3AndBelowTopics: Array.from(
        Map.groupBy(partitions, ({ topic }) => topic.name),
        ([name, ofTopic]) => ({ name, partitions: ofTopic.map(({ partition }) => partition) }),
      ),
    });
    const results = new Map(
      response.resultsByTopicV3AndBelow.flatMap(({ name, resultsByPartition }) =>
        resultsByPartition.map((each) => [`${name}/${each.partitionIndex}`, each.partitionErrorCode]),
      ),
    );
    const codes = partitions.map(
      ({ topic, partition }) => results.get(`${topic.name}/${partition}`) ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    );
    const failure = codes.find((code) => !ABOUT_A_PARTITION.includes(code));
    if (failure !== undefined) throw protocolError(load, failure);
    return codes;
  }

  /** A partition that was not attempted, because of another, is part of the next request. */
  #admitted(sends: PartitionSends, code: number): void {
    if (code === ErrorCode.NONE) {
      sends.outbox.identity = this.#identity;
      this.#added.add(sends);
      this.#isOpen = true;
    } else if (code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      sends.doubt(protocolError(this.#kit.load, code));
    } else if (code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
      sends.outbox.failAll(protocolError(this.#kit.load, code));
    }
  }

  /** For a request that adds to the transaction. */
  #extend<T>(request: (coordinator: Broker) => Promise<T>, groupId?: string): Promise<T> {
    return this.#ask(request, groupId, () => this.#cancellation).catch((error: Error) => {
      this.#isOpen ||= error.name === 'KafkaJSNumberOfRetriesExceeded';
      throw error;
    });
  }

  /** Asks the coordinator of the transaction, or that of a group. */
  #ask<T>(
    request: (coordinator: Broker) => Promise<T>,
    groupId?: string,
    cancellation?: () => Error | undefined,
  ): Promise<T> {
    const { links, newBudget } = this.#kit;
    const [type, key] = [groupId === undefined ? 'transaction' : 'group', groupId ?? this.transactionalId] as const;
    const name = `${type} ${key}`;
    const find = async (broker: Broker): Promise<Endpoint> =>
      (await broker.findGroupCoordinator({ groupId: key, coordinatorType: COORDINATOR_TYPE[type] })).coordinator;
    const send = (broker: Broker): Promise<T> =>
      request(broker).catch((error: Error) => {
        this.#isInDoubt ||= error.name !== 'KafkaJSProtocolError';
        throw error;
      });
    const attempt = async (isRetry: boolean): Promise<T> => {
      if (cancellation?.()) throw cancellation();
      const coordinator = this.#coordinators.get(name) ?? (await links.use(await links.anyBroker(isRetry), find));
      this.#coordinators.set(name, coordinator);
      return links.use(coordinator, send).catch((error: KafkajsError) => {
        if (error.type !== 'CONCURRENT_TRANSACTIONS') this.#coordinators.delete(name);
        throw error;
      });
    };
    return withRetries(newBudget(), attempt).catch((error: Error) => {
      this.#isInDoubt = true;
      throw error;
    });
  }
}
