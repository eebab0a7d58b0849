/** Chooses the recovery point for a restore, and checks its objects before anything is created. */
import pMap from 'p-map';
import { crc32c } from '../../../std/crc32c.ts';
import type { ObjectStore } from '../../../std/object-store.ts';
import { runsOf } from '../../../std/runs-of.ts';
import { BackupDamageError, BackupFolder, clustersIn } from '../../bucket/backup-folder.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import {
  firstOffset,
  isConsistent,
  isIncomplete,
  type ObjectRange,
  type Point,
  type PointRow,
} from '../../bucket/point.ts';
import { notedAsCorrupt } from './corrupt-objects.ts';
import { findDeletedTopic } from './deleted-topics.ts';
import { verifyNames } from './verify-point.ts';

export interface PointSelector {
  /** Optional if only one cluster has a backup at the location. */
  readonly clusterId?: string | undefined;
  /** The target cluster, which may already have its own backup at the same location. */
  readonly ownClusterId: string;
  readonly asOfMs?: number | undefined;
  readonly point?: number | undefined;
}

export interface FoundPoint {
  readonly folder: BackupFolder;
  readonly point: Point;
}

export interface ChosenPoint extends FoundPoint {
  /** A newer point that was passed over because it is partial. */
  readonly passedOver?: Point;
}

/** How much older a consistent point may be and still be preferred to a partial one. */
const CONSISTENT_PREFERRED_MS = 10 * 60_000;
const CALLS_MAX = 16;
const READ_BYTES_MAX = 8 * 2 ** 20;
const PROBLEMS_NAMED_MAX = 5;

/** Rejects with a user-facing error if there is no such point. `prefix` is empty or ends with a slash. */
export async function findPoint(
  store: ObjectStore,
  prefix: string,
  selector: PointSelector,
  hasTransactions: (metadata: Uint8Array) => boolean,
): Promise<ChosenPoint> {
  const clusterIds = (await clustersIn(store, prefix)).filter((id) => id !== selector.ownClusterId);
  const folder = chooseBackup(store, prefix, clusterIds, selector.clusterId);
  if (selector.point !== undefined) return { folder, point: await readNumbered(folder, selector.point) };
  const { numbers, newest } = await newestBefore(folder, selector.asOfMs);
  const mayTear = !isConsistent(newest) && hasTransactions(newest.metadata);
  if (!mayTear && !newest.rows.some(isIncomplete)) return { folder, point: newest };
  const older = await consistentBefore(folder, numbers, newest);
  const isBetter = older !== undefined && (mayTear || hasEarlierRecords(older, newest));
  return isBetter ? { folder, point: older, passedOver: newest } : { folder, point: newest };
}

/** Chooses the newest point that has the topic, even a partial one, because other topics do not matter. */
export async function findPointOfTopic(
  store: ObjectStore,
  prefix: string,
  selector: Pick<PointSelector, 'clusterId' | 'asOfMs' | 'point'> & { readonly topic: string },
  isIn: (metadata: Uint8Array) => boolean,
): Promise<FoundPoint> {
  const folder = chooseBackup(store, prefix, await clustersIn(store, prefix), selector.clusterId);
  if (selector.point !== undefined) {
    const point = await readNumbered(folder, selector.point);
    if (isIn(point.metadata)) return { folder, point };
    throw new Error(
      `Recovery point ${selector.point} has no topic ${selector.topic}. To list deleted topics: flotilla backup topics --deleted`,
    );
  }
  const { newest: point } = await newestBefore(folder, selector.asOfMs);
  const deleted = await findDeletedTopic(folder, selector.topic, selector.asOfMs);
  // Compare numbers, since the times may come from different clocks. A deleted topic's exact time selects it.
  const isDeletedMeant =
    deleted !== undefined && (deleted.point > point.number || deleted.startedMs === selector.asOfMs);
  if (isIn(point.metadata) && !isDeletedMeant) return { folder, point };
  if (deleted !== undefined) return { folder, point: await readExisting(folder, deleted.point) };
  const time = new Date(point.startedMs).toISOString();
  throw new Error(
    `There was no topic ${selector.topic} at ${time} (recovery point ${point.number}). Choose another time with --as-of. To list deleted topics: flotilla backup topics --deleted`,
  );
}

function chooseBackup(
  store: ObjectStore,
  prefix: string,
  clusterIds: readonly string[],
  wanted: string | undefined,
): BackupFolder {
  const address = `${store.location}/${prefix}`.replace(/\/$/, '');
  if (clusterIds.length === 0) throw new Error(`There is no backup at ${address}`);
  const clusterId = wanted ?? clusterIds[0]!;
  if (clusterIds.includes(clusterId) && (wanted !== undefined || clusterIds.length === 1)) {
    return new BackupFolder(store, prefix, clusterId);
  }
  throw new Error(`${address} has backups of these clusters: ${clusterIds.join(', ')}. Choose one with --cluster`);
}

