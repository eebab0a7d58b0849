/**
 * An immutable map with structural sharing. A change copies one of 256 shards, and a diff skips unchanged shards.
 * Iteration order depends on insertion order, so sort anything that must be equal on all brokers.
 */
const SHARDS = 256;
/** Bounds the hashing cost: a request may look up a 32 KB name once per partition. */
const HASHED_LENGTH_MAX = 256;

type Shards<K, V> = readonly (ReadonlyMap<K, V> | undefined)[];

export class PersistentMap<K extends string | number, V> implements ReadonlyMap<K, V> {
  readonly size: number;
  readonly #shards: Shards<K, V>;

  private constructor(shards: Shards<K, V>, size: number) {
    this.#shards = shards;
    this.size = size;
  }

  static empty<K extends string | number, V>(): PersistentMap<K, V> {
    return new PersistentMap<K, V>(new Array(SHARDS).fill(undefined), 0);
  }

  static from<K extends string | number, V>(entries: Iterable<readonly [K, V]>): PersistentMap<K, V> {
    return PersistentMap.empty<K, V>().withChanges(entries);
  }

  get(key: K): V | undefined {
    return this.#shards[shardOf(key)]?.get(key);
  }

  has(key: K): boolean {
    return this.#shards[shardOf(key)]?.has(key) ?? false;
  }

  /** Sets `entries`, then deletes `removed`. Each affected shard is copied once. */
  withChanges(entries: Iterable<readonly [K, V]>, removed: Iterable<K> = []): PersistentMap<K, V> {
    const shards = [...this.#shards];
    const copied = new Map<number, Map<K, V>>();
    const writable = (index: number): Map<K, V> => {
      let shard = copied.get(index);
      if (shard === undefined) {
        shard = new Map(shards[index]);
        copied.set(index, shard);
        shards[index] = shard;
      }
      return shard;
    };
    let size = this.size;
    for (const [key, value] of entries) {
      const shard = writable(shardOf(key));
      if (!shard.has(key)) size++;
      shard.set(key, value);
    }
    for (const key of removed) {
      const index = shardOf(key);
      if (shards[index]?.has(key) !== true) continue;
      writable(index).delete(key);
      size--;
    }
    return copied.size === 0 ? this : new PersistentMap(shards, size);
  }

  /** The keys that were added, removed or changed. */
  *changedSince(previous: PersistentMap<K, V>): Generator<K, undefined, unknown> {
    for (let index = 0; index < SHARDS; index++) {
      const before = previous.#shards[index];
      const after = this.#shards[index];
      if (before === after) continue;
      if (after !== undefined) for (const [key, value] of after) if (before?.get(key) !== value) yield key;
      if (before !== undefined) for (const key of before.keys()) if (after?.has(key) !== true) yield key;
    }
    return undefined;
  }

  *entries(): Generator<[K, V], undefined, unknown> {
    for (const shard of this.#shards) if (shard !== undefined) yield* shard.entries();
    return undefined;
  }

  *keys(): Generator<K, undefined, unknown> {
    for (const shard of this.#shards) if (shard !== undefined) yield* shard.keys();
    return undefined;
  }

  *values(): Generator<V, undefined, unknown> {
    for (const shard of this.#shards) if (shard !== undefined) yield* shard.values();
    return undefined;
  }

  [Symbol.iterator](): Generator<[K, V], undefined, unknown> {
    return this.entries();
  }

  forEach(callback: (value: V, key: K, map: ReadonlyMap<K, V>) => void): void {
    for (const [key, value] of this.entries()) callback(value, key, this);
  }
}

function shardOf(key: string | number): number {
  if (typeof key === 'number') return key % SHARDS;
  let hash = 0x811c9dc5;
  for (let i = Math.max(0, key.length - HASHED_LENGTH_MAX); i < key.length; i++)
    hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return ((hash >>> 16) ^ hash) & (SHARDS - 1);
}
