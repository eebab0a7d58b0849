import { bytesEqual } from '../../std/hex.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';

/** Uploads a list and reads it back, because nothing else will name its extents. `key` must be unique. */
export async function createList(store: ObjectStore, key: string, bytes: Uint8Array): Promise<void> {
  await store.create(key, [bytes]);
  const stored = await store.read(key);
  if (stored !== undefined && bytesEqual(stored, bytes)) return;
  throw new ObjectStoreError('refused', `The object store accepted ${store.location}/${key}, but does not return it`);
}
