import type { PartitionPlacement } from './metadata-image.ts';

/** Whether a reassignment is in progress. */
export function isMoving({ movedFrom, removing }: PartitionPlacement): boolean {
  return movedFrom !== undefined || removing.length > 0;
}
