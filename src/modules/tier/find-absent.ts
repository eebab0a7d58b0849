import {
  objectBytes,
  type TierEntry,
  type TieredPartition,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import { ListedSizes } from '../../std/listed-sizes.ts';
import type { ObjectStore } from '../../std/object-store.ts';
import type { ListReader } from './list-reader.ts';

export interface Absent {
  readonly entry: TierEntry;
  /** Its object has the wrong size. */
  readonly exists: boolean;
}

/**
 * Checks a partition's first entry, those after its last list, and those that are due. Objects tend to vanish in runs, so
 * it also checks the successor of each entry that fails. Of a list's extents, it reports only the last absent one.
 * A repeated check leaves out the first entry, or it would go through the same run again.
 */
export async function findAbsent(
  { store, prefix, lists }: { readonly store: ObjectStore; readonly prefix: string; readonly lists: ListReader },
  partition: TieredPartition & { readonly extents: readonly TierEntry[] },
  isDue: (entry: TierEntry) => boolean,
  isRepeat: boolean,
): Promise<{ readonly absent: readonly Absent[]; readonly hasFoundAny: boolean }> {
  const { extents: entries } = partition;
  const lastList = entries.findLastIndex(({ isList }) => isList);
  const listing = new ListedSizes(store);
  const absent: Absent[] = [];
  let hasFoundAny = false;
  let checksNext = !isRepeat;
  for (const [at, entry] of entries.entries()) {
    const hasFailed = entry.isList === true && lists.hasFailed(partition, entry);
    if (!(checksNext || hasFailed || at > lastList || isDue(entry))) continue;
    const extents = entry.isList ? await lists.check(partition, entry) : [entry];
    // A list that is still being rebuilt is not reported.
    let last: Absent | undefined = extents === undefined && hasFailed ? { entry, exists: false } : undefined;
    const sizes = entry.isList || at > lastList ? listing : store;
    for (const extent of extents ?? []) {
      const sizeBytes = await sizes.sizeOf(prefix + tieredKey(partition, extent));
      hasFoundAny ||= sizeBytes !== undefined;
      if (sizeBytes !== objectBytes(extent)) last = { entry: extent, exists: sizeBytes !== undefined };
    }
    if (last !== undefined) absent.push(last);
    checksNext = extents === undefined || last !== undefined;
  }
  return { absent, hasFoundAny };
}
