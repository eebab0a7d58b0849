/**
 * An immutable map with structural sharing. A change copies one of 256 shards, and a diff skips unchanged shards.
 * Iteration order depends on insertion order, so sort anything that must be equal on all brokers.
 */
import { finishNow, type Steps } from '../../../std/steps.ts';

const SHARDS = 256;
/** Bounds the hashing cost: a request may look up a 32 KB name once per partition. */
const HASHED_LENGTH_MAX = 256;

type Shards<K, V> = readonly (ReadonlyMap<K, V> | undefined)[];

export class PersistentMap<K extends string | number, V> implements ReadonlyMap<K, V> {
  #loadedShards: Shards<K, V>;
  #loadedSize: number;
  /** The remaining steps of a deferred map. */
  #loading: Steps<PersistentMap<K, V>> | undefined;

  private constructor(shards: Shards<K, V>, size: number) {
    this.#loadedShards = shards;
    this.#loadedSize = size;
  }

  static empty<K extends string | number, V>(): PersistentMap<K, V> {
    return new PersistentMap<K, V>(new Array(SHARDS).fill(undefined), 0);
  }

  static from<K extends string | number, V>(entries: Iterable<readonly [K, V]>): PersistentMap<K, V> {
    return PersistentMap.empty<K, V>().withChanges(entries);
  }

  /** The map that `steps` builds. {@link load} takes the steps one by one, and any read takes all that are left. */
  static deferred<K extends string | number, V>(steps: Steps<PersistentMap<K, V>>): PersistentMap<K, V> {
    const first = steps.next();
    if (first.done) return first.value;
    const map = PersistentMap.empty<K, V>();
    map.#loading = steps;
    return map;
  }

  /** Returns a function that sums `measure` over a map, and measures each shard only once. */
  static summing<K extends string | number, V>(
    measure: (value: V, key: K) => number,
  ): (map: PersistentMap<K, V>) => number {
    const sums = new WeakMap<ReadonlyMap<K, V>, number>();
    const sumOf = (shard: ReadonlyMap<K, V>): number => {
      if (!sums.has(shard))
        sums.set(
          shard,
          [...shard].reduce((sum, [key, value]) => sum + measure(value, key), 0),
        );
      return sums.get(shard)!;
    };
    return (map) => map.#shards.reduce((sum, shard) => sum + (shard === undefined ? 0 : sumOf(shard)), 0);
  }

  get isLoaded(): boolean {
    return this.#loading === undefined;
  }

  *load(): Steps {
    while (this.#loading !== undefined) {
      const step = this.#loading.next();
      if (step.done) {
        this.#loadedShards = step.value.#shards;
        this.#loadedSize = step.value.size;
        this.#loading = undefined;
      } else yield;
    }
  }

  get size(): number {
    if (!this.isLoaded) finishNow(this.load());
    return this.#loadedSize;
  }

  get #shards(): Shards<K, V> {
    if (!this.isLoaded) finishNow(this.load());
    return this.#loadedShards;
  }

  get(key: K): V | undefined {
    return this.#shards[shardOf(key)]?.get(key);
  }

  has(key: K): boolean {
    return this.#shards[shardOf(key)]?.has(key) ?? false;
  }

  /** Sets `entries`, then deletes `removed`. Each affected shard is copied once. */
  withChanges(entries: Iterable<readonly [K, V]>, removed: Iterable<K> = []): PersistentMap<K, V> {
    const draft = this.draft();
    for (const [key, value] of entries) draft.set(key, value);
    for (const key of removed) draft.delete(key);
    return draft.finish();
  }

  /** For changes that depend on each other. */
  draft(): MapDraft<K, V> {
    return new MapDraft(this.#shards, this.size, (shards, size) =>
      shards === this.#shards ? this : new PersistentMap(shards, size),
    );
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

/** Copies each shard when it first changes. It must not be used after `finish`. */
export class MapDraft<K extends string | number, V> {
  readonly #base: Shards<K, V>;
  readonly #build: (shards: Shards<K, V>, size: number) => PersistentMap<K, V>;
  #shards: Shards<K, V>;
  #size: number;

  constructor(base: Shards<K, V>, size: number, build: (shards: Shards<K, V>, size: number) => PersistentMap<K, V>) {
    this.#base = base;
    this.#shards = base;
    this.#size = size;
    this.#build = build;
  }

  get(key: K): V | undefined {
    return this.#size === 0 ? undefined : this.#shards[shardOf(key)]?.get(key);
  }

  set(key: K, value: V): void {
    const shard = this.#writable(shardOf(key));
    const { size } = shard;
    this.#size += shard.set(key, value).size - size;
  }

  delete(key: K): void {
    const index = shardOf(key);
    if (this.#shards[index]?.has(key) !== true) return;
    this.#writable(index).delete(key);
    this.#size--;
  }

  finish(): PersistentMap<K, V> {
    return this.#build(this.#shards, this.#size);
  }

  #writable(index: number): Map<K, V> {
    if (this.#shards === this.#base) this.#shards = [...this.#base];
    const shards = this.#shards as (Map<K, V> | undefined)[];
    if (shards[index] === this.#base[index]) shards[index] = new Map(shards[index]);
    return shards[index]!;
  }
}

function shardOf(key: string | number): number {
  if (typeof key === 'number') return key % SHARDS;
  let hash = 0x811c9dc5;
  for (let i = Math.max(0, key.length - HASHED_LENGTH_MAX); i < key.length; i++)
    hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return ((hash >>> 16) ^ hash) & (SHARDS - 1);
}
