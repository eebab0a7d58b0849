/** Restricts a data directory to its owner, because it holds the records of all topics. */
import { chmod, lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

export const PRIVATE_DIRECTORY = 0o700;
export const PRIVATE_FILE = 0o600;
const OTHERS = 0o077;
/** Foreign entries that are left alone, such as `.git` or a volume's `lost+found`. */
const NOT_OURS = /^\.|^lost\+found$|(?<!^broker)\.lock$/;

/**
 * Removes group and other permissions, which an older release or a restored copy may have left. Returns the paths where
 * that failed, such as a volume root with another owner, or a file system without modes.
 */
export async function makePrivate(directory: string, platform: NodeJS.Platform = process.platform): Promise<string[]> {
  // Windows has ACLs instead of modes, and a directory inherits them.
  if (platform === 'win32' || !isOpen(await lstat(directory))) return [];
  const left: string[] = [];
  await closeTree(directory, left, (name) => !NOT_OURS.test(name));
  return left;
}

/** Changes a directory last, so that a private directory implies private contents. */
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
