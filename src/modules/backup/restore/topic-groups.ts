/** Reads the committed offsets of a restored topic from its backup. */

import type { GroupPositions, GroupPositionsPart } from '../../../admin-api/restore.ts';
import type { TopicSource } from '../../../broker/cluster/metadata/restored-topic.ts';
import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import type { RestoredLogs } from '../../../broker/partition/partition-extension.ts';
import { restoredState } from '../../../broker/partition/restored-partition.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../kafka-protocol/internal-topics.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import type { Point, PointRow } from '../../bucket/point.ts';
import { ConsumerOffsetsExtension } from '../../groups/consumer-offsets-extension.ts';
import { decodeGroupSnapshot } from '../../groups/group-command.ts';
import { readCommittedTransactions } from './committed-transactions.ts';
import { topicHold } from './hold-names.ts';
import { openPoint } from './open-point.ts';
import { pointMetadata } from './point-metadata.ts';

/** The target size of a response. A coordinator partition is never split across responses. */
const OFFSETS_MIN = 10_000;

/** `first` is the `next` of the previous response. */
export async function readGroupPositions(
  openStore: OpenStore,
  topic: { readonly topicId: string; readonly source: TopicSource },
  first: number,
  offsetsMin = OFFSETS_MIN,
): Promise<GroupPositionsPart> {
  const { origin, topicId } = topic.source;
  const { folder, point } = await openPoint(openStore, origin, topicHold(topic.topicId));
  const ends = new Map(point.rows.map((row) => [nameOf(row), row.logEndOffset]));
  const logs: RestoredLogs = {
    timeMs: origin.timeMs,
    forgetsProducers: true,
    committed: await readCommittedTransactions({ folder, point }),
    endOf: (topicId, partition) => ends.get(nameOf({ topicId, partition })) ?? 0,
  };
  const coordinators = coordinatorRows(point);
  const groups: GroupPositions[] = [];
  let count = 0;
  let next = first;
  while (next < coordinators.length && count < offsetsMin) {
    const { state, logEndOffset } = coordinators[next++]!;
    const restored = restoredState(await folder.readPlace(state), logEndOffset, new ConsumerOffsetsExtension(), logs);
    const { extension } = decodePartitionState(restored);
    if (extension.length === 0) continue;
    for (const { group, offsets } of decodeGroupSnapshot(extension)) {
      const found = offsets.filter(({ value }) => value.topicId === topicId);
      if (found.length === 0) continue;
      count += found.length;
      groups.push({
        group: group.groupId,
        offsets: found.map(({ partition, value: { offset, leaderEpoch, metadata } }) => ({
          partition,
          offset,
          leaderEpoch,
          metadata,
        })),
      });
    }
  }
  return { groups, next: next < coordinators.length ? next : undefined };
}

function coordinatorRows({ metadata, rows }: Point): readonly PointRow[] {
  const topicId = pointMetadata(metadata).topics.get(CONSUMER_OFFSETS_TOPIC)?.topicId;
  return rows.filter((row) => row.topicId === topicId);
}
