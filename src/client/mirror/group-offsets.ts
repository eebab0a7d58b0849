/** The offsets and the state of a mirrored group. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../kafka-protocol/messages/offset-fetch.ts';
import { MIRROR_GROUP_CONFIG, type MirrorGroupState, mirrorStateIn } from '../../std/mirror-configs.ts';
import { committedOffsets } from '../admin/group-positions.ts';
import { describeGroup } from '../admin/groups.ts';
import { alterConfigs, latestConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectGranted } from '../request-error.ts';
import { byName, nameOf, perTopic, type TopicPartition } from '../topic-partition.ts';
import { MirrorStop } from './clusters.ts';

/** It has no leader epoch, because those of another cluster would make consumers reset their positions. */
export interface GroupOffset extends TopicPartition {
  readonly offset: number;
  readonly metadata: string;
}

export interface SourceOffsets {
  readonly offsets: readonly GroupOffset[];
  /** An open transaction has further ones. */
  readonly arePending: boolean;
}

export async function readGroupOffsets(client: KafkaClient, group: string): Promise<SourceOffsets> {
  const { errorCode, topics } = await client.askCoordinator(group, {
    api: offsetFetchApi,
    body: { groupId: group, topics: null, requireStable: true },
    maxVersion: 7,
    codeOf: (response) => response.errorCode,
  });
  expectGranted(`Committed offsets of group ${group}`, 'Describe on the group', errorCode);
  const all = topics.flatMap(({ name: topic, partitions }) => partitions.map((each) => ({ topic, ...each })));
  const offsets = all
    .filter(({ committedOffset }) => committedOffset >= 0)
    .map(({ topic, partitionIndex: partition, committedOffset: offset, metadata }) => ({
      topic,
      partition,
      offset,
      metadata: metadata ?? '',
    }));
  return { offsets: offsets.sort(byName), arePending: all.some((each) => each.errorCode !== ErrorCode.NONE) };
}

/** The coordinator rejects this unless the group is in that state. */
export async function storeGroupOffsets(
  target: KafkaClient,
  group: string,
  mirrorState: MirrorGroupState,
  offsets: readonly GroupOffset[],
): Promise<void> {
  if (offsets.length === 0) return;
  const topics = perTopic(offsets, ({ partition, offset, metadata }) => ({
    partitionIndex: partition,
    committedOffset: offset,
    committedMetadata: metadata,
  }));
  const response = await target.askCoordinator(group, {
    api: offsetCommitApi,
    maxVersion: 9,
    body: { groupId: group, memberId: '', topics, mirrorState },
    codeOf: (answer) => answer.topics[0]?.partitions[0]?.errorCode,
  });
  for (const { name: topic, partitions } of response.topics) {
    for (const { partitionIndex: partition, errorCode } of partitions)
      expectGranted(
        `Offset of group ${group} in ${nameOf({ topic, partition })}`,
        'Read on the group and the topic',
        errorCode,
      );
  }
}

export async function readGroupState(target: KafkaClient, group: string): Promise<MirrorGroupState> {
  const configs = await latestConfigs(target, { kind: 'group', name: group });
  return mirrorStateIn(new Map(configs.map(({ name, value }) => [name, value])));
}

export function setGroupState(target: KafkaClient, group: string, state: MirrorGroupState): Promise<void> {
  return alterConfigs(target, { kind: 'group', name: group }, [{ name: MIRROR_GROUP_CONFIG, value: state }]);
}

/** A group that has run on the target is never held up or overwritten. */
export async function expectUnused(target: KafkaClient, group: string): Promise<void> {
  const [{ members, type }, offsets] = await Promise.all([
    describeGroup(target, group),
    committedOffsets(target, group),
  ]);
  if (members.length + offsets.length === 0 && type !== 'share') return;
  // Another mirror may have begun to follow it meanwhile.
  if ((await readGroupState(target, group)) !== 'none') return;
  throw new MirrorStop(
    `Group ${group} has members or offsets of its own here`,
    'If it has started by mistake, stop it and delete it here. Otherwise leave it out of --groups',
  );
}
