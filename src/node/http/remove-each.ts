import pMap from 'p-map';
import { checkObjectKey } from '../../std/object-key.ts';

const REMOVALS_AT_ONCE = 8;

/** Deletes objects with one request each, a few at a time. If any key is invalid, nothing is deleted. */
export async function removeEach(keys: readonly string[], remove: (key: string) => Promise<unknown>): Promise<void> {
  for (const key of keys) checkObjectKey(key);
  await pMap(keys, (key) => remove(key), { concurrency: REMOVALS_AT_ONCE });
}
