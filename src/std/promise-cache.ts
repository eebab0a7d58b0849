/** The most recently used values, and those that are being read. */
export class PromiseCache<Key, Value> {
  readonly #sizeMax: number;
  readonly #values = new Map<Key, Promise<Value>>();

  constructor(sizeMax = 16) {
    this.#sizeMax = sizeMax;
  }

  /** A rejection is not cached. */
  get(key: Key, read: () => Promise<Value>): Promise<Value> {
    const value =
      this.#values.get(key) ??
      read().catch((error: unknown) => {
        this.#values.delete(key);
        throw error;
      });
    this.#values.delete(key);
    this.#values.set(key, value);
    if (this.#values.size > this.#sizeMax) this.#values.delete(this.#values.keys().next().value!);
    return value;
  }
}
