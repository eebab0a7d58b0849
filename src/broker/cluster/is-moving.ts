import type { PartitionPlacement } from './metadata-image.ts';

/** The partition has a target that its group has not reported as reached. */
export function isMoving({ movedFrom, removing }: PartitionPlacement): boolean {
  return movedFrom !== undefined || removing.length > 0;
}
