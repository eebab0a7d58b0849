/** Finds and reads the `.log` files of a replica without a running broker, and without knowing its checkpoint. */
import type { Disk } from '../../std/disk.ts';
import { parentOf } from '../../std/replace-file.ts';
import { ROW_BYTES } from '../partition/kept/hole.ts';
import { HoleMap, MAP_SUFFIX, type MapDescription } from '../partition/kept/hole-map.ts';
import { KEPT_FOLDER, KeptFiles } from '../partition/kept/kept-files.ts';
import { scanRows } from '../partition/kept/map-rows.ts';
import { type LogReader, wholeLog } from '../partition/kept/whole-log.ts';

export interface LogFile {
  readonly path: string;
  readonly baseOffset: number;
  readonly generation: number;
  readonly sizeBytes: number;
  /** Set if it has a map, so that some of its batches may be in kept files. */
  readonly holes?: { readonly map: HoleMap; readonly kept: KeptFiles };
}

/** In the order of their offsets. Of two that start together, the older generation comes first. */
export async function logFiles(disk: Disk, directory: string): Promise<LogFile[]> {
  const files: LogFile[] = [];
  const names = new Set(await disk.list(directory));
  let kept: KeptFiles | undefined;
  for (const name of names) {
    const [, stem, baseOffset, generation = 0] = /^((\d{20})(?:\.(\d+))?)\.log$/.exec(name) ?? [];
    if (baseOffset === undefined) continue;
    const path = `${directory}/${name}`;
    const sizeBytes = (await disk.sizeOf(path)) ?? 0;
    const file = { path, baseOffset: Number(baseOffset), generation: Number(generation), sizeBytes };
    if (!names.has(stem + MAP_SUFFIX)) files.push(file);
    else {
      // The files are only read, so an error in closing them loses nothing.
      kept ??= await new KeptFiles(disk, () => undefined).load(`${parentOf(directory)}/${KEPT_FOLDER}`);
      const rows = Math.floor(((await disk.sizeOf(`${directory}/${stem}${MAP_SUFFIX}`)) ?? 0) / ROW_BYTES);
      const map = new HoleMap(`${directory}/${stem}`, { rows, firstId: 0, lastId: Number.MAX_SAFE_INTEGER });
      files.push({ ...file, holes: { map, kept } });
    }
  }
  return files.sort((a, b) => a.baseOffset - b.baseOffset || a.generation - b.generation);
}

export async function openLog(disk: Disk, { path, holes }: LogFile): Promise<LogReader & AsyncDisposable> {
  const file = await disk.openFile(path);
  const reader = holes === undefined ? file : wholeLog(file, holes.map, holes.kept);
  return {
    read: (position, length) => reader.read(position, length),
    readInto: (position, bytes) => reader.readInto(position, bytes),
    [Symbol.asyncDispose]: () => {
      holes?.kept.closeFiles();
      return file.close();
    },
  };
}

/** What a checkpoint says of the holes in the first `sizeBytes` of a file. Undefined if there are none. */
export async function describeHoles({ holes }: LogFile, sizeBytes: number): Promise<MapDescription | undefined> {
  if (holes === undefined) return undefined;
  const { kept, map } = holes;
  let found: MapDescription | undefined;
  for await (const piece of scanRows(kept, map, 0, map.writtenRows)) {
    for (const { row, position, place } of piece.holes.toReversed()) {
      if (position < sizeBytes) found = { rows: row + 1, lastId: place.keptId, ...found, firstId: place.keptId };
    }
  }
  kept.closeFiles();
  return found;
}
