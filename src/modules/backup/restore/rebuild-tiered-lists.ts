import pMap from 'p-map';
import { Semaphore } from '../../../std/semaphore.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { isTiered } from '../../bucket/backup-keys.ts';
import { countOf, type Extent, type PointRow } from '../../bucket/point.ts';
import { lastRun, type Rebuild, rebuildList } from '../../tier/rebuild-list.ts';
import { asListed } from '../../tier/tiered-list.ts';
import type { FoundPoint } from '../points/restorable-point.ts';

const ROWS_AT_ONCE = 8;

/** The intact last extents of the lists that cannot be rebuilt, by key. */
export type Survivors = ReadonlyMap<string, readonly Extent[]>;

/** Rebuilds the missing or corrupt lists of tiered storage that a point refers to. Their own cluster may be gone. */
export async function rebuildTieredLists({ folder, point }: FoundPoint, isCheck: boolean): Promise<Survivors> {
  const turns = new Semaphore(1);
  const survivors = new Map<string, readonly Extent[]>();
  async function visit(row: PointRow, entries: readonly Extent[]): Promise<void> {
    for (const entry of entries.filter(({ key, list }) => list && (list.height === 2 || isTiered(key)))) {
      const listed = await folder.readList(entry).catch(asDamage);
      if (!(listed instanceof BackupDamageError)) await visit(row, listed);
      else if (isTiered(entry.key)) {
        const { isRebuilt, extents } = await turns.run(() => rebuildTieredList(folder, entry, isCheck));
        if (!isRebuilt) survivors.set(entry.key, asListed(row, lastRun(extents, entry.next)));
        else if (isCheck) folder.rebuiltLists.set(entry.key, asListed(row, extents));
      }
    }
  }
  await pMap(point.rows, (row) => visit(row, row.extents), { concurrency: ROWS_AT_ONCE });
  return survivors;
}

export function rebuildTieredList(folder: BackupFolder, list: Extent, isCheck = false): Promise<Rebuild> {
  return rebuildList({ store: folder.store, prefix: folder.keyOf('') }, { ...list, count: countOf(list) }, isCheck);
}
