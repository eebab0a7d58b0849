/** Evicts files from the page cache. This needs only read permission. */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** All files below a directory that have `part` in their path. */
export async function evictFiles(directory: string, part: string): Promise<void> {
  // Dirty pages cannot be evicted.
  await run('sync');
  const files = filesBelow(directory).filter((path) => path.includes(part));
  for (const file of files) {
    // With count=0, dd evicts the whole file.
    await run('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']).catch((error: unknown) => {
      if (existsSync(file)) throw error;
    });
  }
}

/** The brokers keep running, and may remove a deleted topic's directory at any time. */
export function filesBelow(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return filesBelow(path);
      return entry.isFile() ? [path] : [];
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
