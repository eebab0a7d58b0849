/**
 * A lost row may have been the only way to a batch. So its map, and the kept files that it may have named, stay until a
 * repair has found all batches of the segment without it. Until then, an operator can also put the map back.
 */
import type { Hole } from './hole.ts';
import type { HoleMap, KeptRange } from './hole-map.ts';
import type { KeptFiles } from './kept-files.ts';
import { scanRows } from './map-rows.ts';

export const LOST_ROW = 'a row of its map is lost';

export interface WholeMap {
  /** The wanted ones among the open holes, in order. */
  readonly holes: readonly Hole[];
  readonly lostRows: number;
  /** The kept files that must stay for lost rows. */
  readonly held: KeptRange | undefined;
}

/** Reads all rows from the disk. Later reads will too. */
export async function readWholeMap(
  kept: KeptFiles,
  map: HoleMap,
  isWanted: (hole: Hole) => boolean,
): Promise<WholeMap> {
  const holes: Hole[] = [];
  let lostRows = 0;
  let held: KeptRange | undefined;
  let later = { row: map.writtenRows, keptId: map.lastId };
  const reach = (row: number, keptId: number): void => {
    const gap = later.row - row - 1;
    if (gap > 0) held = { firstId: keptId, lastId: held?.lastId ?? later.keptId };
    lostRows += gap;
    later = { row, keptId };
  };
  map.cacheKey = undefined;
  for await (const piece of scanRows(kept, map, 0, map.writtenRows)) {
    for (const hole of piece.holes.toReversed()) {
      reach(hole.row, hole.place.keptId);
      if (!hole.isFilled && isWanted(hole)) holes.push(hole);
    }
  }
  reach(-1, map.firstId);
  return { holes: holes.reverse(), lostRows, held: lostRows > map.repairedRows && !map.isClosed ? held : undefined };
}

/** Runs `walk`, which must verify all batches of the map's segment that are not deleted. */
export async function withLostRows<Walk extends { readonly isWhole: boolean }>(
  kept: KeptFiles,
  map: HoleMap | undefined,
  walk: () => Promise<Walk>,
): Promise<Walk> {
  if (map?.hasLostRows !== true) return walk();
  const { lostRows } = await readWholeMap(kept, map, () => false);
  const result = await walk();
  if (result.isWhole) map.repairedRows = lostRows;
  return result;
}
