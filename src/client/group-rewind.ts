/**
 * A recovered partition reuses the offsets of its lost records. A group that had committed beyond the survivor's end
 * would skip the new records, so its offset is rewound to the first of them.
 */

import type { PartitionRecovery } from '../admin-api/recovery.ts';
import { offsetForLeaderEpochApi } from '../kafka-protocol/messages/offset-for-leader-epoch.ts';
import { eraOf, firstTermOf } from '../std/term-era.ts';
import { type CommittedOffset, commitOffsets, committedOffsets, GroupHasMembersError } from './group-positions.ts';
import { listGroups } from './groups.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';
import { nameOf, type TopicPartition } from './topic-partition.ts';

export interface RewoundGroup {
  readonly group: string;
  readonly partitions: readonly (TopicPartition & { readonly offset: number })[];
  /** False if the group has members, which have to find the end of the log themselves. */
  readonly isRewound: boolean;
}

interface Move {
  readonly from: number;
  readonly to: number;
}

export class GroupRewind {
  readonly #client: KafkaClient;
  /** What {@link toSurvivors} did, by group and partition. */
  readonly #moves = new Map<string, Move>();

  constructor(client: KafkaClient) {
    this.#client = client;
  }

  /** For leaderless partitions. A survivor may have more records than it reports, so this can rewind too far. */
  async toSurvivors(partitions: readonly PartitionRecovery[]): Promise<void> {
    const ends = new Map<string, number>();
    for (const each of partitions) {
      const end = each.action === 'empty' ? 0 : each.endOffset;
      if (end !== null) ends.set(nameOf(each), end);
    }
    for await (const { group, offsets } of this.#offsetsIn(new Set(ends.keys()))) {
      const beyond = offsets.filter((each) => each.offset > ends.get(nameOf(each))!);
      const moved = beyond.map((each) => ({ ...each, offset: ends.get(nameOf(each))! }));
      if (!(await commit(this.#client, group, moved))) continue;
      for (const each of beyond)
        this.#moves.set(keyOf(group, each), { from: each.offset, to: ends.get(nameOf(each))! });
    }
  }

  /** For partitions that have a leader again. Returns the groups that had read lost records. */
  async toFirstNewRecords(recovered: readonly TopicPartition[]): Promise<RewoundGroup[]> {
    const firstNew = new Map<string, number>();
    const rewound: RewoundGroup[] = [];
    for await (const { group, offsets } of this.#offsetsIn(new Set(recovered.map(nameOf)))) {
      const partitions: CommittedOffset[] = [];
      const changed: CommittedOffset[] = [];
      for (const each of offsets) {
        const first = firstNew.get(nameOf(each)) ?? (await firstNewOffset(this.#client, each));
        firstNew.set(nameOf(each), first);
        const move = this.#moves.get(keyOf(group, each));
        const read = move?.to === each.offset ? move.from : each.offset;
        const offset = Math.min(read, first);
        if (read > first) partitions.push({ ...each, offset });
        if (offset !== each.offset) changed.push({ ...each, offset });
      }
      const isRewound = await commit(this.#client, group, changed);
      if (partitions.length > 0) rewound.push({ group, partitions, isRewound });
    }
    return rewound;
  }

  async *#offsetsIn(names: ReadonlySet<string>): AsyncGenerator<{ group: string; offsets: CommittedOffset[] }> {
    if (names.size === 0) return;
    for (const { group } of await listGroups(this.#client)) {
      const offsets = await committedOffsets(this.#client, group);
      yield { group, offsets: offsets.filter((each) => names.has(nameOf(each))) };
    }
  }
}

function keyOf(group: string, place: TopicPartition): string {
  return `${nameOf(place)} ${group}`;
}

/** The first offset of the newest era of leader epochs. The log end will not do: producers may have written since. */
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
  if (endOffset < 0) throw new Error(`${nameOf(place)} did not report where its new records start`);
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
