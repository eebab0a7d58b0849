import type { NamedHole } from '../../../admin-api/restore.ts';
import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { checkUnheldPoint, type FoundPoint } from '../points/restorable-point.ts';
import { rebuildTieredLists } from './rebuild-tiered-lists.ts';
import { type Hole, type RepairedPoint, type RepairOptions, repairPoint } from './repair-point.ts';

export interface LookOptions extends RepairOptions {
  /** Reads all data, and skips and reports what is missing or corrupt. */
  readonly skipsDamaged: boolean;
}

/** Checks a point before a restore. Rejects with a user-facing error on missing data, unless it is skipped. */
export async function checkOrRepairPoint(found: FoundPoint, options: LookOptions): Promise<RepairedPoint> {
  const survivors = await rebuildTieredLists(found, options.isCheck);
  if (options.skipsDamaged) return repairPoint(found, options, survivors);
  await checkUnheldPoint(found, (_, state) => void decodePartitionState(state));
  return { point: found.point, holes: [] };
}

export function describeHoles(holes: readonly Hole[], captured: MetadataState): NamedHole[] {
  return holes.map(({ topicId, ...hole }) => ({ topic: captured.topicById(topicId)?.name ?? topicId, ...hole }));
}
