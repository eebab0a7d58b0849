/** Presents each extent of a backup as a separate object, so that it can be read like a tiered object. */

import type { ByteRange, ObjectStore } from '../../std/object-store.ts';
import type { BackupFolder } from '../remote/backup/backup-folder.ts';
import type { ObjectRange } from '../remote/backup/point.ts';

interface ExtentPlace {
  readonly folder: BackupFolder;
  readonly place: ObjectRange;
}

export class ExtentStore implements Pick<ObjectStore, 'location' | 'read'> {
  readonly location = 'backup:';
  readonly #places = new Map<string, ExtentPlace>();

  /** Returns the key for {@link read}. */
  add(folder: BackupFolder, place: ObjectRange): string {
    const key = `${folder.addressOf(place.key)} from ${place.position}`;
    this.#places.set(key, { folder, place });
    return key;
  }

  remove(key: string): void {
    this.#places.delete(key);
  }

  async read(key: string, range: ByteRange = { from: 0 }, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    const extent = this.#places.get(key);
    if (extent === undefined) return undefined;
    const { folder, place } = extent;
    const from = place.position + range.from;
    const to = place.position + Math.min(place.sizeBytes, range.to ?? place.sizeBytes);
    return folder.store.read(folder.keyOf(place.key), { from, to }, memory);
  }
}
