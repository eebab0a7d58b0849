/** Brings the broker's knowledge of kept files up to date. After a start it reads all maps, in the background. */
import type { LogSegment } from '../log/log-segment.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import { replicaFolders } from '../log/replica-directory.ts';
import { type HoleMap, MAP_SUFFIX } from './hole-map.ts';
import type { HoleOwner, KeptFiles } from './kept-files.ts';
import { LOST_ROW, readWholeMap } from './lost-rows.ts';
import { scanRows } from './map-rows.ts';

type Resources = Pick<PartitionResources, 'kept' | 'onDamage'>;

/** Finds the maps that no open log has. They may refer to any file of an earlier start. */
export async function findUnowned(kept: KeptFiles): Promise<void> {
  const { disk, lastLoadedId: lastId } = kept;
  const paths: string[] = [];
  for (const { directory } of await replicaFolders(disk)) {
    for (const name of await disk.list(directory)) if (name.endsWith(MAP_SUFFIX)) paths.push(`${directory}/${name}`);
  }
  const owned = new Set(kept.maps.keys().map(({ path }) => path));
  for (const path of paths)
    if (!owned.has(path) && !kept.unowned.has(path)) kept.unowned.set(path, { firstId: 0, lastId });
}

export async function survey(resources: Resources, isStopped: () => boolean): Promise<void> {
  const { kept } = resources;
  for (const [path, range] of [...kept.unowned]) {
    if ((await kept.disk.sizeOf(path)) === undefined && kept.unowned.get(path) === range) kept.unowned.delete(path);
  }
  for (const file of kept.byId.values()) file.sizeBytes ??= (await kept.disk.sizeOf(file.path)) ?? 0;
  for (const [map, { segment, log }] of kept.maps) {
    if (isStopped()) return;
    if (map.uncountedRows > 0) await count(resources, map, segment, log);
    if (map.liveBytes <= 0 && segment.isSealed && !segment.isDropped) await dropIfFilled(resources, map, segment, log);
  }
}

async function count({ kept, onDamage }: Resources, map: HoleMap, segment: LogSegment, log: HoleOwner): Promise<void> {
  // A killed process may have marked holes as filled without a sync.
  const use = await kept.useMap(map);
  await use?.file.sync().finally(use.release);
  let isDamaged = false;
  for await (const { firstRow, holes } of scanRows(kept, map, 0, map.uncountedRows)) {
    // The segment is being removed.
    if (map.uncountedRows === 0) return;
    map.uncountedRows = firstRow;
    for (const hole of holes) {
      kept.count(map, hole, 1);
      isDamaged ||= !hole.isFilled && !kept.byId.has(hole.place.keptId);
    }
  }
  if (isDamaged || map.hasLostRows)
    onDamage(new PartitionDamageError(segment.logPath, 'a kept file or a row of its map is lost'), log.directory);
}

/** The counts are only a guide, so it reads the rows again. */
async function dropIfFilled(
  { kept, onDamage }: Resources,
  map: HoleMap,
  segment: LogSegment,
  log: HoleOwner,
): Promise<void> {
  // A running checkpoint may name rows that it has yet to sync.
  if (map.unwritten.length > 0 || segment.unsynced !== undefined) return;
  const { holes, held } = await readWholeMap(kept, map, () => true);
  map.liveBytes = holes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (held !== undefined) onDamage(new PartitionDamageError(segment.logPath, LOST_ROW), log.directory);
  else if (holes.length === 0 && !map.isClosed && !segment.isDropped) log.dropMap(segment);
}
