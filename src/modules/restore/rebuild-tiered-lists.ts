import pMap from 'p-map';
import { Semaphore } from '../../std/semaphore.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../remote/backup/backup-folder.ts';
import { isTiered } from '../remote/backup/backup-keys.ts';
import { countOf, type Extent } from '../remote/backup/point.ts';
import type { FoundPoint } from '../remote/backup/restorable-point.ts';
import { rebuildList } from '../remote/tier/rebuild-list.ts';

const ROWS_AT_ONCE = 8;

/** Rebuilds the missing or corrupt lists of tiered storage that a point refers to. Their own cluster may be gone. */
export async function rebuildTieredLists({ folder, point }: FoundPoint, isCheck: boolean): Promise<void> {
  const turns = new Semaphore(1);
  async function visit(entries: readonly Extent[]): Promise<void> {
    for (const entry of entries.filter(({ key, list }) => list && (list.height === 2 || isTiered(key)))) {
      const listed = await folder.readList(entry).catch(asDamage);
      if (!(listed instanceof BackupDamageError)) await visit(listed);
      else if (!isTiered(entry.key)) continue;
      else if (isCheck)
        throw new Error(`${listed.message}. Without --dry-run, the restore first tries to rebuild it from its objects`);
      else await turns.run(() => rebuildTieredList(folder, entry));
    }
  }
  await pMap(point.rows, ({ extents }) => visit(extents), { concurrency: ROWS_AT_ONCE });
}

/** Returns false if one of the list's objects is missing or corrupt too. */
export async function rebuildTieredList(folder: BackupFolder, list: Extent): Promise<boolean> {
  const source = { store: folder.store, prefix: folder.keyOf('') };
  return (await rebuildList(source, { ...list, count: countOf(list) })).isRebuilt;
}
