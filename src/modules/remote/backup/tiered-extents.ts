/** Represents tiered objects as extents of a recovery point. */
import { isTiered } from './backup-keys.ts';
import type { TieredObjects } from './backup-requests.ts';
import type { Extent } from './point.ts';

/** The highest level, so that they are never merged. */
const LEVEL = 127;

export function extentsOf({ folder, base, objects }: TieredObjects): Extent[] {
  let from = base;
  return objects.map(([name, next, sizeBytes, checksum]) => {
    const extent = { key: folder + name, position: 0, sizeBytes, checksum, base: from, next, level: LEVEL };
    from = next;
    return extent;
  });
}

export function newestTiered(extents: readonly Extent[]): string {
  return extents.findLast(({ key }) => isTiered(key))?.key ?? '';
}
