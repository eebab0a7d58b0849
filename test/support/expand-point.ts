import { copiesOfList } from '../../src/modules/bucket/backup-keys.ts';
import { decodeList } from '../../src/modules/bucket/extent-list.ts';
import type { Extent, Point } from '../../src/modules/bucket/point.ts';

/** Replaces the readable lists of a point by their extents. `objects` then has everything that the point needs. */
export function expandPoint(point: Point, contentOf: (key: string) => Uint8Array | undefined): Point {
  const objects = new Map(point.objects);
  const expand = (entry: Extent): Extent[] => {
    const keys = entry.list ? copiesOfList(entry.key) : [entry.key];
    for (const key of keys) objects.set(key, entry.objectBytes ?? objects.get(entry.key)!);
    if (entry.list === undefined) return [entry];
    const [list] = keys.flatMap((key) => decodeList(contentOf(key) ?? new Uint8Array(0), entry.checksum) ?? []);
    return list?.extents.flatMap(expand) ?? [entry];
  };
  return { ...point, objects, rows: point.rows.map((row) => ({ ...row, extents: row.extents.flatMap(expand) })) };
}
