import { type ByteRange, type ObjectPage, type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { OwnerWatch } from './owner-watch.ts';

/** Rejects writes unless this cluster owns the backup. */
export class OwnedStore implements ObjectStore {
  readonly location: string;
  readonly #store: ObjectStore;
  readonly #ownership: Pick<OwnerWatch, 'refusal'>;

  constructor(store: ObjectStore, ownership: Pick<OwnerWatch, 'refusal'>) {
    this.location = store.location;
    this.#store = store;
    this.#ownership = ownership;
  }

  async create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    this.#check();
    return this.#store.create(key, content);
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    this.#check();
    return this.#store.put(key, content);
  }

  async remove(keys: readonly string[]): Promise<void> {
    this.#check();
    return this.#store.remove(keys);
  }

  read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#store.read(key, range, memory);
  }

  sizeOf(key: string): Promise<number | undefined> {
    return this.#store.sizeOf(key);
  }

  list(prefix: string, after?: string): Promise<ObjectPage> {
    return this.#store.list(prefix, after);
  }

  #check(): void {
    const { refusal } = this.#ownership;
    if (refusal !== undefined) throw new ObjectStoreError('denied', refusal);
  }
}
