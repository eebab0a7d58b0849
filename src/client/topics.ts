import { ZERO_UUID } from '../kafka-protocol/byte-reader.ts';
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
import { nameOf, partitionsOf, perTopic, type TopicPartition } from './topic-partition.ts';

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
  { validateOnly = false, isForced = false } = {},
): Promise<void> {
  const { results } = await client.askController({
    api: createPartitionsApi,
    body: { topics: [{ name, count, assignments: null }], timeoutMs: 60_000, validateOnly, isForced },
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

/** It tells a topic from a later one of the same name. */
export async function topicIdOf(client: KafkaClient, name: string): Promise<string> {
  await partitionsOf(client, name);
  return (await client.metadata([name])).topics[0]!.topicId;
}

/** Throws unless the topic is still the one that a dry run or a question has shown. */
export async function expectSameTopic(client: KafkaClient, name: string, topicId: string): Promise<void> {
  if ((await topicIdOf(client, name)) !== topicId) throw replaced(name);
}

/** Spares a topic that has taken the name since `topicId` was read. */
export async function deleteTopic(client: KafkaClient, name: string, topicId: string): Promise<void> {
  // Only by name does a broker say that it keeps an internal topic. Kafka before 2.8 has no ids.
  if (isInternalTopic(name) || topicId === ZERO_UUID) return deleteTopics(client, [name]);
  const body = { topics: [{ name: null, topicId }], topicNames: [], timeoutMs: client.timeoutMs };
  const { errorCode, errorMessage } = (await client.askController({ api: deleteTopicsApi, body })).responses[0]!;
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_ID) throw replaced(name);
  expectNone(`Topic ${name}`, errorCode, errorMessage);
}

function replaced(name: string): Error {
  return new Error(`Topic ${name} has been deleted or replaced meanwhile, so nothing was changed`);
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
