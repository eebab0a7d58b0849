/**
 * A recovered partition reuses the offsets of its lost records, so a consumer that had read them would skip new ones.
 * Its group's offsets are rewound, and it is removed from the group. That makes it rejoin and read those offsets, which
 * matters because its own position can be ahead of them, and not every client checks leader epochs.
 */

import type { PartitionRecovery } from '../../admin-api/recovery.ts';
import { awaitsPromotion, MIRROR_GROUP_CONFIG, mirrorStateIn } from '../../std/mirror-configs.ts';
import {
  type CommittedOffset,
  commitOffsets,
  committedOffsets,
  GroupHasMembersError,
  pendingPartitions,
} from '../admin/group-positions.ts';
import { describeGroup, type GroupMember, listGroups, removeMembers } from '../admin/groups.ts';
import { describeConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { unlessRejected } from '../request-error.ts';
import { nameOf } from '../topic-partition.ts';

export interface RewoundGroup {
  readonly group: string;
  /** The committed offsets that it gets. */
  readonly partitions: readonly Pick<CommittedOffset, 'topic' | 'partition' | 'offset'>[];
  /** How many members have to rejoin. */
  readonly members: number;
  /** False in a dry run. */
  readonly isRewound: boolean;
}

interface Rewind {
  readonly offsets: readonly CommittedOffset[];
  readonly members: readonly GroupMember[];
}

/** Returns the groups that may have read lost records. The partitions should have no leaders yet. */
export async function rewindGroups(
  client: KafkaClient,
  partitions: readonly PartitionRecovery[],
  { isDryRun = false } = {},
): Promise<RewoundGroup[]> {
  if (partitions.length === 0) return [];
  const groups: RewoundGroup[] = [];
  for (const { group, type } of await listGroups(client)) {
    // A share group's progress is in the partition's own log, and goes back with it.
    if (type === 'share' || (await followsSource(client, group))) continue;
    const planned = await planRewind(client, group, partitions);
    if (planned === undefined) continue;
    const offsets = isDryRun ? planned.offsets : await rewind(client, group, partitions, planned);
    groups.push({ group, partitions: offsets, members: planned.members.length, isRewound: !isDryRun });
  }
  return groups;
}

export function firstNewOffset({ endOffset }: PartitionRecovery): number {
  return endOffset ?? 0;
}

/** Such a group has read nothing here, and only a mirror may commit its offsets. */
async function followsSource(client: KafkaClient, name: string): Promise<boolean> {
  const configs = await describeConfigs(client, { kind: 'group', name }, [MIRROR_GROUP_CONFIG]).catch(unlessRejected);
  return awaitsPromotion(mirrorStateIn(new Map(configs?.map((config) => [config.name, config.value]))));
}

/** A commit succeeds only in an empty group, so no member can be left with the offsets from before it. */
async function rewind(
  client: KafkaClient,
  group: string,
  partitions: readonly PartitionRecovery[],
  planned: Rewind,
): Promise<readonly CommittedOffset[]> {
  const untilMs = client.clock.monotonicMs() + client.timeoutMs;
  await removeMembers(client, group, planned.members);
  // The members could commit until they were removed.
  const latest = (await planRewind(client, group, partitions))?.offsets ?? [];
  const offsets = [...new Map([...planned.offsets, ...latest].map((each) => [nameOf(each), each])).values()];
  for (;;) {
    try {
      await commitOffsets(client, group, offsets);
      return offsets;
    } catch (error) {
      if (!(error instanceof GroupHasMembersError) || client.clock.monotonicMs() > untilMs) throw error;
      await removeMembers(client, group, (await describeGroup(client, group)).members);
    }
  }
}

/** Undefined if the group cannot have read lost records. */
async function planRewind(
  client: KafkaClient,
  group: string,
  partitions: readonly PartitionRecovery[],
): Promise<Rewind | undefined> {
  // In this order, an offset whose transaction commits meanwhile is seen at least once.
  const pending = new Set((await pendingPartitions(client, group, partitions)).map(nameOf));
  const committed = new Map((await committedOffsets(client, group)).map((each) => [nameOf(each), each.offset]));
  const { members } = await describeGroup(client, group);
  const assigned = new Set(members.flatMap((member) => member.partitions.map(nameOf)));
  const offsets = partitions.flatMap((each) => {
    const name = nameOf(each);
    const first = firstNewOffset(each);
    const offset = committed.get(name);
    // Without an offset, auto.offset.reset decides. Only in an empty partition do its two choices agree.
    const wouldSkip = offset === undefined ? first === 0 && assigned.has(name) : offset > first;
    // A commit supersedes the offset of an open transaction, which cannot be read.
    if (!wouldSkip && !pending.has(name)) return [];
    return { topic: each.topic, partition: each.partition, offset: Math.min(offset ?? 0, first) };
  });
  const isReading =
    members.length > 0 && partitions.map(nameOf).some((name) => committed.has(name) || assigned.has(name));
  return offsets.length > 0 || isReading ? { offsets, members } : undefined;
}
