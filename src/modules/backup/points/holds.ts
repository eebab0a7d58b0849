/**
 * Objects in `holds/` keep data from expiring. A hold contains either the number of a recovery point to keep, or a full
 * or partial copy of a point that is being restored. A copy protects the data, though the point may expire.
 *
 * A restore creates its hold and then checks that the point still exists. A sweep deletes points, then reads the holds,
 * and only then deletes data. So at least one of the two notices the other in time.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { bytesEqual } from '../../../std/hex.ts';
import { BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { HOLDS, pointKey } from '../../bucket/backup-keys.ts';
import { decodePoint, encodePoint, isPoint, type Point } from '../../bucket/point.ts';

export interface Holds {
  readonly points: ReadonlySet<number>;
  /** The copies of points that are being restored. */
  readonly copies: readonly Point[];
}

export async function readHolds(folder: BackupFolder): Promise<Holds> {
  const points = new Set<number>();
  const copies: Point[] = [];
  for await (const { key } of folder.list(HOLDS)) {
    const content = await folder.store.read(folder.keyOf(key));
    if (content === undefined) continue;
    if (isPoint(content)) copies.push(decodePoint(content));
    else points.add(numberIn(folder, key, content));
  }
  return { points, copies };
}

function numberIn(folder: BackupFolder, key: string, content: Uint8Array): number {
  const number = Number(Buffer.from(content).toString().trim());
  if (!Number.isSafeInteger(number))
    throw new BackupDamageError(`${folder.addressOf(key)} contains no recovery point number`);
  return number;
}

/** `name` must not be in use for another point. Rejects if the point has expired. */
export async function holdPoint(
  folder: BackupFolder,
  environment: Pick<Environment, 'timers' | 'random'>,
  name: string,
  point: Point,
): Promise<void> {
  const content = encodePoint(point);
  const create = (): Promise<'created' | 'exists'> =>
    createObject({ ...environment, store: folder.store }, folder.keyOf(HOLDS + name), [content]);
  if ((await create()) === 'exists') {
    const found = await folder.store.read(folder.keyOf(HOLDS + name));
    // An abandoned attempt may have left a hold that skips different objects.
    if (found === undefined || !bytesEqual(found, content)) {
      await releasePoint(folder, name);
      await create();
    }
  }
  if ((await folder.store.sizeOf(folder.keyOf(pointKey(point.number)))) !== undefined) return;
  await releasePoint(folder, name);
  throw new Error(`Recovery point ${point.number} has just expired: try again`);
}

export async function readHeldPoint(folder: BackupFolder, name: string): Promise<Point | undefined> {
  const content = await folder.store.read(folder.keyOf(HOLDS + name));
  return content === undefined ? undefined : decodePoint(content);
}

export async function releasePoint(folder: BackupFolder, name: string): Promise<void> {
  await folder.store.remove([folder.keyOf(HOLDS + name)]);
}
