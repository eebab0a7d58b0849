import { mkdir } from 'node:fs/promises';
import { dirname, resolve, toNamespacedPath } from 'node:path';
import { syncFolders } from './sync-directory.ts';

/** Like `mkdir -p`. It also syncs the parents, or a power loss could take the directory with all that was synced in it. */
export async function makeDurableDirectory(path: string, mode?: number): Promise<void> {
  const directory = toNamespacedPath(resolve(path));
  const topmost = await mkdir(directory, { recursive: true, mode });
  if (topmost !== undefined) await syncFolders(dirname(directory), dirname(toNamespacedPath(topmost)));
}
