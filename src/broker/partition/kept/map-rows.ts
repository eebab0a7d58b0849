/** Finds and changes the rows in a map's file. Rows that are corrupt, unreadable or missing are left out. */
import { type OpenOptions, unlessMissing } from '../../../std/disk.ts';
import { readIfReadable } from '../../../std/read-file.ts';
import { runsOf } from '../../../std/runs-of.ts';
import { decodeHoles, encodeHoles, endOf, type Hole, ROW_BYTES } from './hole.ts';
import type { HoleMap } from './hole-map.ts';
import type { KeptFiles } from './kept-files.ts';

const SCAN_BLOCKS = 32;

/** The open holes that overlap a range of the `.log` file. */
export async function holesBetween(kept: KeptFiles, map: HoleMap, from: number, to: number): Promise<Hole[]> {
  const compare = (hole: Hole): number => (endOf(hole) <= from ? -1 : hole.position >= to ? 1 : 0);
  const { writtenRows } = map;
  const unwritten = map.unwritten.filter((hole) => compare(hole) === 0);
  // Those may reach the file during the search.
  const written = (await search(kept, map, compare)).filter(({ row }) => row < writtenRows);
  return [...written, ...unwritten];
}

/** The open holes in the file that one kept file stands for. */
export function holesIn(kept: KeptFiles, map: HoleMap, keptId: number): Promise<Hole[]> {
  return search(kept, map, ({ place }) => place.keptId - keptId);
}

/** Yields the rows `from` … `to` − 1 in pieces, the last ones first, and leaves the cache alone. */
export async function* scanRows(
  kept: KeptFiles,
  map: HoleMap,
  from: number,
  to: number,
): AsyncGenerator<{ readonly firstRow: number; readonly holes: readonly Hole[] }> {
  for (let end = to; end > from;) {
    const firstRow = Math.max(from, end - SCAN_BLOCKS * kept.settings.blockRows);
    yield { firstRow, holes: await readRows(kept, map, firstRow, end) };
    end = firstRow;
  }
}

/** Call once the `.log` file has these batches durably. */
export async function markFilled(
  kept: KeptFiles,
  map: HoleMap,
  holes: readonly Hole[],
  options?: Pick<OpenOptions, 'failsWithoutSpace'>,
): Promise<void> {
  if (holes.length === 0) return;
  const file = await unlessMissing(kept.disk.openFile(map.path, options));
  try {
    if (map.isClosed) return;
    for (const run of runsOf(holes, (previous, { row }) => row === previous.row + 1))
      await file?.write(run[0]!.row * ROW_BYTES, [encodeHoles(run.map((hole) => ({ ...hole, isFilled: true })))]);
    await file?.sync();
  } finally {
    map.cacheKey = undefined;
    await file?.close();
  }
  for (const hole of holes) if (hole.row >= map.uncountedRows) kept.count(map, hole, -1);
}

/** Takes the holes of a segment that is about to be removed out of the counts. */
export async function uncount(kept: KeptFiles, map: HoleMap): Promise<void> {
  const [from, to] = [map.uncountedRows, map.writtenRows];
  map.uncountedRows = 0;
  for (const hole of map.unwritten) kept.count(map, hole, -1);
  for await (const { holes } of scanRows(kept, map, from, to)) for (const hole of holes) kept.count(map, hole, -1);
}

/** `compare` is negative for a hole before the wanted ones, and positive for one after them. */
async function search(kept: KeptFiles, map: HoleMap, compare: (hole: Hole) => number): Promise<Hole[]> {
  const blocks = Math.ceil(map.writtenRows / kept.settings.blockRows);
  let low = 0;
  for (let high = blocks; low < high;) {
    const middle = (low + high) >> 1;
    const last = (await readBlock(kept, map, middle)).at(-1);
    // A block without a valid row says nothing, so the search goes on before it.
    if (last !== undefined && compare(last) < 0) low = middle + 1;
    else high = middle;
  }
  const found: Hole[] = [];
  for (let block = low; block < blocks; block++) {
    for (const hole of await readBlock(kept, map, block)) {
      const order = compare(hole);
      if (order > 0) return found;
      if (order === 0 && !hole.isFilled) found.push(hole);
    }
  }
  return found;
}

async function readBlock(kept: KeptFiles, map: HoleMap, block: number): Promise<readonly Hole[]> {
  const from = block * kept.settings.blockRows;
  const rows = Math.min(kept.settings.blockRows, map.writtenRows - from);
  const key = kept.blockKey(map, block);
  const known = kept.blocks.get(key);
  if (known !== undefined && known.rows >= rows) return known.holes;
  const holes = await readRows(kept, map, from, from + rows);
  kept.blocks.set(key, { rows, holes });
  return holes;
}

async function readRows(kept: KeptFiles, map: HoleMap, from: number, to: number): Promise<Hole[]> {
  const use = await kept.useMap(map);
  const bytes = use && (await readIfReadable(use.file, from * ROW_BYTES, (to - from) * ROW_BYTES).finally(use.release));
  const { blockRows } = kept.settings;
  const nextBlock = from - (from % blockRows) + blockRows;
  // A bad sector must cost a scan no more rows than it costs a read.
  if (use !== undefined && bytes === undefined && nextBlock < to)
    return [...(await readRows(kept, map, from, nextBlock)), ...(await readRows(kept, map, nextBlock, to))];
  const holes = bytes === undefined ? [] : decodeHoles(bytes, from);
  map.hasLostRows ||= holes.length < to - from;
  return holes;
}
