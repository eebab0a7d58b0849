/**
 * Deletes expired recovery points, and data objects that no remaining point or hold (`holds.ts`) refers to.
 *
 * Each point builds on its predecessor, so the points that refer to an object are consecutive, starting at the number
 * in its key. The first remaining point at or after that number therefore decides whether it is needed.
 */
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import {
  DATA,
  DELETED,
  dataFolder,
  dataNumberOf,
  deletedTopicOf,
  POINTS,
  pointKey,
  pointNumberOf,
  SUPERSEDED,
  supersededPointOf,
} from './backup-keys.ts';
import { readHolds } from './holds.ts';
import type { Point } from './point.ts';
import { type ListedPoint, pointsToRemove, type RetentionRules } from './retained-points.ts';

const REMOVED_AT_ONCE = 1_000;

export interface Swept {
  readonly points: number;
  readonly objects: number;
  /** The oldest remaining point. */
  readonly oldest: ListedPoint | undefined;
}

export async function sweepBackup(folder: BackupFolder, rules: RetentionRules): Promise<Swept> {
  const points: ListedPoint[] = [];
  for await (const { key, modifiedMs } of folder.list(POINTS)) {
    const number = pointNumberOf(key);
    if (number !== undefined && number > 0) points.push({ number, modifiedMs });
  }
  // Read after listing the points: a note about a point is written before the next point exists.
  const held = await readHolds(folder);
  const noted = await sweepNotes(folder, points.at(-1)?.modifiedMs ?? 0, rules);
  const going = pointsToRemove(points, new Set([...held.points, ...noted]), rules);
  // Points first, so that every existing point is complete. Leftover data is deleted when a neighbor expires.
  await remove(folder, [...going].map(pointKey));
  const kept = going.size === 0 ? held.objects : (await readHolds(folder)).objects;
  let objects = 0;
  let previous = 0;
  for (const [at, { number }] of points.entries()) {
    if (going.has(number)) continue;
    const isNextToOthers = at > 0 && going.has(points[at - 1]!.number);
    if (isNextToOthers) {
      const next = points.slice(at + 1).find((point) => !going.has(point.number))?.number;
      objects += await removeUnnamed(folder, { first: previous + 1, judge: number, next, kept });
    }
    previous = number;
  }
  return { points: going.size, objects, oldest: points.find(({ number }) => !going.has(number)) };
}

/** Deletes expired notes. Returns the points that are the last to have a deleted topic or superseded records. */
async function sweepNotes(
  folder: BackupFolder,
  newestMs: number,
  { retentionMs }: RetentionRules,
): Promise<ReadonlySet<number>> {
  const points = new Set<number>();
  const over: string[] = [];
  for (const prefix of [DELETED, SUPERSEDED]) {
    for await (const { key, modifiedMs } of folder.list(prefix)) {
      const point = deletedTopicOf(key)?.point ?? supersededPointOf(key);
      if (point === undefined) continue;
      if (newestMs - modifiedMs > retentionMs) over.push(key);
      else points.add(point);
    }
  }
  await remove(folder, over);
  return points;
}

interface Range {
  readonly first: number;
  /** The last point of the range, and the only one that remains. */
  readonly judge: number;
  /** The next remaining point, unless `judge` is the newest. */
  readonly next: number | undefined;
  /** Held objects. */
  readonly kept: ReadonlySet<string>;
}

/** Deletes the unreferenced data objects of a range of points. */
async function removeUnnamed(folder: BackupFolder, { first, judge, next, kept }: Range): Promise<number> {
  const named = await namedBy(folder, judge);
  // Matters only if `judge` was written late: later points do not build on it then, and must not lose objects.
  const namedNext = next === undefined ? named : await namedBy(folder, next);
  let removed = 0;
  let keys: string[] = [];
  for await (const { key } of folder.list(DATA, dataFolder(first))) {
    const number = dataNumberOf(key);
    if (number === undefined || named.has(key) || namedNext.has(key) || kept.has(key)) continue;
    if (number > judge) break;
    keys.push(key);
    removed++;
    if (keys.length < REMOVED_AT_ONCE) continue;
    await remove(folder, keys);
    keys = [];
  }
  await remove(folder, keys);
  return removed;
}

async function namedBy(folder: BackupFolder, number: number): Promise<Point['objects']> {
  const point = await folder.readPoint(number);
  if (point === undefined) throw new BackupDamageError(`${folder.addressOf(pointKey(number))} is missing`);
  return point.objects;
}

async function remove(folder: BackupFolder, keys: readonly string[]): Promise<void> {
  if (keys.length > 0) await folder.store.remove(keys.map((key) => folder.keyOf(key)));
}
