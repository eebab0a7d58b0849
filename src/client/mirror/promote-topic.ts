/** Ends the mirroring of a topic, so that producers can write to it. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { counted } from '../../std/counted.ts';
import { MIRROR_CONFIG, type MirrorConfigs } from '../../std/mirror-configs.ts';
import { alterConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { nameOf, partitionsOf } from '../topic-partition.ts';
import { awaitReady, type Patience } from './await-ready.ts';
import { type Clusters, MirrorStop, onSource } from './clusters.ts';
import { comparePartitions } from './compare-partitions.ts';
import { followTopic, readMirror } from './follow-topic.ts';

export async function requireMirror(target: KafkaClient, topic: string): Promise<MirrorConfigs> {
  const exists = (await target.metadata([topic])).topics[0]?.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const mirror = exists ? await readMirror(target, topic) : undefined;
  if (mirror === undefined)
    throw new Error(
      `Topic ${topic} is not a mirror in this cluster. flotilla mirror status lists those that are, and the groups`,
    );
  return mirror;
}

/** Returns the end offsets. */
export async function promoteTopic(clusters: Clusters, topic: string, patience: Patience): Promise<readonly number[]> {
  const { source, target } = clusters;
  const { servers } = await requireMirror(target, topic);
  const [theirs, ours] = await Promise.all([source.metadata([topic]).catch(onSource), target.metadata([topic])]);
  // The last changes to the configs may not have been copied yet.
  const followed = (await followTopic(clusters, { topic, theirs: theirs.topics[0], ours: ours.topics[0] }, servers))!;
  if (followed.mirror.promotedOffsets !== undefined) return followed.mirror.promotedOffsets;
  const isCompacted = followed.deleteRetentionMs !== undefined;
  async function look(): Promise<{ value: number[] } | { obstacle: string }> {
    const partitions = await partitionsOf(source, topic).catch(onSource);
    const compared = await comparePartitions(
      clusters,
      partitions.map((each) => ({ ...each, isCompacted, acceptsLoss: false })),
    );
    const ends: number[] = [];
    let lag = 0;
    for (const [at, bounds] of compared.entries()) {
      if (bounds instanceof MirrorStop) throw bounds;
      if (bounds instanceof Error) return { obstacle: bounds.message };
      if (bounds.sourceStable < bounds.sourceEnd)
        return {
          obstacle: `The source has an open transaction in ${nameOf(partitions[at]!)}. Stop its producer, and let it end or time out`,
        };
      lag += bounds.sourceEnd - bounds.end;
      ends.push(bounds.end);
    }
    if (lag === 0) return { value: ends };
    return {
      obstacle: `Topic ${topic} lacks ${counted(lag, 'offset')} of the source. Stop its producers there, and keep the mirror running`,
    };
  }
  const ends = await awaitReady(target, patience, look, `The source's topic ${topic} still grows. Stop its producers`);
  return storePromotion(target, topic, ends);
}

/** For a source that is gone. Returns the end offsets. */
export async function forceTopic(target: KafkaClient, topic: string): Promise<readonly number[]> {
  const { promotedOffsets } = await requireMirror(target, topic);
  return (
    promotedOffsets ??
    storePromotion(target, topic, await requireOffsets(target, await partitionsOf(target, topic), 'latest'))
  );
}

async function storePromotion(target: KafkaClient, topic: string, ends: readonly number[]): Promise<readonly number[]> {
  // After another promotion, the ends may include what producers have written since.
  const { promotedOffsets } = await requireMirror(target, topic);
  if (promotedOffsets !== undefined) return promotedOffsets;
  await alterConfigs(target, { kind: 'topic', name: topic }, [
    { name: MIRROR_CONFIG.promotedOffsets, value: ends.join() },
  ]);
  return ends;
}
