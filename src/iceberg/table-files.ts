/** Files by their full addresses, as a table's metadata names them, in the object store that holds the table. */
import { type ByteRange, type ObjectStore, ObjectStoreError } from '../std/object-store.ts';
import type { DataFile } from './data-file.ts';
import { TableError, type TableErrorKind } from './table-error.ts';

const KINDS: Readonly<Record<ObjectStoreError['kind'], TableErrorKind>> = {
  unavailable: 'unavailable',
  denied: 'denied',
  refused: 'unsupported',
};

const LOOKS_AT_ONCE = 16;

export class TableFiles {
  readonly #store: ObjectStore;

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** The name must be new: a file that is there already counts as made by an earlier attempt of this very call. */
  async create(address: string, content: readonly Uint8Array[]): Promise<void> {
    const key = this.#keyOf(address);
    await callStore(() => this.#store.create(key, content));
  }

  /** Undefined: there is none. */
  read(address: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    const key = this.#keyOf(address);
    return callStore(() => this.#store.read(key, range));
  }

  /** Undefined: there is none. */
  sizeOf(address: string): Promise<number | undefined> {
    const key = this.#keyOf(address);
    return callStore(() => this.#store.sizeOf(key));
  }

  /** The path of the first file that is not there. Rejects if one has another size than was written. */
  async findMissing(files: readonly Pick<DataFile, 'path' | 'sizeBytes'>[]): Promise<string | undefined> {
    for (let i = 0; i < files.length; i += LOOKS_AT_ONCE) {
      const some = files.slice(i, i + LOOKS_AT_ONCE);
      const sizes = await Promise.all(some.map(({ path }) => this.sizeOf(path)));
      for (const [at, { path, sizeBytes }] of some.entries()) {
        if (sizes[at] === undefined) return path;
        if (sizes[at] === sizeBytes) continue;
        const problem = `${path} has ${sizes[at]} bytes, but ${sizeBytes} were written. Is s3.endpoint an S3 server?`;
        throw new TableError('unsupported', problem);
      }
    }
    return undefined;
  }

  /** Only for files that no snapshot can name any more, or that no append was given. */
  async remove(addresses: readonly string[]): Promise<void> {
    const keys = addresses.map((address) => this.#keyOf(address));
    if (keys.length > 0) await callStore(() => this.#store.remove(keys));
  }

  #keyOf(address: string): string {
    const prefix = `${plainAddress(this.#store.location)}/`;
    const plain = plainAddress(address);
    if (plain.startsWith(prefix)) return plain.slice(prefix.length);
    throw new TableError('unsupported', `${address} is not in ${this.#store.location}, where the table's files are`);
  }
}

/** Rejects with a {@link TableError} where a store fails. */
export async function callStore<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw toTableError(error);
  }
}

export function toTableError(error: unknown): unknown {
  if (!(error instanceof ObjectStoreError)) return error;
  return new TableError(KINDS[error.kind], error.message, { cause: error });
}

/** Engines write the same place as `s3://`, `s3a://` and `s3n://`, or as `file:///`, `file:/` and a plain path. */
function plainAddress(address: string): string {
  return address
    .replace(/^s3[an]:\/\//, 's3://')
    .replace(/^file:\/*(?=\/)/, '')
    .replace(/\/+$/, '');
}
