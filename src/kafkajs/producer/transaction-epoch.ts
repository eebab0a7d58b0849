/**
 * The bug: kafkajs does not retry the end of a transaction, and keeps its epoch after a request with an unknown outcome.
 * If that request arrives late, it becomes part of the next transaction.
 *
 * Here requests follow their coordinator, and an epoch serves further transactions only while every outcome is known.
 */
import type { Offsets } from 'kafkajs';
import type { Endpoint } from '../../client/kafka-client.ts';
import type { Identity } from '../../client/produce-requests.ts';
import { initProducerIdApi } from '../../kafka-protocol/messages/init-producer-id.ts';
import { groupBy } from '../../std/group-by.ts';
import type { Broker, KafkajsError } from '../internals.ts';
import type { PartitionSends } from './partition-sends.ts';
import { initProducerId } from './producer-ids.ts';
import type { ProducerKit } from './producer-kit.ts';
import { withRetries } from './retry-budget.ts';
import { type Admission, SharedRequests } from './shared-requests.ts';

const COORDINATOR_TYPE = { group: 0, transaction: 1 } as const;
/** From this version, InitProducerId names the previous epoch, so that a fenced producer cannot fence its successor. */
const RENEWAL_VERSION = 3;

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
  #hasOffsets = false;
  #isInDoubt = false;

  /** Returns `previous` if that can serve another transaction. A new epoch aborts whatever it has left open. */
  static async after(
    previous: TransactionEpoch | undefined,
    kit: ProducerKit,
    settings: TransactionSettings,
  ): Promise<TransactionEpoch> {
    if (previous !== undefined && !previous.#isInDoubt) return previous;
    const epoch = new TransactionEpoch(kit, settings.transactionalId);
    epoch.#identity = await epoch.#ask((broker) => {
      if (previous && broker.versions[initProducerIdApi.key]!.maxVersion < RENEWAL_VERSION)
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
    const byTopic = groupBy(partitions, ({ topic }) => topic.name);
    const topics = Array.from(byTopic, ([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition }) => partition),
    }));
    try {
      if (this.hasLostSequence)
        throw new this.#kit.errors.KafkaJSNonRetriableError(
          'The transaction cannot continue after a failed send. Abort it, and start another',
        );
      await this.#ask((broker) => broker.addPartitionsToTxn({ ...this.#sender, topics }));
    } catch (error) {
      // One denied topic fails the whole request.
      if (byTopic.size > 1 && (error as Error).name === 'KafkaJSProtocolError')
        await Promise.all(Array.from(byTopic.values(), (ofTopic) => this.admit(ofTopic)));
      else for (const { outbox } of partitions) outbox.failAll(error as Error);
      return;
    }
    for (const sends of partitions) {
      sends.outbox.identity = this.#identity;
      this.#added.add(sends);
    }
  }

  async sendOffsets(groupId: string, topics: Offsets['topics']): Promise<void> {
    await this.#ask((broker) => broker.addOffsetsToTxn({ ...this.#sender, groupId }));
    this.#hasOffsets = true;
    await this.#ask((broker) => broker.txnOffsetCommit({ ...this.#sender, groupId, topics }), 'group', groupId);
  }

  async end(isCommit: boolean): Promise<void> {
    const isOpen = this.#added.size > 0 || this.#hasOffsets;
    this.#isInDoubt ||= this.hasLostSequence;
    this.#added.clear();
    this.#hasOffsets = false;
    if (isOpen) await this.#ask((broker) => broker.endTxn({ ...this.#sender, transactionResult: isCommit }));
  }

  get #sender(): object {
    return { transactionalId: this.transactionalId, ...this.#identity };
  }

  #ask<T>(
    request: (coordinator: Broker) => Promise<T>,
    type: keyof typeof COORDINATOR_TYPE = 'transaction',
    key = this.transactionalId,
  ): Promise<T> {
    const { links, newBudget } = this.#kit;
    const name = `${type} ${key}`;
    const find = async (broker: Broker): Promise<Endpoint> =>
      (await broker.findGroupCoordinator({ groupId: key, coordinatorType: COORDINATOR_TYPE[type] })).coordinator;
    const send = (broker: Broker): Promise<T> =>
      request(broker).catch((error: Error) => {
        this.#isInDoubt ||= error.name !== 'KafkaJSProtocolError';
        throw error;
      });
    const attempt = async (isRetry: boolean): Promise<T> => {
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
