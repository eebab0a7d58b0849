const LISTS_MAX = 16;

/** The most recently used lists, and those that are being read. */
export class ListCache<List> {
  readonly #lists = new Map<string, Promise<List>>();

  /** A rejection is not cached. */
  get(key: string, read: () => Promise<List>): Promise<List> {
    const list =
      this.#lists.get(key) ??
      read().catch((error: unknown) => {
        this.#lists.delete(key);
        throw error;
      });
    this.#lists.delete(key);
    this.#lists.set(key, list);
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(this.#lists.keys().next().value!);
    return list;
  }
}
