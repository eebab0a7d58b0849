import type { NamedHole } from '../../admin-api/restore.ts';
import type { MetadataState } from '../../broker/cluster/metadata-state.ts';
import { decodePartitionState } from '../../broker/partition/partition-checkpoint.ts';
import type { Environment } from '../../std/environment.ts';
import { checkPoint, type FoundPoint } from '../remote/backup/restorable-point.ts';
import { type Hole, type RepairedPoint, repairPoint } from './repair-point.ts';

export interface LookOptions {
  readonly environment: Environment;
  /** What is missing or damaged is left out, and named. All of the point is read then. */
  readonly skipsDamaged: boolean;
  /** Nothing is created, not even in the backup. */
  readonly isCheck: boolean;
}

/** Before anything is created. Rejects with a sentence for people if something is missing, unless that is skipped. */
export async function lookAtPoint(found: FoundPoint, options: LookOptions): Promise<RepairedPoint> {
  if (options.skipsDamaged) return repairPoint(found, options);
  await checkPoint(found, (_, state) => void decodePartitionState(state));
  return { point: found.point, holes: [] };
}

export function describeHoles(holes: readonly Hole[], captured: MetadataState): NamedHole[] {
  return holes.map(({ topicId, ...hole }) => ({ topic: captured.topicById(topicId)?.name ?? topicId, ...hole }));
}
