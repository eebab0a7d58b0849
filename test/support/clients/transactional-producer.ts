/** A transactional producer on the bare protocol. After a step rejects, only `init` may follow. */
import { addOffsetsToTxnApi } from '../../../src/kafka-protocol/messages/add-offsets-to-txn.ts';
import { addPartitionsToTxnApi } from '../../../src/kafka-protocol/messages/add-partitions-to-txn.ts';
import { endTxnApi } from '../../../src/kafka-protocol/messages/end-txn.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { txnOffsetCommitApi } from '../../../src/kafka-protocol/messages/txn-offset-commit.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import type { Addressee, Router } from './router.ts';

export interface TransactionalProducerOptions {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** Kafka's `transaction.version`. In 2, partitions are added implicitly and each transaction has its own epoch. */
  readonly protocol: 1 | 2;
}

const VERSIONS = {
  1: { produce: 9, txnOffsetCommit: 3, endTxn: 3 },
  2: { produce: 12, txnOffsetCommit: 5, endTxn: 5 },
} as const;

const codeOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode;

export class TransactionalProducer {
  readonly #router: Router;
  readonly #options: TransactionalProducerOptions;
  readonly #coordinator: Addressee;
  /** Both are keyed by topic and partition. */
  readonly #sequences = new Map<string, number>();
  readonly #joined = new Set<string>();
  #identity = { producerId: -1, producerEpoch: -1 };

  constructor(router: Router, options: TransactionalProducerOptions) {
    this.#router = router;
    this.#options = options;
    this.#coordinator = { key: options.transactionalId, keyType: 1 };
  }

  /** Fences every earlier producer with this id, and aborts what that one left open. */
  async init(): Promise<void> {
    const { transactionalId, timeoutMs } = this.#options;
    const body = { transactionalId, transactionTimeoutMs: timeoutMs };
    this.#become(await this.#router.ask(this.#coordinator, { api: initProducerIdApi, version: 4, body, codeOf }));
    this.#joined.clear();
  }

  /** Resolves to the offset of the first record. */
  async send(topic: string, partition: number, batch: Parameters<typeof encodeRecordBatch>[0]): Promise<number> {
    const { transactionalId, protocol } = this.#options;
    const name = `${topic}/${partition}`;
    if (protocol === 1 && !this.#joined.has(name)) await this.#join(topic, partition);
    this.#joined.add(name);
    const baseSequence = this.#sequences.get(name) ?? 0;
    const records = encodeRecordBatch(batch, { ...this.#identity, baseSequence, isTransactional: true });
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
    const { responses } = await this.#router.ask(
      { topic, partition },
      {
        api: produceApi,
        version: VERSIONS[protocol].produce,
        body: { transactionalId, acks: -1, timeoutMs: 30_000, topicData },
        codeOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
      },
    );
    this.#sequences.set(name, baseSequence + batch.length);
    return responses[0]!.partitionResponses[0]!.baseOffset;
  }

  /** Adds a group's offset for partition 0 to the transaction. */
  async sendOffset(groupId: string, topic: string, committedOffset: number): Promise<void> {
    const { transactionalId, protocol } = this.#options;
    const body = { transactionalId, ...this.#identity, groupId };
    if (protocol === 1)
      await this.#router.ask(this.#coordinator, { api: addOffsetsToTxnApi, version: 3, body, codeOf });
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: null }];
    await this.#router.ask(
      { key: groupId, keyType: 0 },
      {
        api: txnOffsetCommitApi,
        version: VERSIONS[protocol].txnOffsetCommit,
        body: { ...body, topics: [{ name: topic, partitions }] },
        codeOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
      },
    );
  }

  async end(decision: 'commit' | 'abort'): Promise<void> {
    const { transactionalId, protocol } = this.#options;
    const body = { transactionalId, ...this.#identity, committed: decision === 'commit' };
    const version = VERSIONS[protocol].endTxn;
    const answer = await this.#router.ask(this.#coordinator, { api: endTxnApi, version, body, codeOf });
    if (protocol === 2) this.#become(answer);
    this.#joined.clear();
  }

  async #join(topic: string, partition: number): Promise<void> {
    await this.#router.ask(this.#coordinator, {
      api: addPartitionsToTxnApi,
      version: 3,
      body: {
        v3AndBelowTransactionalId: this.#options.transactionalId,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      },
      codeOf: (answer) => answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode,
    });
  }

  #become({ producerId, producerEpoch }: { readonly producerId: number; readonly producerEpoch: number }): void {
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
  }
}
