/** Counts an object store's requests by operation and outcome. */
import { type ByteRange, type ObjectPage, type ObjectStore, ObjectStoreError } from './object-store.ts';

export type StoreOperation = 'create' | 'put' | 'read' | 'sizeOf' | 'list' | 'remove';
export type StoreOutcome = 'ok' | 'unavailable' | 'denied' | 'refused';

export class CountedStore implements ObjectStore {
  readonly location: string;
  readonly requests = new Map<`${StoreOperation} ${StoreOutcome}`, number>();
  sentBytes = 0;
  receivedBytes = 0;
  readonly #store: ObjectStore;

  constructor(store: ObjectStore) {
    this.location = store.location;
    this.#store = store;
  }

  async create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    const outcome = await this.#count('create', this.#store.create(key, content));
    this.#sent(content);
    return outcome;
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    await this.#count('put', this.#store.put(key, content));
    this.#sent(content);
  }

  async read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    const bytes = await this.#count('read', this.#store.read(key, range, memory));
    this.receivedBytes += bytes?.length ?? 0;
    return bytes;
  }

  sizeOf(key: string): Promise<number | undefined> {
    return this.#count('sizeOf', this.#store.sizeOf(key));
  }

  list(prefix: string, after?: string): Promise<ObjectPage> {
    return this.#count('list', this.#store.list(prefix, after));
  }

  remove(keys: readonly string[]): Promise<void> {
    return this.#count('remove', this.#store.remove(keys));
  }

  #sent(content: readonly Uint8Array[]): void {
    for (const piece of content) this.sentBytes += piece.length;
  }

  async #count<T>(operation: StoreOperation, call: Promise<T>): Promise<T> {
    let outcome: StoreOutcome = 'ok';
    try {
      return await call;
    } catch (error) {
      outcome = error instanceof ObjectStoreError ? error.kind : 'unavailable';
      throw error;
    } finally {
      const name = `${operation} ${outcome}` as const;
      this.requests.set(name, (this.requests.get(name) ?? 0) + 1);
    }
  }
}
