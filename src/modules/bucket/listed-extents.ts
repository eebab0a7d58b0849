/** Reads a row's extents through its lists. A missing or corrupt list rejects with a BackupDamageError. */
import type { Extent } from './point.ts';

export interface ListSource {
  readList(list: Extent): Promise<readonly Extent[]>;
}

export interface Walk {
  /** Is asked about each list and extent when its turn has come. */
  readonly isWanted?: (entry: Extent) => boolean;
  readonly isNewestFirst?: boolean;
}

/** Yields each list before its contents, and holds only one list of each height. */
export async function* entriesIn(
  folder: ListSource,
  entries: readonly Extent[],
  walk: Walk = {},
): AsyncGenerator<Extent> {
  for (const entry of walk.isNewestFirst ? entries.toReversed() : entries) {
    if (walk.isWanted?.(entry) === false) continue;
    yield entry;
    if (entry.list) yield* entriesIn(folder, await folder.readList(entry), walk);
  }
}
