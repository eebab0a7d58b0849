import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import {
  type ExtentList,
  parseTieredKey,
  type TieredName,
  tieredFolder,
} from '../../broker/partition/tier/tiered-extent.ts';
import { rangeAt } from '../../std/extent-bounds.ts';
import { listPages } from '../../std/list-pages.ts';
import type { ObjectStore } from '../../std/object-store.ts';
import { PromiseCache } from '../../std/promise-cache.ts';
import type { ListReader } from './list-reader.ts';

export interface Orphans {
  readonly orphans: readonly TieredName[];
  /** False if the search must be repeated. */
  readonly isComplete: boolean;
}

/** If deletes are denied, orphans pile up without end. */
const ORPHANS_MAX = 10_000;

/** Finds objects from before `term` that the partition does not refer to. An unreadable list protects its offsets. */
export async function findOrphans(
  { store, prefix, lists }: { readonly store: ObjectStore; readonly prefix: string; readonly lists: ListReader },
  partition: TierablePartition,
  term: number,
): Promise<Orphans> {
  // The state can get no more objects of earlier terms, so it is read only once.
  const { extents, dropped } = partition;
  const named = new Set([...extents, ...dropped].map(({ nonce }) => nonce));
  // A list is dropped whole only below the log start, so these are in order.
  const allLists = [
    ...dropped.flatMap(({ whole }) => whole ?? []),
    ...extents.flatMap((each) => (each.isList ? each : [])),
  ];
  const cache = new PromiseCache<string, ReadonlySet<string> | undefined>();
  const noncesIn = async (list: ExtentList): Promise<ReadonlySet<string> | undefined> => {
    const listed = await lists.read(partition, list);
    return listed && new Set(listed.map(({ nonce }) => nonce));
  };
  const orphans: TieredName[] = [];
  let isComplete = true;
  for await (const objects of listPages(store, prefix + tieredFolder(partition))) {
    if (partition.ledTerm !== term || orphans.length >= ORPHANS_MAX) return { orphans, isComplete: false };
    for (const { key } of objects) {
      const object = parseTieredKey(key);
      if (object === undefined || object.term >= term || named.has(object.nonce)) continue;
      const list = object.isList ? undefined : rangeAt(allLists, object.base);
      const nonces = list && (await cache.get(list.nonce, () => noncesIn(list)));
      if (list !== undefined && nonces === undefined) isComplete = false;
      else if (nonces?.has(object.nonce) !== true) orphans.push(object);
    }
  }
  return { orphans, isComplete };
}
