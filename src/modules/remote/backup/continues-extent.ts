import { RECORD_BATCH_HEADER_BYTES } from '../../../kafka-protocol/record-batch.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { BackupFolder } from './backup-folder.ts';
import type { PartitionSource } from './partition-source.ts';
import type { Extent } from './point.ts';

/**
 * Whether the log has the batch with which `extent` ends; undefined if unknown. After a rollback of all disks, the log
 * can have different records at the same offsets, even in the same term. Rejects if the store is unavailable.
 */
export async function continuesExtent(
  source: PartitionSource,
  folder: BackupFolder,
  extent: Extent,
): Promise<boolean | undefined> {
  const { key, position, sizeBytes, next } = extent;
  const run = await source.read(next - 1, next).catch(() => undefined);
  if (run === undefined || (source.compacted?.to ?? 0) > run.base) return undefined;
  if (run.next !== next || run.bytes.length > sizeBytes) return false;
  // The header is enough: it has the batch's offset, length, epoch and checksum.
  const own = run.bytes.subarray(0, RECORD_BATCH_HEADER_BYTES);
  const from = position + sizeBytes - run.bytes.length;
  const stored = await folder.store.read(folder.keyOf(key), { from, to: from + own.length }).catch((error: unknown) => {
    if (error instanceof ObjectStoreError && error.kind !== 'unavailable') return undefined;
    throw error;
  });
  return stored?.length === own.length ? Buffer.compare(stored, own) === 0 : undefined;
}
