import { type Disk, isMissing, SECTOR_BYTES } from '../std/disk.ts';
import { decodeSegmentHeader } from './segment.ts';
import { SEGMENT_SUFFIX } from './segment-files.ts';

/** The store id in each readable segment header. Writes nothing, and tolerates a broker that is using the WAL. */
export async function segmentOwners(disk: Pick<Disk, 'list' | 'openFile'>): Promise<Uint8Array[]> {
  const owners: Uint8Array[] = [];
  for (const name of await disk.list('.')) {
    if (!name.endsWith(SEGMENT_SUFFIX)) continue;
    try {
      const file = await disk.openFile(name);
      const header = decodeSegmentHeader(await file.read(0, SECTOR_BYTES).finally(() => file.close()));
      if (typeof header !== 'string') owners.push(header.storeId);
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }
  return owners;
}
