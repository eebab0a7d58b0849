/** The backup of one cluster as a folder of an object store: finds its points, and reads what they name. */

import { crc32c } from '../../../std/crc32c.ts';
import { foldersIn } from '../../../std/folders-in.ts';
import { listPages } from '../../../std/list-pages.ts';
import type { ObjectStore, StoredObject } from '../../../std/object-store.ts';
import { POINTS, pointKey, pointNumberOf } from './backup-keys.ts';
import { decodePoint, type Place, type Point } from './point.ts';

/** What a point names is not there, or not as it was. */
export class BackupDamageError extends Error {
  override name = 'BackupDamageError';
}

export class BackupFolder {
  readonly store: ObjectStore;
  readonly #prefix: string;

  /** `prefix`: of all backups at an address; empty, or with a slash at its end. */
  constructor(store: ObjectStore, prefix: string, clusterId: string) {
    this.store = store;
    this.#prefix = `${prefix}${clusterId}/`;
  }

  /** The key of an object of this backup in its store. */
  keyOf(key: string): string {
    return this.#prefix + key;
  }

  /** For people. */
  addressOf(key: string): string {
    return `${this.store.location}/${this.keyOf(key)}`;
  }

  /** What is below `folder` and behind `after`, with keys of this backup. */
  async *list(folder: string, after = folder): AsyncGenerator<StoredObject> {
    for await (const objects of listPages(this.store, this.keyOf(folder), this.keyOf(after))) {
      for (const object of objects) yield { ...object, key: object.key.slice(this.#prefix.length) };
    }
  }

  /** Of all points that are there, ascending. The first is 0 and empty: it only says that there is a backup. */
  async pointNumbers(): Promise<number[]> {
    const numbers: number[] = [];
    for await (const { key } of this.list(POINTS)) {
      const number = pointNumberOf(key);
      if (number !== undefined) numbers.push(number);
    }
    return numbers;
  }

  async hasPointAfter(number: number): Promise<boolean> {
    const { objects } = await this.store.list(this.keyOf(POINTS), this.keyOf(pointKey(number)));
    return objects.length > 0;
  }

  /** Undefined: there is none of that number. */
  async readPoint(number: number): Promise<Point | undefined> {
    const key = pointKey(number);
    const bytes = await this.store.read(this.keyOf(key));
    if (bytes === undefined) return undefined;
    try {
      return decodePoint(bytes);
    } catch (error) {
      throw new BackupDamageError(`${this.addressOf(key)} can not be read: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }

  /** Of an object that a point names with another size; undefined: it is not there. */
  sizeProblem(key: string, sizeBytes: number | undefined, expected: number): string {
    const what = sizeBytes === undefined ? 'is missing' : `has ${sizeBytes} bytes instead of ${expected}`;
    return `${this.addressOf(key)} ${what}`;
  }

  /** Rejects with a {@link BackupDamageError} unless they are there as they were written. */
  async readPlace({ key, position, sizeBytes, checksum }: Place): Promise<Uint8Array> {
    const bytes = await this.store.read(this.keyOf(key), { from: position, to: position + sizeBytes });
    if (bytes === undefined) throw new BackupDamageError(`${this.addressOf(key)} is missing`);
    if (bytes.length === sizeBytes && crc32c(bytes) === checksum) return bytes;
    throw new BackupDamageError(`${this.addressOf(key)} is damaged between ${position} and ${position + sizeBytes}`);
  }
}

/** Ids of the clusters that have a backup below `prefix`. */
export async function clustersIn(store: ObjectStore, prefix: string): Promise<string[]> {
  const clusterIds: string[] = [];
  for (const folder of await foldersIn(store, prefix)) {
    const { objects: points } = await store.list(`${prefix}${folder}/${POINTS}`);
    if (points.length > 0) clusterIds.push(folder);
  }
  return clusterIds.sort();
}
