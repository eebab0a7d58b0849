/** Keeps a data directory to its owner: records of all topics are in it. */
import { chmod, lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

export const PRIVATE_DIRECTORY = 0o700;
export const PRIVATE_FILE = 0o600;
const OTHERS = 0o077;
/** What a data directory may hold besides data, such as `.git` or a volume's `lost+found`. */
const NOT_OURS = /^\.|^lost\+found$|(?<!^broker)\.lock$/;

/**
 * Takes the access that others have to `directory` and all in it, as an older version or a restored copy left it. Gives what stays open to them, which is not ours to change: the
 * root of a mounted volume that belongs to somebody else, or a file system without owners.
 */
export async function makePrivate(directory: string): Promise<string[]> {
  if (!isOpen(await lstat(directory))) return [];
  const left: string[] = [];
  await closeTree(directory, left, (name) => !NOT_OURS.test(name));
  return left;
}

/** The directory itself comes last: as long as it is open, not everything in it may have been closed. */
async function closeTree(path: string, left: string[], isOurs = (_name: string) => true): Promise<void> {
  try {
    const stats = await lstat(path);
    if (stats.isDirectory()) {
      for (const name of (await readdir(path)).filter(isOurs)) await closeTree(join(path, name), left);
    } else if (!stats.isFile()) return;
    if (!isOpen(stats)) return;
    await chmod(path, stats.isDirectory() ? PRIVATE_DIRECTORY : PRIVATE_FILE);
    if (isOpen(await lstat(path))) left.push(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') left.push(path);
  }
}

function isOpen({ mode }: { readonly mode: number }): boolean {
  return (mode & OTHERS) !== 0;
}
