import type { GroupSeed } from '../../raft/raft-group.ts';
import type { MetadataImage, PartitionPlacement } from './metadata-image.ts';
import { isRestored } from './restored-from.ts';

/** The starting point of a restored partition's first replicas. */
export interface PartitionOrigin {
  readonly seed: GroupSeed;
  readonly pauseMs: number;
}

/** Undefined unless the partition was restored from a backup. */
export function originOf(
  { restored, restoredTopics }: Pick<MetadataImage, 'restored' | 'restoredTopics'>,
  topicId: string,
  { groupId, partition }: Pick<PartitionPlacement, 'groupId' | 'partition'>,
): PartitionOrigin | undefined {
  const topic = restoredTopics.get(topicId);
  if (topic !== undefined && partition < topic.partitions) return { seed: topic.origin.seed, pauseMs: topic.pauseMs };
  return restored !== undefined && isRestored(restored, groupId) ? restored : undefined;
}
