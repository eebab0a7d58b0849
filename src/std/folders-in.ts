import type { ObjectStore } from './object-store.ts';

/** The character after `/`, so it sorts right after all keys of a folder. */
const BEHIND_SLASH = '0';

/** The names directly below `prefix`, which is empty or ends with a slash. Costs one request per name. */
export async function foldersIn(store: ObjectStore, prefix: string): Promise<string[]> {
  const names: string[] = [];
  for (let after = prefix; ;) {
    const { objects } = await store.list(prefix, after);
    const key = objects[0]?.key.slice(prefix.length);
    if (key === undefined) return names;
    const name = key.split('/', 1)[0]!;
    names.push(name);
    after = prefix + name + (key === name ? '' : BEHIND_SLASH);
  }
}
