/**
 * Objects in `holds/` keep what points name, although the points themselves may be over. Each has the number of a point that is to
 * stay, or a point itself, or a part of one, that somebody restores.
 *
 * Whoever holds a point in the second way creates the object, and then looks whether the point is still there. Whoever sweeps removes
 * points, then reads the holds, and only then removes data. So one of them sees the other in time.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { bytesEqual } from '../../../std/hex.ts';
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import { HOLDS, pointKey } from './backup-keys.ts';
import { decodePoint, encodePoint, isPoint, type Point } from './point.ts';

export interface Holds {
  /** Points that stay. */
  readonly points: ReadonlySet<number>;
  /** Data that stay, whatever points there are. */
  readonly objects: ReadonlySet<string>;
}

export async function readHolds(folder: BackupFolder): Promise<Holds> {
  const points = new Set<number>();
  const objects = new Set<string>();
  for await (const { key } of folder.list(HOLDS)) {
    const content = await folder.store.read(folder.keyOf(key));
    if (content === undefined) continue;
    if (isPoint(content)) for (const object of decodePoint(content).objects.keys()) objects.add(object);
    else points.add(numberIn(folder, key, content));
  }
  return { points, objects };
}

function numberIn(folder: BackupFolder, key: string, content: Uint8Array): number {
  const number = Number(Buffer.from(content).toString().trim());
  if (!Number.isSafeInteger(number)) throw new BackupDamageError(`${folder.addressOf(key)} names no point`);
  return number;
}

/** `name`: nobody else uses it for another point. Rejects if the point is not there any more. */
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
    // Of an attempt from which nothing came, and which left out something else.
    if (found === undefined || !bytesEqual(found, content)) {
      await releasePoint(folder, name);
      await create();
    }
  }
  if ((await folder.store.sizeOf(folder.keyOf(pointKey(point.number)))) !== undefined) return;
  await releasePoint(folder, name);
  throw new Error(`Point ${point.number} was removed just now: try again`);
}

/** Undefined: nobody holds it under this name. */
export async function readHeldPoint(folder: BackupFolder, name: string): Promise<Point | undefined> {
  const content = await folder.store.read(folder.keyOf(HOLDS + name));
  return content === undefined ? undefined : decodePoint(content);
}

export async function releasePoint(folder: BackupFolder, name: string): Promise<void> {
  await folder.store.remove([folder.keyOf(HOLDS + name)]);
}
