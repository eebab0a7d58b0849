/** Evicts files from the page cache. This needs only read permission. */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** All files below a directory that have `part` in their path. */
export async function evictFiles(directory: string, part: string): Promise<void> {
  // Dirty pages cannot be evicted.
  await run('sync');
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => path.includes(part));
  for (const file of files) {
    // With count=0, dd evicts the whole file.
    await run('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
  }
}
