import type { ObjectStore } from './object-store.ts';

/** Finds the sizes of many objects in one folder. Keys that are asked in ascending order share a page of its listing. */
export class ListedSizes {
  readonly #store: Pick<ObjectStore, 'list'>;
  /** `to` is undefined on the last page. */
  #page: { readonly from: string; readonly to: string | undefined; readonly sizes: Map<string, number> } | undefined;

  constructor(store: Pick<ObjectStore, 'list'>) {
    this.#store = store;
  }

  /** Undefined if the listing lacks the object. */
  async sizeOf(key: string): Promise<number | undefined> {
    if (this.#page === undefined || key < this.#page.from || key > (this.#page.to ?? key)) {
      const { objects, isLast } = await this.#store.list(key.slice(0, key.lastIndexOf('/') + 1), key.slice(0, -1));
      const sizes = new Map(objects.map((object) => [object.key, object.sizeBytes]));
      this.#page = { from: key, to: isLast ? undefined : objects.at(-1)!.key, sizes };
    }
    return this.#page.sizes.get(key);
  }
}