async function newestBefore(
  folder: BackupFolder,
  timeMs = Number.POSITIVE_INFINITY,
): Promise<{ readonly numbers: readonly number[]; readonly newest: Point }> {
  const numbers = (await folder.pointNumbers()).filter((number) => number > 0);
  if (numbers.length === 0) throw new Error(`The backup at ${folder.addressOf('')} has no recovery point yet`);
  let found: Point | undefined;
  let from = 0;
  let to = numbers.length;
  while (from < to) {
    // Without a time limit, only the newest point is read.
    const middle = timeMs === Number.POSITIVE_INFINITY ? to - 1 : (from + to) >> 1;
    const point = await readExisting(folder, numbers[middle]!);
    if (point.startedMs > timeMs) to = middle;
    else {
      found = point;
      from = middle + 1;
    }
  }
  if (found !== undefined) return { numbers, newest: found };
  const oldest = await readExisting(folder, numbers[0]!);
  throw new Error(`The backup begins at ${new Date(oldest.startedMs).toISOString()}, later than --as-of`);
}

async function consistentBefore(
  folder: BackupFolder,
  numbers: readonly number[],
  newest: Point,
): Promise<Point | undefined> {
  for (let at = numbers.indexOf(newest.number) - 1; at >= 0; at--) {
    const point = await readExisting(folder, numbers[at]!);
    if (newest.startedMs - point.startedMs > CONSISTENT_PREFERRED_MS) break;
    if (isConsistent(point)) return point;
  }
  return undefined;
}

/** A partition that is being uploaded again lacks its first records for a while. */
function hasEarlierRecords(older: Point, newer: Point): boolean {
  const incomplete = new Map(newer.rows.filter(isIncomplete).map((row) => [nameOf(row), firstOffset(row)]));
  return older.rows.some((row) => row.extents.length > 0 && firstOffset(row) < (incomplete.get(nameOf(row)) ?? 0));
}

async function readNumbered(folder: BackupFolder, number: number): Promise<Point> {
  const point = number > 0 ? await folder.readPoint(number) : undefined;
  if (point !== undefined) return point;
  const numbers = (await folder.pointNumbers()).filter((each) => each > 0);
  const nearest = [numbers.findLast((each) => each < number), numbers.find((each) => each > number)];
  const advice = numbers.length === 0 ? '' : `. Nearest: ${nearest.filter(Boolean).join(' and ')}`;
  throw new Error(`The backup at ${folder.addressOf('')} has no recovery point ${number} (--point)${advice}`);
}

async function readExisting(folder: BackupFolder, number: number): Promise<Point> {
  const point = await folder.readPoint(number);
  if (point === undefined) throw new Error(`Recovery point ${number} has just expired: try again`);
  return point;
}

/** Rejects with a {@link BackupDamageError} if a size is wrong, or the checksum of a state or of an object noted as corrupt. */
export async function checkPoint(
  { folder, point }: FoundPoint,
  see: (row: PointRow, state: Uint8Array) => void,
): Promise<void> {
  const corrupt = await notedAsCorrupt(folder);
  const flaws = await verifyNames(folder, point, 'all', (key) => corrupt.has(key));
  const problems = flaws.flatMap(({ problem, hasCopy }) => (hasCopy ? [] : problem));
  if (problems.length > 0) throw damage(point, problems);
  await forEach(adjacentRows(point.rows), async (rows) => {
    const { key, position } = rows[0]!.state;
    const last = rows.at(-1)!.state;
    const range = { from: position, to: last.position + last.sizeBytes };
    const bytes = await folder.store.read(folder.keyOf(key), range);
    if (bytes === undefined) return void problems.push(`${folder.addressOf(key)} is missing`);
    for (const row of rows) {
      const from = row.state.position - position;
      const state = bytes.subarray(from, from + row.state.sizeBytes);
      if (state.length === row.state.sizeBytes && crc32c(state) === row.state.checksum) see(row, state);
      else problems.push(`${folder.addressOf(key)} is corrupt between bytes ${range.from} and ${range.to}`);
    }
  });
  if (problems.length > 0) throw damage(point, problems);
}

/** Like {@link checkPoint}, for a point without a hold. Its objects may vanish meanwhile, which is no damage. */
export async function checkUnheldPoint(
  found: FoundPoint,
  see: (row: PointRow, state: Uint8Array) => void,
): Promise<void> {
  try {
    await checkPoint(found, see);
  } catch (error) {
    if (error instanceof BackupDamageError) await readExisting(found.folder, found.point.number);
    throw error;
  }
}

/** Groups rows whose states are adjacent in one object, so that one request reads them all. */
function adjacentRows(rows: readonly PointRow[]): PointRow[][] {
  const sorted = [...rows].sort(({ state: some }, { state: other }) =>
    some.key === other.key ? some.position - other.position : some.key < other.key ? -1 : 1,
  );
  return runsOf(sorted, (last, { state }, first) => follows(first.state, last.state, state));
}

function follows(first: ObjectRange, last: ObjectRange, { key, position, sizeBytes }: ObjectRange): boolean {
  const end = last.position + last.sizeBytes;
  return last.key === key && position === end && position + sizeBytes - first.position <= READ_BYTES_MAX;
}

function damage({ number, startedMs }: Point, problems: readonly string[]): BackupDamageError {
  const all = [...new Set(problems)];
  const some = all.slice(0, PROBLEMS_NAMED_MAX);
  const more = all.length > some.length ? ` and ${all.length - some.length} more` : '';
  const before = new Date(startedMs - 1).toISOString();
  return new BackupDamageError(
    `Recovery point ${number} cannot be restored: ${some.join('; ')}${more}. Choose an older one with --as-of ${before}, or restore the intact data with --skip-damaged`,
  );
}

function forEach<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<unknown> {
  return pMap(items, work, { concurrency: CALLS_MAX });
}
