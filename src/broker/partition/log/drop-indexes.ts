import type { Disk } from '../../../std/disk.ts';
import { PARTITIONS_DIRECTORY } from './replica-directory.ts';

/** Startup writes a few small files. */
const START_BYTES = 16 * 1024;
const INDEX_FILE = /\.(time)?index$/;

/**
 * Frees space to start on a full disk by removing index files, which are rebuilt later. Call before opening any
 * partition. Returns the number of files removed.
 */
export async function dropIndexes(disk: Disk): Promise<number> {
  const hasRoom = async (): Promise<boolean> => (await disk.space()).freeBytes >= START_BYTES;
  if (await hasRoom()) return 0;
  let removed = 0;
  for (const replica of await disk.list(PARTITIONS_DIRECTORY)) {
    const directory = `${PARTITIONS_DIRECTORY}/${replica}`;
    for (const name of await disk.list(directory)) {
      if (!INDEX_FILE.test(name)) continue;
      await disk.removeFile(`${directory}/${name}`);
      await disk.syncDirectory(directory);
      removed++;
      if (await hasRoom()) return removed;
    }
  }
  return removed;
}
