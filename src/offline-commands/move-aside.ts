import { dirname, join } from 'node:path';
import { NodeDisk } from '../node/disk/node-disk.ts';

/** Brokers of every version ignore a name that starts with a dot. */
export const ASIDE_PREFIX = '.set-aside-';

export type Say = (line: string) => void;

/**
 * Moves files of a directory into a new folder inside it, because its parent may be read-only or another volume. Each
 * move is durable before the next begins.
 */
export async function moveAside(directory: string, names: readonly string[], say: Say): Promise<void> {
  if (names.length === 0) return;
  const disk = await NodeDisk.at(directory);
  const taken = await disk.list('.');
  let number = 1;
  while (taken.includes(ASIDE_PREFIX + number)) number++;
  const folder = ASIDE_PREFIX + number;
  for (const name of names) {
    const target = join(folder, name);
    await disk.makeDirectory(dirname(target));
    await disk.rename(name, target);
    for (const parent of [dirname(target), dirname(name)]) await disk.syncDirectory(parent);
  }
  say(`Moved ${names.length === 1 ? names[0] : 'the old files'} aside to ${join(directory, folder)}`);
}
