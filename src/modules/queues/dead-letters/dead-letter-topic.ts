/**
 * Finds a dead-letter topic and writes to it. Brokers write without a client's permissions, so the topic must carry the
 * cluster's prefix and its owner's consent (KIP-1191).
 */
import { type Advice, advise } from '../../../admin-api/finding.ts';
import { int32, remainingBytes, struct, uuid, versioned } from '../../../broker/calls/binary.ts';
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BrokerConfig } from '../../../broker/config/broker-config.ts';
import { clusterWide, TOPIC_CONFIGS } from '../../../broker/config/topic-config.ts';
import { ledPartition } from '../../../broker/handlers/partition-access.ts';
import type { ProduceResult } from '../../../broker/partition/partition-log.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { produceApi } from '../../../kafka-protocol/messages/produce.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { ShareHost } from '../share-host.ts';

const ENABLE = 'errors.deadletterqueue.group.enable';
/** Long, because a write that times out is repeated, and may then be stored twice. */
const WRITE_TIMEOUT_MS = 30_000;

/** Why dead letters cannot be written. */
export interface Obstacle extends Advice {
  readonly cause: string;
}

interface Write {
  readonly topicId: string;
  readonly partition: number;
  readonly batch: Uint8Array;
}

type Written = Pick<ProduceResult, 'errorCode' | 'errorMessage'>;

export const WRITE_DEAD_LETTERS = definePeerService({
  name: 'shares.deadLetters',
  request: versioned(struct<Write>({ topicId: uuid, partition: int32, batch: remainingBytes })),
  response: json<Written>(),
});

export async function findDeadLetterTopic(
  cluster: Cluster,
  config: BrokerConfig,
  name: string,
  { groupId, log }: ShareHost,
): Promise<TopicImage | Obstacle> {
  const ofAll = cluster.image.brokerConfigs.get('');
  const prefix = clusterWide('errors.deadletterqueue.topic.name.prefix', ofAll, config);
  if (!name.startsWith(prefix) || name === log.topic) {
    const why =
      name === log.topic
        ? 'is the topic that the group reads'
        : `does not start with errors.deadletterqueue.topic.name.prefix=${prefix}`;
    const command = flotillaCommand('configs', 'set', '--group', groupId, 'errors.deadletterqueue.topic.name=TOPIC');
    return { cause: `The dead-letter topic ${name} ${why}`, ...advise('Choose another topic', command) };
  }
  if (
    !cluster.image.topics.has(name) &&
    clusterWide('errors.deadletterqueue.auto.create.topics.enable', ofAll, config)
  ) {
    const wanted = {
      name,
      partitionCount: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [{ name: ENABLE, value: 'true' }],
    };
    await cluster.createTopics([wanted], { validateOnly: false, timeoutMs: WRITE_TIMEOUT_MS });
  }
  const topic = cluster.image.topics.get(name);
  if (topic === undefined) {
    const command = flotillaCommand('topics', 'create', { operand: name }, '--config', `${ENABLE}=true`);
    return { cause: `The dead-letter topic ${name} does not exist`, ...advise('Create it', command) };
  }
  if (TOPIC_CONFIGS[ENABLE].parse(topic.configs.get(ENABLE) ?? 'false')) return topic;
  const command = flotillaCommand('topics', 'alter', { operand: name }, `${ENABLE}=true`);
  return { cause: `Topic ${name} does not allow dead letters`, ...advise('Allow them', command) };
}

/** As in Kafka, the letters of one source partition go to one partition. */
export async function sendDeadLetters(
  { routes }: Cluster,
  topic: TopicImage,
  sourcePartition: number,
  batch: Uint8Array,
): Promise<Written> {
  const { partition, groupId } = topic.partitions[sourcePartition % topic.partitions.length]!;
  const offline = (errorMessage: string): Written => ({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE, errorMessage });
  const leader = routes.leaderOf(groupId)?.leader;
  if (leader === undefined) return offline(`Partition ${partition} has no leader`);
  const write = { topicId: topic.topicId, partition, batch };
  return WRITE_DEAD_LETTERS.call(routes, leader, write, WRITE_TIMEOUT_MS).catch((error) => offline(messageOf(error)));
}

/** The leader's side. `refusal` is why the whole cluster rejects writes, if it does. */
export async function storeDeadLetters(
  cluster: Cluster,
  { topicId, partition, batch }: Write,
  refusal: string | undefined,
): Promise<Written> {
  if (refusal !== undefined) return { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, errorMessage: refusal };
  const access = ledPartition(cluster, cluster.image.topicById(topicId), partition, -1);
  if (access.kind === 'error') return { errorCode: access.errorCode, errorMessage: null };
  const options = { acks: -1, timeoutMs: WRITE_TIMEOUT_MS, apiVersion: produceApi.versions.max } as const;
  const { errorCode, errorMessage } = await new Promise<ProduceResult>((done) =>
    access.log.produce(Buffer.from(batch), options, done),
  );
  return { errorCode, errorMessage };
}
