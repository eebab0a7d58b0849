/** Finds the point of a backup that a restore starts from, and makes sure that everything is there before anything is created. */
import { crc32c } from '../../../std/crc32c.ts';
import type { ObjectStore } from '../../../std/object-store.ts';
import { BackupDamageError, BackupFolder, clustersIn } from './backup-folder.ts';
import { nameOf } from './backup-keys.ts';
import { findDeletedTopic } from './deleted-topics.ts';
import { firstOffset, isConsistent, isIncomplete, type Place, type Point, type PointRow } from './point.ts';

export interface PointWish {
  /** Undefined: the only one that has a backup there. */
  readonly clusterId?: string | undefined;
  /** Into which is restored: it may have begun a backup of its own at the same place. */
  readonly ownClusterId: string;
  /** Undefined: the newest. */
  readonly asOfMs?: number | undefined;
  /** Exactly this one. */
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

/** A consistent point is preferred to a partial one that is up to so much newer. */
const CONSISTENT_PREFERRED_MS = 10 * 60_000;
const CALLS_MAX = 16;
const READ_BYTES_MAX = 8 * 2 ** 20;
const PROBLEMS_NAMED_MAX = 5;

/** Rejects with a sentence for people if there is none. `prefix`: empty, or with a slash at its end. `hasTransactions`: whether the cluster with this metadata used any. */
export async function findPoint(
  store: ObjectStore,
  prefix: string,
  wish: PointWish,
  hasTransactions: (metadata: Uint8Array) => boolean,
): Promise<ChosenPoint> {
  const clusterIds = (await clustersIn(store, prefix)).filter((id) => id !== wish.ownClusterId);
  const folder = chooseBackup(store, prefix, clusterIds, wish.clusterId);
  if (wish.point !== undefined) return { folder, point: await readNumbered(folder, wish.point) };
  const { numbers, newest } = await newestBefore(folder, wish.asOfMs);
  const mayTear = !isConsistent(newest) && hasTransactions(newest.metadata);
  if (!mayTear && !newest.rows.some(isIncomplete)) return { folder, point: newest };
  const older = await consistentBefore(folder, numbers, newest);
  const isBetter = older !== undefined && (mayTear || hasEarlierRecords(older, newest));
  return isBetter ? { folder, point: older, passedOver: newest } : { folder, point: newest };
}

/** The newest point that has a topic is better than an even one: other topics do not matter. `isIn`: whether the metadata of a point have it. */
export async function findPointOfTopic(
  store: ObjectStore,
  prefix: string,
  wish: Pick<PointWish, 'clusterId' | 'asOfMs' | 'point'> & { readonly topic: string },
  isIn: (metadata: Uint8Array) => boolean,
): Promise<FoundPoint> {
  const folder = chooseBackup(store, prefix, await clustersIn(store, prefix), wish.clusterId);
  if (wish.point !== undefined) {
    const point = await readNumbered(folder, wish.point);
    if (isIn(point.metadata)) return { folder, point };
    throw new Error(
      `Point ${wish.point} has no topic ${wish.topic}: flotilla backup topics --deleted lists what was deleted`,
    );
  }
  const { newest: point } = await newestBefore(folder, wish.asOfMs);
  const deleted = await findDeletedTopic(folder, wish.topic, wish.asOfMs);
  // By number, as the clock that gave the times may have been another one. The very time of a deleted topic means that one.
  const isDeletedMeant = deleted !== undefined && (deleted.point > point.number || deleted.startedMs === wish.asOfMs);
  if (isIn(point.metadata) && !isDeletedMeant) return { folder, point };
  if (deleted !== undefined) return { folder, point: await readExisting(folder, deleted.point) };
  const time = new Date(point.startedMs).toISOString();
  throw new Error(
    `There was no topic ${wish.topic} at ${time} (point ${point.number}). Say with --as-of when there was; flotilla backup topics --deleted lists what was deleted`,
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
  throw new Error(`${address} has backups of these clusters: ${clusterIds.join(', ')}. Say which with --cluster`);
}

async function newestBefore(
  folder: BackupFolder,
  timeMs = Number.POSITIVE_INFINITY,
): Promise<{ readonly numbers: readonly number[]; readonly newest: Point }> {
  const numbers = (await folder.pointNumbers()).filter((number) => number > 0);
  if (numbers.length === 0) throw new Error(`The backup at ${folder.addressOf('')} has no point yet`);
  let found: Point | undefined;
  let from = 0;
  let to = numbers.length;
  while (from < to) {
    // The last one first: it is what is mostly asked for.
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
  const advice = numbers.length === 0 ? '' : `. The nearest: ${nearest.filter(Boolean).join(' and ')}`;
  throw new Error(`The backup at ${folder.addressOf('')} has no point ${number} (--point)${advice}`);
}

async function readExisting(folder: BackupFolder, number: number): Promise<Point> {
  const point = await folder.readPoint(number);
  if (point === undefined) throw new Error(`Point ${number} was removed just now: try again`);
  return point;
}

/** Rejects with a {@link BackupDamageError} unless every object has its length and every state its checksum. `see` is shown each state. */
export async function checkPoint(
  { folder, point }: FoundPoint,
  see: (row: PointRow, state: Uint8Array) => void,
): Promise<void> {
  const problems: string[] = [];
  await forEach([...point.objects], async ([key, expected]) => {
    const sizeBytes = await folder.store.sizeOf(folder.keyOf(key));
    if (sizeBytes !== expected) problems.push(folder.sizeProblem(key, sizeBytes, expected));
  });
  if (problems.length > 0) throw damage(point, problems);
  await forEach(runsOf(point.rows), async (rows) => {
    const { key, position } = rows[0]!.state;
    const last = rows.at(-1)!.state;
    const range = { from: position, to: last.position + last.sizeBytes };
    const bytes = await folder.store.read(folder.keyOf(key), range);
    for (const row of rows) {
      const from = row.state.position - position;
      const state = bytes?.subarray(from, from + row.state.sizeBytes);
      if (state?.length === row.state.sizeBytes && crc32c(state) === row.state.checksum) see(row, state);
      else problems.push(`${folder.addressOf(key)} is damaged between ${range.from} and ${range.to}`);
    }
  });
  if (problems.length > 0) throw damage(point, problems);
}

/** Rows whose states follow each other in one object: a request for each of thousands would take long. */
function runsOf(rows: readonly PointRow[]): PointRow[][] {
  const sorted = [...rows].sort(({ state: some }, { state: other }) =>
    some.key === other.key ? some.position - other.position : some.key < other.key ? -1 : 1,
  );
  const runs: PointRow[][] = [];
  for (const row of sorted) {
    const run = runs.at(-1);
    if (run !== undefined && follows(run, row.state)) run.push(row);
    else runs.push([row]);
  }
  return runs;
}

function follows(run: readonly PointRow[], { key, position, sizeBytes }: Place): boolean {
  const first = run[0]!.state;
  const last = run.at(-1)!.state;
  const end = last.position + last.sizeBytes;
  return last.key === key && position === end && position + sizeBytes - first.position <= READ_BYTES_MAX;
}

function damage({ number, startedMs }: Point, problems: readonly string[]): BackupDamageError {
  const some = [...new Set(problems)].slice(0, PROBLEMS_NAMED_MAX);
  const more = problems.length > some.length ? ` and ${problems.length - some.length} more` : '';
  const before = new Date(startedMs - 1).toISOString();
  return new BackupDamageError(
    `Point ${number} can not be restored: ${some.join('; ')}${more}. An older one: --as-of ${before}. What is still there: --skip-damaged`,
  );
}

async function forEach<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const waiting = [...items];
  const worker = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await work(next);
  };
  await Promise.all(Array.from({ length: CALLS_MAX }, worker));
}
