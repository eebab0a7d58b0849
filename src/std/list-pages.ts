import type { ObjectStore, StoredObject } from './object-store.ts';

/** All objects whose keys begin with `prefix` and come after `after`. A page is requested only when it is wanted. */
export async function* listPages(
  store: Pick<ObjectStore, 'list'>,
  prefix: string,
  after = prefix,
): AsyncGenerator<readonly StoredObject[]> {
  for (let last = after; ;) {
    const { objects, isLast } = await store.list(prefix, last);
    yield objects;
    if (isLast) return;
    last = objects.at(-1)!.key;
  }
}
