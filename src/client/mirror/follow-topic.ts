/** Makes the target's topic a mirror of the source's, with its partitions and configs. It can be repeated at any time. */
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { MIRROR_CONFIG, type MirrorConfigs, mirrorIn } from '../../std/mirror-configs.ts';
import { alterConfigs, type Config, describeConfigs, latestConfigs } from '../configs.ts';
import type { KafkaClient, Metadata } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { expectGranted, RequestError } from '../request-error.ts';
import { partitionsOf } from '../topic-partition.ts';
import { createTopic, setPartitionCount } from '../topics.ts';
import { type Clusters, MirrorStop, onSource } from './clusters.ts';
import { startOver } from './compare-partitions.ts';
import { configChanges, followConfigs } from './follow-configs.ts';

export type TopicMetadata = Metadata['topics'][number];

export interface FollowedTopic {
  readonly topic: string;
  readonly mirror: MirrorConfigs;
  /** Those of the source. A promoted topic has none once its source is gone. */
  readonly partitionCount: number;
  /** Undefined unless the source is compacted. */
  readonly deleteRetentionMs: number | undefined;
  /** The configs that could not be copied. */
  readonly notes: readonly string[];
}

export interface TopicPair {
  readonly topic: string;
  readonly theirs: TopicMetadata | undefined;
  readonly ours: TopicMetadata | undefined;
}

/** Undefined if the topic has never been a mirror. */
export async function readMirror(target: KafkaClient, topic: string): Promise<MirrorConfigs | undefined> {
  return mirrorIn(byName(await latestConfigs(target, { kind: 'topic', name: topic })));
}

/** Undefined if the source has no such topic, and the target's is not a mirror. `servers` are the source's. */
export async function followTopic(
  clusters: Clusters,
  pair: TopicPair,
  servers: string,
): Promise<FollowedTopic | undefined> {
  const { source, target } = clusters;
  const { topic, theirs, ours } = pair;
  const resource = { kind: 'topic', name: topic } as const;
  if (theirs !== undefined) expectGranted(`On the source: Topic ${topic}`, 'Read on the topic', theirs.errorCode);
  if (theirs?.topicId === ZERO_UUID)
    throw new MirrorStop(
      `The source has no id for topic ${topic}`,
      'It needs Kafka 2.8 or later, and that inter.broker.protocol.version',
    );
  const readTheirs = (): Promise<Config[]> => describeConfigs(source, resource).catch(onSource);
  if (ours === undefined && theirs !== undefined) {
    // A topic whose configs cannot be read is not created.
    await readTheirs();
    const configs = firstConfigs(target, theirs, servers);
    await createTopic(target, topic, { partitions: theirs.partitions.length, configs }).catch(
      unless(ErrorCode.TOPIC_ALREADY_EXISTS),
    );
  }
  const ownConfigs = await latestConfigs(target, resource);
  const mirror = mirrorIn(byName(ownConfigs)) ?? (theirs && (await adopt(target, topic, theirs, servers)));
  if (mirror === undefined) return undefined;
  const isSame = theirs?.topicId === mirror.topicId;
  const followed = { topic, mirror, partitionCount: isSame ? theirs.partitions.length : 0 };
  if (mirror.promotedOffsets !== undefined) return { ...followed, deleteRetentionMs: undefined, notes: [] };
  if (!isSame) {
    const cause = theirs
      ? `The source's topic ${topic} is not the one that was copied: it was created again, or this is another cluster`
      : `The source no longer has topic ${topic}, or hides it`;
    throw new MirrorStop(cause, startOver(topic));
  }
  const theirConfigs = await readTheirs();
  const notes = await followConfigs(target, topic, configChanges(theirConfigs, ownConfigs));
  const count = (await partitionsOf(target, topic)).length;
  if (count > followed.partitionCount)
    throw new MirrorStop(
      `Topic ${topic} has ${count} partitions, and the source's only ${followed.partitionCount}`,
      'Add the same number on the source',
    );
  if (count < followed.partitionCount)
    await setPartitionCount(target, topic, followed.partitionCount, { isForced: true }).catch(
      unless(ErrorCode.INVALID_PARTITIONS),
    );
  const effective = byName(theirConfigs);
  const isCompacted = effective.get('cleanup.policy')?.includes('compact') === true;
  return {
    ...followed,
    deleteRetentionMs: isCompacted ? Number(effective.get('delete.retention.ms')) : undefined,
    notes,
  };
}

async function adopt(
  target: KafkaClient,
  topic: string,
  theirs: TopicMetadata,
  servers: string,
): Promise<MirrorConfigs> {
  const partitions = await partitionsOf(target, topic);
  const hasRecords = (await requireOffsets(target, partitions, 'latest')).some((end) => end > 0);
  if (hasRecords || partitions.length > theirs.partitions.length) {
    const cause = `Topic ${topic} exists here already, and has ${hasRecords ? 'other records' : "more partitions than the source's"}`;
    throw new MirrorStop(cause, 'Leave it out of --topics. Or save what it has, and then delete it here');
  }
  const configs = firstConfigs(target, theirs, servers);
  await alterConfigs(target, { kind: 'topic', name: topic }, configs);
  return mirrorIn(byName(configs))!;
}

function firstConfigs(
  target: KafkaClient,
  { topicId }: TopicMetadata,
  servers: string,
): { name: string; value: string }[] {
  return [
    { name: MIRROR_CONFIG.topicId, value: topicId },
    { name: MIRROR_CONFIG.servers, value: servers },
    { name: MIRROR_CONFIG.syncedMs, value: `${Math.floor(target.clock.wallMs())}` },
  ];
}

function byName(configs: readonly Pick<Config, 'name' | 'value'>[]): Map<string, string | null> {
  return new Map(configs.map(({ name, value }) => [name, value]));
}

/** Another mirror may have been faster. */
function unless(code: ErrorCode): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof RequestError && error.code === code)) throw error;
  };
}
