/**
 * Creates a point unless the backup went on without it.
 *
 * That its key is free says nothing: a keeper that was frozen for hours finds the one of a point that others made and removed since.
 * What its own point names was removed, too, and it would come between points that do not follow from it.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { bytesEqual } from '../../../std/hex.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { BackupFolder } from './backup-folder.ts';
import { pointKey } from './backup-keys.ts';
import { encodePoint, type Point } from './point.ts';

export interface CreatePointOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  /** No point is removed that is younger. */
  readonly recentMs: number;
}

/** Gives whether it is there; if not, another broker made one in its place. */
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
    // The other half is for the request that creates it.
    if (clock.monotonicMs() - askedAtMs > recentMs / 2) {
      throw new ObjectStoreError('unavailable', `${folder.addressOf('')} took too long to list its points`);
    }
    return folder.store.create(name, content);
  };
  const outcome = await createObject({ ...environment, store: { create } }, folder.keyOf(key), [bytes]);
  if (outcome === 'created') return true;
  const found = await folder.store.read(folder.keyOf(key));
  // An attempt of our own whose answer was lost, unless another broker was faster.
  return found !== undefined && bytesEqual(found, bytes);
}
