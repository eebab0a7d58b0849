/** The one reader of `.log` files: it returns the bytes that the file would have without holes. */
import type { DiskFile } from '../../../std/disk.ts';
import { endOf } from './hole.ts';
import type { HoleMap } from './hole-map.ts';
import type { KeptFiles } from './kept-files.ts';
import { holesBetween } from './map-rows.ts';
import { type ReadOptions, readKept } from './read-kept.ts';

export type LogReader = Pick<DiskFile, 'read' | 'readInto'>;

/** `map` must have the rows of everything that will be read. */
export function wholeLog(
  file: DiskFile,
  map: HoleMap | undefined,
  kept: KeptFiles,
  options: ReadOptions = {},
): LogReader {
  if (map === undefined) return file;
  const readInto = async (position: number, bytes: Uint8Array): Promise<number> => {
    const end = position + bytes.length;
    for (;;) {
      const parts = (await holesBetween(kept, map, position, end))
        .filter(({ place }) => kept.byId.has(place.keptId))
        .map((hole) => {
          const start = Math.max(position, hole.position);
          return {
            hole,
            from: start - hole.position,
            target: bytes.subarray(start - position, endOf(hole) - position),
          };
        });
      const isAllKept = parts.reduce((sum, { target }) => sum + target.length, 0) === bytes.length;
      let length = isAllKept ? bytes.length : await file.readInto(position, bytes);
      // The file may end before its last holes.
      for (const { hole } of parts)
        if (hole.position <= position + length) length = Math.max(length, Math.min(end, endOf(hole)) - position);
      await readKept(kept, parts, options);
      // Otherwise the collector has filled some of these holes and removed their file meanwhile.
      if (parts.every(({ hole }) => kept.byId.has(hole.place.keptId))) return length;
    }
  };
  return {
    readInto,
    async read(position, length) {
      const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
      return bytes.subarray(0, await readInto(position, bytes));
    },
  };
}
