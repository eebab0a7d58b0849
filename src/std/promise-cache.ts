import { LRUCache } from 'lru-cache';

/** The most recently used values, and those that are being read. */
export class PromiseCache<Key extends {}, Value> {
  readonly #values: LRUCache<Key, Promise<Value>>;

  constructor(sizeMax = 16) {
    this.#values = new LRUCache({ max: sizeMax });
  }

  /** A rejection is not cached. */
  get(key: Key, read: () => Promise<Value>): Promise<Value> {
    const value =
      this.#values.get(key) ??
      read().catch((error: unknown) => {
        this.#values.delete(key);
        throw error;
      });
    this.#values.set(key, value);
    return value;
  }
}
