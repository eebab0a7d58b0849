/** Reads a compacted partition's records from the backup, which still has those that compaction has removed. */
import type { BackupFolder } from './backup-folder.ts';
import type { BatchRun, PartitionSource } from './partition-source.ts';
import type { Extent } from './point.ts';

/** Like `source.read`, but prefers the `kept` extents. */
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
