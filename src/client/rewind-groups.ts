/**
 * A recovered partition gives the offsets of its lost records to new ones. A group that had committed beyond the
 * survivor's end would skip these, so its offset moves back to the first of them.
 */
import { offsetForLeaderEpochApi } from '../kafka-protocol/messages/offset-for-leader-epoch.ts';
import { eraOf, firstTermOf } from '../std/term-era.ts';
import { commitOffsets, committedOffsets, GroupHasMembersError } from './group-positions.ts';
import { listGroups } from './groups.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';
import { nameOf, type TopicPartition } from './topic-partition.ts';

export interface RewoundGroup {
  readonly group: string;
  readonly partitions: readonly (TopicPartition & { readonly offset: number })[];
  /** False: it has members, which find the end of the log by themselves. */
  readonly isRewound: boolean;
}

export async function rewindGroups(client: KafkaClient, recovered: readonly TopicPartition[]): Promise<RewoundGroup[]> {
  if (recovered.length === 0) return [];
  const names = new Set(recovered.map(nameOf));
  const firstNew = new Map<string, number>();
  const rewound: RewoundGroup[] = [];
  for (const { group } of await listGroups(client)) {
    const partitions: RewoundGroup['partitions'][number][] = [];
    for (const { topic, partition, offset } of await committedOffsets(client, group)) {
      const name = nameOf({ topic, partition });
      if (!names.has(name)) continue;
      const first = firstNew.get(name) ?? (await firstNewOffset(client, { topic, partition }));
      firstNew.set(name, first);
      if (offset > first) partitions.push({ topic, partition, offset: first });
    }
    if (partitions.length > 0) rewound.push({ group, partitions, isRewound: await commit(client, group, partitions) });
  }
  return rewound;
}

/** Where the newest era of leader epochs starts. Producers may have written to the partition since. */
async function firstNewOffset(client: KafkaClient, place: TopicPartition): Promise<number> {
  const { topic, partition } = place;
  const { topics } = await client.metadata([topic]);
  const epoch = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderEpoch ?? 0;
  const leaderEpoch = firstTermOf(eraOf(epoch)) - 1;
  const answer = await client.askLeader(topic, partition, {
    api: offsetForLeaderEpochApi,
    body: { topics: [{ topic, partitions: [{ partition, leaderEpoch }] }] },
    codeOf: (response) => response.topics[0]?.partitions[0]?.errorCode,
  });
  const { errorCode, endOffset } = answer.topics[0]!.partitions[0]!;
  expectNone(`The recovered end of ${nameOf(place)}`, errorCode);
  if (endOffset < 0) throw new Error(`${nameOf(place)} does not say where its new records start`);
  return endOffset;
}

async function commit(client: KafkaClient, group: string, offsets: RewoundGroup['partitions']): Promise<boolean> {
  try {
    await commitOffsets(client, group, offsets);
    return true;
  } catch (error) {
    if (error instanceof GroupHasMembersError) return false;
    throw error;
  }
}
