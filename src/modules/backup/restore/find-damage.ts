import { rangeAt } from '../../../std/extent-bounds.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { isTiered } from '../../bucket/backup-keys.ts';
import type { Extent, ObjectRange } from '../../bucket/point.ts';
import { readInPieces } from '../../bucket/read-in-pieces.ts';
import { rebuildTieredList } from './rebuild-tiered-lists.ts';

/** Reads the range, and says how it is missing or corrupt, if it is. Rejects if the object store fails. */
export async function findDamage(folder: BackupFolder, place: ObjectRange): Promise<string | undefined> {
  try {
    for await (const _ of readInPieces(folder, place));
    return undefined;
  } catch (error) {
    return asDamage(error).message;
  }
}

/** Like {@link findDamage}, for the extent or list that ends at `to`. It rebuilds a list if that is possible. */
export async function findDamageBefore(
  folder: BackupFolder,
  entries: readonly Extent[],
  to: number,
): Promise<string | undefined> {
  const entry = rangeAt(entries, to - 1);
  if (entry?.list === undefined) return entry?.next === to ? findDamage(folder, entry) : undefined;
  const listed = await folder.readList(entry).catch(asDamage);
  if (!(listed instanceof BackupDamageError)) return findDamageBefore(folder, listed, to);
  return isTiered(entry.key) && (await rebuildTieredList(folder, entry)).isRebuilt ? undefined : listed.message;
}
