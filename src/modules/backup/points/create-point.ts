/**
 * Creates a recovery point unless the backup has moved past it.
 *
 * A free key is not enough. While a backup leader was paused for hours, another may have created and expired a point
 * with that number. The late point would refer to deleted objects, and later points would not follow from it.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { bytesEqual } from '../../../std/hex.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint, type Point } from '../../bucket/point.ts';

export interface CreatePointOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  /** Points younger than this are never deleted. */
  readonly recentMs: number;
}

/** Returns false if another broker created a point with this number first. */
export async function createPoint(
  folder: BackupFolder,
  point: Point,
  { environment, recentMs }: CreatePointOptions,
): Promise<boolean> {
  const { clock } = environment;
  const key = pointKey(point.number);
  const bytes = encodePoint(point);
  const create = async (name: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> => {
    const askedAtMs = clock.monotonicMs();
    if (await folder.hasPointAfter(point.number - 1)) return 'exists';
    // The other half is reserved for the create request.
    if (clock.monotonicMs() - askedAtMs > recentMs / 2) {
      throw new ObjectStoreError('unavailable', `Listing the recovery points in ${folder.addressOf('')} took too long`);
    }
    return folder.store.create(name, content);
  };
  const outcome = await createObject({ ...environment, store: { create } }, folder.keyOf(key), [bytes]);
  if (outcome === 'created') return true;
  const found = await folder.store.read(folder.keyOf(key));
  // The object is ours if an earlier attempt succeeded and its response was lost.
  return found !== undefined && bytesEqual(found, bytes);
}
