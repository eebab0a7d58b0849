import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../kafka-protocol/internal-topics.ts';
import { createPartitionsApi } from '../kafka-protocol/messages/create-partitions.ts';
import { createTopicsApi } from '../kafka-protocol/messages/create-topics.ts';
import { deleteRecordsApi } from '../kafka-protocol/messages/delete-records.ts';
import { deleteTopicsApi } from '../kafka-protocol/messages/delete-topics.ts';
import type { ConfigChange } from './configs.ts';
import type { KafkaClient } from './kafka-client.ts';
import { askLeaders, errorOf } from './leaders.ts';
import { expectNone } from './request-error.ts';
import { nameOf, perTopic, type TopicPartition } from './topic-partition.ts';

/** Omitted values use the cluster's defaults. */
export interface NewTopic {
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  readonly configs?: readonly ConfigChange[] | undefined;
}

/** Both results are -1 if the broker is too old to report them. */
export async function createTopic(
  client: KafkaClient,
  name: string,
  { partitions = -1, replicationFactor = -1, configs = [] }: NewTopic = {},
): Promise<{ partitions: number; replicationFactor: number }> {
  const topics = [{ name, numPartitions: partitions, replicationFactor, assignments: [], configs }];
  const response = await client.askController({ api: createTopicsApi, body: { topics, timeoutMs: client.timeoutMs } });
  const created = response.topics[0]!;
  expectNone(`Topic ${name}`, created.errorCode, created.errorMessage);
  return { partitions: created.numPartitions, replicationFactor: created.replicationFactor };
}

export async function setPartitionCount(
  client: KafkaClient,
  name: string,
  count: number,
  { validateOnly = false } = {},
): Promise<void> {
  const { results } = await client.askController({
    api: createPartitionsApi,
    body: { topics: [{ name, count, assignments: null }], timeoutMs: 60_000, validateOnly },
  });
  for (const { errorCode, errorMessage } of results) expectNone(`Topic ${name}`, errorCode, errorMessage);
}

export async function deleteTopics(client: KafkaClient, names: readonly string[]): Promise<void> {
  const body = { topicNames: names, timeoutMs: client.timeoutMs };
  const { responses } = await client.askController({ api: deleteTopicsApi, body, maxVersion: 5 });
  for (const { name, errorCode, errorMessage } of responses) {
    // A broker explains a success only if it has kept an internal topic.
    const isKept = errorCode === ErrorCode.NONE && isInternalTopic(name ?? '') && Boolean(errorMessage);
    expectNone(`Topic ${name}`, isKept ? ErrorCode.INVALID_TOPIC_EXCEPTION : errorCode, errorMessage);
  }
}

/** Deletes the records before each offset. Returns each partition's new start offset or its error, in order. */
export function deleteRecords(
  client: KafkaClient,
  targets: readonly (TopicPartition & { readonly offset: number })[],
): Promise<(number | Error)[]> {
  return askLeaders(client, targets, {
    async ask(leader, share, timeoutMs) {
      const topics = perTopic(share, ({ partition, offset }) => ({ partitionIndex: partition, offset }));
      const body = { topics, timeoutMs: Math.ceil(timeoutMs) };
      const response = await client.askOnce(leader, { api: deleteRecordsApi, body }, timeoutMs);
      const starts = new Map<string, number | Error>();
      for (const { name, partitions } of response.topics) {
        for (const { partitionIndex, errorCode, lowWatermark } of partitions) {
          const each = { topic: name, partition: partitionIndex };
          starts.set(nameOf(each), errorCode === ErrorCode.NONE ? lowWatermark : errorOf(each, errorCode));
        }
      }
      return starts;
    },
  });
}
