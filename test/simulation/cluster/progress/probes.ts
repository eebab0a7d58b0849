/** Clients that repeat one operation, so that its time can be measured. */
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { joinGroupApi } from '../../../../src/kafka-protocol/messages/join-group.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { syncGroupApi } from '../../../../src/kafka-protocol/messages/sync-group.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { TransactionalProducer } from '../transactions/transactional-producer.ts';
import type { VirtualClient } from '../virtual-client.ts';

const TOPIC_RESOURCE = 2;
const SESSION_TIMEOUT_MS = 45_000;
const TRANSACTION_TIMEOUT_MS = 300_000;

/** One attempt at the operation. Resolves with whether it succeeded. */
export type Probe = () => Promise<boolean>;

export interface ProbedTopic {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export function producerProbe(client: VirtualClient, { topic, partitions }: ProbedTopic): Probe {
  return onEachPartition(client, topic, partitions, async (index, port) => {
    const { time, requestTimeoutMs: timeoutMs } = client.options;
    const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: Buffer.from('probe') }]);
    const topicData = [{ name: topic, partitionData: [{ index, records }] }];
    const response = await askAt(client, port, produceApi, 9, { acks: -1, timeoutMs, topicData });
    return response?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE;
  });
}

/** Succeeds when it has read a new record from each partition. */
export function readerProbe(client: VirtualClient, { topic, partitions }: ProbedTopic): Probe {
  const positions = partitions.map(() => 0);
  return onEachPartition(client, topic, partitions, async (partition, port) => {
    const fetchOffset = positions[partition]!;
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 10_000 }] }];
    const request = { maxWaitMs: 500, minBytes: 1, topics, forgottenTopicsData: [] };
    const records = (await askAt(client, port, fetchApi, 12, request))?.responses[0]?.partitions[0]?.records;
    for (const { lastOffset } of iterateBatches(records ?? new Uint8Array(0))) positions[partition] = lastOffset + 1;
    return positions[partition]! > fetchOffset;
  });
}

/** The only member of its group. It joins a new generation and commits an offset. */
export function memberProbe(client: VirtualClient, { topic }: ProbedTopic, groupId: string): Probe {
  let memberId = '';
  return async () => {
    const port = await client.coordinatorOf(groupId);
    const joined = await askAt(client, port, joinGroupApi, 5, {
      groupId,
      memberId,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: SESSION_TIMEOUT_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from('any') }],
    });
    if (joined?.errorCode === ErrorCode.MEMBER_ID_REQUIRED) memberId = joined.memberId;
    if (joined?.errorCode === ErrorCode.UNKNOWN_MEMBER_ID) memberId = '';
    if (joined?.errorCode !== ErrorCode.NONE) return false;
    const { generationId } = joined;
    const synced = await askAt(client, port, syncGroupApi, 3, { groupId, memberId, generationId, assignments: [] });
    if (synced?.errorCode !== ErrorCode.NONE) return false;
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] }];
    const commit = { groupId, memberId, generationIdOrMemberEpoch: generationId, topics };
    const committed = await askAt(client, port, offsetCommitApi, 7, commit);
    return committed?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE;
  };
}

/** Commits a record in each partition and a group's offset. That needs all markers of the transaction before. */
export function transactionProbe(
  client: VirtualClient,
  { topic, partitions }: ProbedTopic,
  transactionalId: string,
): Probe {
  const isRenewing = client.options.random.chance(0.5);
  const producer = new TransactionalProducer({
    client,
    transactionalId,
    topic,
    isRenewing,
    timeoutMs: TRANSACTION_TIMEOUT_MS,
  });
  const transact = async (): Promise<boolean> => {
    for (const partition of partitions) {
      if ((await producer.write(partition, [{ key: 'k', value: 'v' }])).errorCode !== ErrorCode.NONE) return false;
    }
    if ((await producer.commitPosition({ groupId: transactionalId, offset: 0 })) !== ErrorCode.NONE) return false;
    return (await producer.end(true)).errorCode === ErrorCode.NONE;
  };
  let isUsable = false;
  return async () => {
    producer.disconnect();
    if (!isUsable) producer.restart();
    isUsable = (isUsable || (await producer.init()) === ErrorCode.NONE) && (await transact());
    return isUsable;
  };
}

export function producerIdProbe(client: VirtualClient): Probe {
  const request = { transactionalId: null, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS };
  return async () => (await client.ask(initProducerIdApi, 4, request))?.errorCode === ErrorCode.NONE;
}

/** Creates a topic on these brokers, and afterwards changes its configs. */
export function adminProbe(client: VirtualClient, name: string, brokerIds: readonly number[]): Probe {
  let changes = 0;
  let exists = false;
  return async () => {
    if (!exists) {
      exists = await createTopicOn(client, name, [brokerIds]);
      return exists;
    }
    const configs = [{ name: 'max.message.bytes', configOperation: 0, value: `${100_000 + changes++}` }];
    const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: name, configs }];
    const response = await client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false });
    return response?.responses[0]?.errorCode === ErrorCode.NONE;
  };
}

/** `replicas` has the brokers of each partition. The topic keeps its records, whatever the brokers' clocks say. */
export async function createTopicOn(
  client: VirtualClient,
  name: string,
  replicas: readonly (readonly number[])[],
): Promise<boolean> {
  const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  const configs = [{ name: 'retention.ms', value: '-1' }];
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
  const request = { topics, timeoutMs: client.options.requestTimeoutMs, validateOnly: false };
  const errorCode = (await client.ask(createTopicsApi, 4, request))?.topics[0]?.errorCode;
  return errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
}

/** A retry continues with the partitions that have not succeeded. */
function onEachPartition(
  client: VirtualClient,
  topic: string,
  partitions: readonly number[],
  attempt: (partition: number, leaderPort: number | undefined) => Promise<boolean>,
): Probe {
  let left: readonly number[] = [];
  return async () => {
    if (left.length === 0) left = partitions;
    const attempts: Promise<boolean>[] = [];
    for (const partition of left) attempts.push(attempt(partition, await client.leaderOf(topic, partition)));
    const successes = await Promise.all(attempts);
    left = left.filter((_, at) => !successes[at]);
    return left.length === 0;
  };
}

export async function askAt<A extends AnyApi>(
  client: VirtualClient,
  port: number | undefined,
  api: A,
  version: number,
  body: EncodableRequestOf<A>,
): Promise<DecodedResponseOf<A> | undefined> {
  const connection = port === undefined ? undefined : await client.connect(port);
  const response = await connection
    ?.request(api, version, body, client.options.requestTimeoutMs)
    .catch(() => undefined);
  connection?.close();
  return response;
}
