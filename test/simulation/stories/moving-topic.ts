/** A topic that is reassigned while an idempotent producer writes numbers to each partition. */
import { isMoving, type PartitionPlacement } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { alterPartitionReassignmentsApi } from '../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { splitBatches } from '../../support/partition-fixture.ts';
import { newestImage } from '../cluster/node-image.ts';
import { RoutedConnection } from '../cluster/virtual-client.ts';
import { Violation } from '../raft-oracle.ts';
import type { StoryCluster } from './story-cluster.ts';

export const MOVED = 'moved';
export const STEP_MS = 30_000;
const ANSWER_MS = 1_000;
const PAUSE_MS = 250;
/** Large enough that old entries leave the WAL, so that new replicas need a snapshot. */
const RECORD_BYTES = 2_000;

export class MovingTopic {
  readonly #cluster: StoryCluster;
  /** By partition. */
  readonly #acknowledged: number[];
  #writers: Promise<unknown> | undefined;
  #isWriting = true;

  private constructor(cluster: StoryCluster, partitions: number) {
    this.#cluster = cluster;
    this.#acknowledged = new Array<number>(partitions).fill(0);
  }

  /** For a topic of one partition that exists, and that nobody writes to. */
  static of(cluster: StoryCluster): MovingTopic {
    return new MovingTopic(cluster, 1);
  }

  /** `brokers` has the replicas of each partition. Resolves when each partition has a record. */
  static async create(cluster: StoryCluster, brokers: readonly (readonly number[])[]): Promise<MovingTopic> {
    const { client } = cluster;
    const assignments = brokers.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
    const topics = [{ name: MOVED, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
    const begin = async () => {
      await client.ask(createTopicsApi, 4, { topics, timeoutMs: ANSWER_MS, validateOnly: false });
      const answer = await client.ask(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
      return answer?.errorCode === ErrorCode.NONE && cluster.groupIdOf(MOVED) ? answer.producerId : undefined;
    };
    const producerId = await cluster.retry(begin, STEP_MS, 'The topic is not created');
    const topic = new MovingTopic(cluster, brokers.length);
    topic.#writers = Promise.all(brokers.map((_, partition) => topic.#write(partition, producerId)));
    await topic.expectProgress('A new topic accepts no records');
    return topic;
  }

  get placements(): readonly PartitionPlacement[] {
    return newestImage(this.#cluster.nodes)?.topics.get(MOVED)?.partitions ?? [];
  }

  /** Asks once. Null cancels the move. */
  async askToMove(partitionIndex: number, replicas: readonly number[] | null): Promise<void> {
    const { client } = this.#cluster;
    const topics = [{ name: MOVED, partitions: [{ partitionIndex, replicas }] }];
    await client.ask(alterPartitionReassignmentsApi, 0, { timeoutMs: ANSWER_MS, topics });
    client.switchBroker();
  }

  /** Resolves when metadata has the new target of partition 0. */
  async move(replicas: readonly number[] | null): Promise<void> {
    const { version } = this.placements[0]!;
    const attempt = async (): Promise<true | undefined> => {
      await this.askToMove(0, replicas);
      return this.placements[0]!.version > version || undefined;
    };
    await this.#cluster.retry(attempt, STEP_MS, 'A reassignment is not accepted');
  }

  expectRest(otherwise: string): Promise<void> {
    return this.#cluster.until(() => !this.placements.some(isMoving), STEP_MS, otherwise);
  }

  expectProgress(otherwise: string): Promise<void> {
    const before = [...this.#acknowledged];
    return this.#cluster.until(
      () => this.#acknowledged.every((count, i) => count > before[i]! + 1),
      STEP_MS,
      otherwise,
    );
  }

  /** Stops writing, and checks that every acknowledged record is stored once, at its offset. */
  async expectWhole(): Promise<void> {
    await this.expectProgress('A partition that was moved accepts no records');
    this.#isWriting = false;
    await this.#cluster.settle(this.#writers!, STEP_MS, 'The last records are not acknowledged');
    for (const partition of this.#acknowledged.keys()) {
      await this.#cluster.settle(this.#read(partition), STEP_MS, `Records of partition ${partition} are missing`);
    }
  }

  async #write(index: number, producerId: number): Promise<void> {
    const { client, time } = this.#cluster;
    const leader = RoutedConnection.toLeader(client, MOVED, index);
    for (let baseSequence = 0; this.#isWriting; baseSequence++) {
      const record = { timestamp: time.wallMs(), value: numbered(baseSequence) };
      const records = encodeRecordBatch([record], { producerId, producerEpoch: 0, baseSequence });
      const body = {
        acks: -1,
        timeoutMs: ANSWER_MS,
        topicData: [{ name: MOVED, partitionData: [{ index, records }] }],
      };
      while (this.#acknowledged[index] === baseSequence) {
        const answer = await (await leader.get())?.request(produceApi, 7, body, ANSWER_MS).catch(() => undefined);
        if (answer?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE) this.#acknowledged[index]++;
        else leader.lose();
        await client.sleep(PAUSE_MS);
      }
    }
  }

  async #read(partition: number): Promise<void> {
    const { client } = this.#cluster;
    const leader = RoutedConnection.toLeader(client, MOVED, partition);
    for (let fetchOffset = 0; fetchOffset < this.#acknowledged[partition]!;) {
      const topics = [{ topic: MOVED, partitions: [{ partition, fetchOffset, partitionMaxBytes: 50_000 }] }];
      const body = { maxWaitMs: 50, minBytes: 1, maxBytes: 50_000, topics, forgottenTopicsData: [] };
      const answer = await (await leader.get())?.request(fetchApi, 11, body, ANSWER_MS).catch(() => undefined);
      const records = answer?.responses[0]?.partitions[0]?.records;
      if (!records?.length) {
        leader.lose();
        await client.sleep(PAUSE_MS);
        continue;
      }
      for (const { baseOffset, bytes } of splitBatches([records])) {
        if (baseOffset !== fetchOffset++ || !Buffer.from(bytes).includes(numbered(baseOffset))) {
          throw new Violation(
            `Partition ${partition} has another record at offset ${baseOffset} than was acknowledged`,
          );
        }
      }
    }
  }
}

export function append(cluster: StoryCluster, sizeBytes: number, topic = MOVED): Promise<void> {
  return cluster.append(topic, cluster.random.bytes(sizeBytes), STEP_MS, 'A record is not acknowledged');
}

/** Limits the snapshot transfers that brokers 1 and 2 send. */
export async function throttleCopies(cluster: StoryCluster, bytesPerSecond: number): Promise<void> {
  const configs = [{ name: 'leader.replication.throttled.rate', configOperation: 0, value: `${bytesPerSecond}` }];
  const resources = ['1', '2'].map((resourceName) => ({ resourceType: 4, resourceName, configs }));
  await cluster.step(cluster.client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false }));
}

function numbered(sequence: number): Buffer {
  return Buffer.from(`<${sequence}>`.padEnd(RECORD_BYTES));
}
