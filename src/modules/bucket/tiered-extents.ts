/** Represents tiered objects as extents of a recovery point. */
import { isTiered } from './backup-keys.ts';
import type { Extent } from './point.ts';

/** A partition's consecutive tiered objects. The form is compact because there can be very many. */
export interface TieredObjects {
  /** The common prefix of the keys. */
  readonly folder: string;
  /** The first offset. */
  readonly base: number;
  readonly objects: readonly (readonly [
    name: string,
    next: number,
    recordBytes: number,
    checksum: number,
    objectBytes: number,
  ])[];
  /** The objects that are lists, by name, each with its number of extents. */
  readonly lists?: Readonly<Record<string, number>> | undefined;
}

/** A partition's tiered records, contiguous from its log start. The backup needs no copies of them. */
export interface TieredRecords {
  /** Exclusive. */
  readonly end: number;
  /** The objects after the one with this key, or all of them if the key is unknown. */
  after(key: string): TieredObjects;
}

/** The highest level, so that they are never merged. */
export const TIERED_LEVEL = 127;

export function extentsOf({ folder, base, objects, lists = {} }: TieredObjects): Extent[] {
  return objects.map(([name, next, sizeBytes, checksum, objectBytes], at) => {
    const count = lists[name];
    const place = { key: folder + name, position: 0, sizeBytes, checksum, objectBytes };
    const extent = { ...place, base: objects[at - 1]?.[1] ?? base, next, level: TIERED_LEVEL };
    return count === undefined ? extent : { ...extent, list: { height: 1, rows: count, count } };
  });
}

/** Whether it is a tiered object, or a list of them. */
export function hasTiered({ level }: Extent): boolean {
  return level === TIERED_LEVEL;
}

export function newestTiered(extents: readonly Extent[]): string {
  return extents.findLast(({ key }) => isTiered(key))?.key ?? '';
}

/** A row begins with a partition's list only if that could not be read. The partition may have replaced it since. */
export function needsAllTiered([first]: readonly Extent[]): boolean {
  return first?.list !== undefined && isTiered(first.key);
}
