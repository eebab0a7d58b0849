/**
 * Deletes expired recovery points, and data objects that no remaining point or hold (`holds.ts`) refers to.
 *
 * Each point builds on its predecessor, so the points that refer to an object are consecutive, starting at the number
 * in its key. The first remaining point at or after that number therefore decides whether it is needed.
 */
import pMap from 'p-map';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import {
  copiesOfList,
  DATA,
  DELETED,
  dataFolder,
  dataNumberOf,
  dataPartitionOf,
  deletedTopicOf,
  POINTS,
  pointKey,
  pointNumberOf,
  SUPERSEDED,
  supersededPointOf,
} from '../../bucket/backup-keys.ts';
import type { Extent, Point } from '../../bucket/point.ts';
import { hasTiered } from '../../bucket/tiered-extents.ts';
import { readHolds } from './holds.ts';
import { type ListedPoint, pointsToRemove, type RetentionRules, staleMsOf } from './retained-points.ts';

const REMOVED_AT_ONCE = 1_000;
const READS_AT_ONCE = 8;

export interface Swept {
  readonly points: number;
  readonly objects: number;
  /** The oldest remaining point. */
  readonly oldest: ListedPoint | undefined;
  /** The newest point that is older than {@link staleMsOf}, or 0. */
  readonly staleNumber: number;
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
  const kept = going.size === 0 ? held.copies : (await readHolds(folder)).copies;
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
  const stale = points.findLast(({ modifiedMs }) => points.at(-1)!.modifiedMs - modifiedMs > staleMsOf(rules));
  const oldest = points.find(({ number }) => !going.has(number));
  return { points: going.size, objects, oldest, staleNumber: stale?.number ?? 0 };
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
  /** Held copies of points. */
  readonly kept: readonly Point[];
}

/** Deletes the unreferenced data objects of a range of points. */
async function removeUnnamed(folder: BackupFolder, { first, judge, next, kept }: Range): Promise<number> {
  const points = [...kept, await readPoint(folder, judge)];
  // Matters only if `judge` was written late: later points do not build on it then, and must not lose objects.
  if (next !== undefined) points.push(await readPoint(folder, next));
  const isNeeded = await neededBy(folder, points, first);
  let removed = 0;
  let keys: string[] = [];
  for await (const { key } of folder.list(DATA, dataFolder(first))) {
    const number = dataNumberOf(key);
    if (number === undefined) continue;
    if (number > judge) break;
    if (isNeeded(key)) continue;
    keys.push(key);
    removed++;
    if (keys.length < REMOVED_AT_ONCE) continue;
    await remove(folder, keys);
    keys = [];
  }
  await remove(folder, keys);
  return removed;
}

/** Tells about the data objects from point `first` on. A list that cannot be read may name any object of its partition. */
async function neededBy(
  folder: BackupFolder,
  points: readonly Point[],
  first: number,
): Promise<(key: string) => boolean> {
  const keys = new Set<string>();
  const unknown = new Set<string | undefined>();
  async function add(entries: readonly Extent[]): Promise<void> {
    for (const entry of entries) {
      const { key, list } = entry;
      // A list is never older than what it names.
      if ((dataNumberOf(key) ?? -1) < first || keys.has(key)) continue;
      for (const copy of list ? copiesOfList(key) : [key]) keys.add(copy);
      if (list === undefined || (list.height === 1 && hasTiered(entry))) continue;
      const listed = await folder.readList(entry).catch(asDamage);
      if (listed instanceof BackupDamageError) unknown.add(dataPartitionOf(key));
      else await add(listed);
    }
  }
  const lists = points.flatMap(({ rows }) => rows.flatMap(({ extents }) => extents.filter(({ list }) => list)));
  await pMap(lists, (list) => add([list]), { concurrency: READS_AT_ONCE });
  return (key) => keys.has(key) || points.some(({ objects }) => objects.has(key)) || unknown.has(dataPartitionOf(key));
}

async function readPoint(folder: BackupFolder, number: number): Promise<Point> {
  const point = await folder.readPoint(number);
  if (point === undefined) throw new BackupDamageError(`${folder.addressOf(pointKey(number))} is missing`);
  return point;
}

async function remove(folder: BackupFolder, keys: readonly string[]): Promise<void> {
  if (keys.length > 0) await folder.store.remove(keys.map((key) => folder.keyOf(key)));
}
