/** The state of an idempotent kafkajs producer: its id, sequences, locks and open transaction. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { addPartitionsToTxnApi } from '../../../../src/kafka-protocol/messages/add-partitions-to-txn.ts';
import { endTxnApi } from '../../../../src/kafka-protocol/messages/end-txn.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { throwFirstError } from './client-failure.ts';
import type { ClusterView } from './cluster-view.ts';

const LOCK_WAIT_MS = 65_535;
const TRANSACTION_TIMEOUT_MS = 60_000;
const RETRIED_AT_INIT: ReadonlySet<number> = new Set([
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
]);

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export class ProducerSession {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly transactionalId: string | null;
  readonly #view: ClusterView;
  readonly #sequences = new Map<string, number>();
  /** By node id: resolves when the last holder of that broker's lock is done. */
  readonly #locks = new Map<number, Promise<unknown>>();
  readonly #inTransaction = new Set<string>();

  private constructor(view: ClusterView, transactionalId: string | null, producerId: number, producerEpoch: number) {
    this.#view = view;
    this.transactionalId = transactionalId;
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
  }

  static open(view: ClusterView, transactionalId: string | null): Promise<ProducerSession> {
    const init = async (): Promise<ProducerSession> => {
      await view.refreshIfOld();
      const broker = await (transactionalId === null
        ? view.broker(view.routes.controllerId)
        : view.transactionCoordinator(transactionalId));
      const request = { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS };
      const { errorCode, producerId, producerEpoch } = await broker.request(initProducerIdApi, 1, request);
      throwFirstError([errorCode]);
      return new ProducerSession(view, transactionalId, producerId, producerEpoch);
    };
    return view.process.retry(init, ({ errorCode }) => RETRIED_AT_INIT.has(errorCode));
  }

  /** Moves the sequence by `count`, also backwards. Returns where it was. */
  advance(target: TopicPartition, count: number): number {
    const sequence = this.#sequences.get(nameOf(target)) ?? 0;
    this.#sequences.set(nameOf(target), sequence + count);
    return sequence;
  }

  /** Resolves with the function that releases the lock. Requests to different brokers do not wait for each other. */
  async lock(nodeId: number): Promise<() => void> {
    const before = this.#locks.get(nodeId) ?? Promise.resolve();
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.#locks.set(
      nodeId,
      before.then(() => held),
    );
    try {
      await this.#view.process.within(before, LOCK_WAIT_MS, 'final');
      return release;
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Adds partitions to the open transaction, if the producer has one. */
  async join(targets: readonly TopicPartition[]): Promise<void> {
    const added = targets.filter((target) => !this.#inTransaction.has(nameOf(target)));
    if (this.transactionalId === null || added.length === 0) return;
    const coordinator = await this.#view.transactionCoordinator(this.transactionalId);
    const { resultsByTopicV3AndBelow: results } = await coordinator.request(addPartitionsToTxnApi, 1, {
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: this.producerId,
      v3AndBelowProducerEpoch: this.producerEpoch,
      v3AndBelowTopics: byTopic(added).map(([name, some]) => ({
        name,
        partitions: some.map(({ partition }) => partition),
      })),
    });
    throwFirstError(results.flatMap((topic) => topic.resultsByPartition.map((each) => each.partitionErrorCode)));
    for (const target of added) this.#inTransaction.add(nameOf(target));
  }

  /** One attempt. After a failure kafkajs begins no other transaction, and the application needs a new producer. */
  async endTransaction(committed: boolean): Promise<void> {
    if (this.transactionalId === null || this.#inTransaction.size === 0) return;
    const { transactionalId, producerId, producerEpoch } = this;
    const coordinator = await this.#view.transactionCoordinator(transactionalId);
    const request = { transactionalId, producerId, producerEpoch, committed };
    throwFirstError([(await coordinator.request(endTxnApi, 1, request)).errorCode]);
    this.#inTransaction.clear();
  }
}

export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function byTopic<T extends TopicPartition>(items: readonly T[]): [topic: string, items: T[]][] {
  const topics = new Set(items.map(({ topic }) => topic));
  return [...topics].map((name) => [name, items.filter(({ topic }) => topic === name)]);
}
