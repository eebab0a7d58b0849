/** One cluster's backup in an object store: lists its recovery points and reads the objects they refer to. */

import { crc32c } from '../../std/crc32c.ts';
import { foldersIn } from '../../std/folders-in.ts';
import { listPages } from '../../std/list-pages.ts';
import type { ObjectStore, StoredObject } from '../../std/object-store.ts';
import { copiesOfList, POINTS, pointKey, pointNumberOf } from './backup-keys.ts';
import { decodeList, type ListedExtent } from './extent-list.ts';
import { decodePoint, type ObjectRange, type Point } from './point.ts';

/** An object of the backup is missing or corrupt. */
export class BackupDamageError extends Error {
  override name = 'BackupDamageError';
}

/** For `catch`: turns a {@link BackupDamageError} into a result, and throws any other error again. */
export function asDamage(error: unknown): BackupDamageError {
  if (error instanceof BackupDamageError) return error;
  throw error;
}

/** Like {@link asDamage}, for callers that need no details. */
export function ignoreDamage(error: unknown): undefined {
  return void asDamage(error);
}

export class BackupFolder {
  readonly store: ObjectStore;
  /** The extents of lost lists that a dry run has rebuilt without storing them, by key. */
  readonly rebuiltLists = new Map<string, readonly ListedExtent[]>();
  /** The same for the objects with rebuilt states. */
  readonly rebuiltStates = new Map<string, Uint8Array>();
  readonly #prefix: string;

  /** `prefix` is shared by all backups at an address. It is empty or ends with a slash. */
  constructor(store: ObjectStore, prefix: string, clusterId: string) {
    this.store = store;
    this.#prefix = `${prefix}${clusterId}/`;
  }

  /** Turns a key relative to this backup into a key of the store. */
  keyOf(key: string): string {
    return this.#prefix + key;
  }

  /** For messages. */
  addressOf(key: string): string {
    return `${this.store.location}/${this.keyOf(key)}`;
  }

  /** Lists the objects in `folder` that sort after `after`. All keys are relative to this backup. */
  async *list(folder: string, after = folder): AsyncGenerator<StoredObject> {
    for await (const objects of listPages(this.store, this.keyOf(folder), this.keyOf(after))) {
      for (const object of objects) yield { ...object, key: object.key.slice(this.#prefix.length) };
    }
  }

  /** In ascending order. Point 0 is empty and only marks that the backup exists. */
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

  async readPoint(number: number): Promise<Point | undefined> {
    const key = pointKey(number);
    const bytes = await this.store.read(this.keyOf(key));
    if (bytes === undefined) return undefined;
    try {
      return decodePoint(bytes);
    } catch (error) {
      throw new BackupDamageError(`${this.addressOf(key)} cannot be read: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }

  /** Rejects with a {@link BackupDamageError} unless one of the copies is intact. */
  async readList({ key, checksum }: ObjectRange, copies = copiesOfList(key)): Promise<readonly ListedExtent[]> {
    const rebuilt = this.rebuiltLists.get(key);
    if (rebuilt !== undefined) return rebuilt;
    let problem: string | undefined;
    for (const copy of copies) {
      const bytes = await this.store.read(this.keyOf(copy));
      const list = bytes && decodeList(bytes, checksum);
      if (list !== undefined) return list.extents;
      problem ??= `The list ${this.addressOf(copy)} is ${bytes === undefined ? 'missing' : 'corrupt'}`;
    }
    throw new BackupDamageError(problem);
  }

  /** Describes an object that has the wrong size, or is missing if `sizeBytes` is undefined. */
  sizeProblem(key: string, sizeBytes: number | undefined, expected: number): string {
    const what = sizeBytes === undefined ? 'is missing' : `has ${sizeBytes} bytes instead of ${expected}`;
    return `${this.addressOf(key)} ${what}`;
  }

  /** Rejects with a {@link BackupDamageError} if the bytes are missing or corrupt. */
  async readPlace({ key, position, sizeBytes, checksum }: ObjectRange): Promise<Uint8Array> {
    const to = position + sizeBytes;
    const bytes =
      this.rebuiltStates.get(key)?.subarray(position, to) ??
      (await this.store.read(this.keyOf(key), { from: position, to }));
    if (bytes === undefined) throw new BackupDamageError(`${this.addressOf(key)} is missing`);
    if (bytes.length === sizeBytes && crc32c(bytes) === checksum) return bytes;
    throw new BackupDamageError(`${this.addressOf(key)} is corrupt between bytes ${position} and ${to}`);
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
