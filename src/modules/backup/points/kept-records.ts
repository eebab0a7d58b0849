/** Reads records partly from a log and partly from its backup, which still has what compaction has removed. */
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import type { Extent } from '../../bucket/point.ts';
import type { BatchRun, PartitionSource } from './partition-source.ts';

/** Like `source.read`, but prefers the `kept` extents, which still have the records that compaction has removed. */
export function withKept(
  source: PartitionSource,
  folder: BackupFolder,
  kept: readonly Extent[],
): PartitionSource['read'] {
  return async (from, to): Promise<BatchRun | undefined> => {
    const extent = kept.find(({ base, next }) => base <= from && from < next);
    if (extent === undefined) return source.read(from, to);
    if (from < source.logStartOffset) return undefined;
    const { base, next } = extent;
    return { base, next, bytes: await folder.readPlace(extent) };
  };
}

/**
 * Like `source.read`, but the batches from `offset` on come from the extent `last`. The log may have lost their
 * tombstones since earlier extents were refreshed.
 */
export async function refreshedBelow(
  source: PartitionSource,
  folder: BackupFolder,
  offset: number,
  last: Extent,
): Promise<PartitionSource['read']> {
  if (last.next <= offset) return (from, to) => source.read(from, to);
  const rest = source.restOf({ base: last.base, next: last.next, bytes: await folder.readPlace(last) }, offset);
  return async (from, to): Promise<BatchRun | undefined> => {
    if (from < rest.base) return source.read(from, Math.min(to, rest.base));
    return from < source.logStartOffset ? undefined : rest;
  };
}
