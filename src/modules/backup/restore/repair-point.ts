/**
 * Salvages a point with missing or corrupt objects: each log starts after its last hole. All data is read up front, so
 * that no corruption is discovered after the topics are created.
 */

import pMap from 'p-map';
import type { NamedHole } from '../../../admin-api/restore.ts';
import { hasAt } from '../../../broker/cluster/migrations/earlier-levels.ts';
import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import type { Outcome } from '../../../broker/partition/transactions/transaction-scan.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { packKey } from '../../bucket/backup-keys.ts';
import {
  type Extent,
  type ObjectRange,
  objectsOf,
  type Point,
  type PointRow,
  restoredExtents,
} from '../../bucket/point.ts';
import type { FoundPoint } from '../points/restorable-point.ts';
import { findDamage } from './find-damage.ts';
import { learnOutcomes } from './learn-outcomes.ts';
import type { Survivors } from './rebuild-tiered-lists.ts';
import { rebuiltState, type ScannedLog, scanLog, unknownOutcomes } from './rebuilt-state.ts';

export type Hole = Omit<NamedHole, 'topic'> & { readonly topicId: string };

export interface RepairedPoint {
  readonly point: Point;
  readonly holes: readonly Hole[];
}

export interface RepairOptions {
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  /** A dry run: nothing is written to the backup either. */
  readonly isCheck: boolean;
  /** The operator accepts aborted records, to get the committed ones whose markers compaction removed. */
  readonly assumesCommitted?: boolean | undefined;
}

interface Source {
  readonly folder: BackupFolder;
  readonly survivors: Survivors;
}

interface Examined {
  readonly row: PointRow;
  /** What the records tell, if the state is lost. */
  readonly log: ScannedLog | undefined;
  readonly hole: Hole | undefined;
}

const READS_AT_ONCE = 8;
const NONCE_BYTES = 8;

/** Rejects if the object store fails, because that is not corruption. */
export async function repairPoint(
  { folder, point }: FoundPoint,
  { environment, isCheck, assumesCommitted }: RepairOptions,
  survivors: Survivors = new Map(),
): Promise<RepairedPoint> {
  const rules = hasAt(point.featureLevel, 'secondCompactionRules') ? 2 : 1;
  const beforeGap = assumesCommitted === true ? 'committed' : 'aborted';
  const found = await pMap(point.rows, (row) => examine({ folder, survivors }, row, beforeGap), {
    concurrency: READS_AT_ONCE,
  });
  const logs = found.flatMap(({ log }) => log ?? []);
  await learnOutcomes({ folder, point }, logs);
  const examined = found.map(({ row, log, hole }) => ({
    row,
    state: log && rebuiltState(log, rules),
    hole: hole && { ...hole, unknownOutcomes: log && unknownOutcomes(log) },
  }));
  const states = examined.flatMap(({ state }) => state ?? []);
  const sizes = new Map(point.objects);
  const key = packKey(point.number, 0, environment.random.bytes(NONCE_BYTES));
  if (states.length > 0) {
    if (isCheck) folder.rebuiltStates.set(key, Buffer.concat(states));
    else await createObject({ ...environment, store: folder.store }, folder.keyOf(key), states);
    sizes.set(
      key,
      states.reduce((sum, { length }) => sum + length, 0),
    );
  }
  let position = 0;
  const rows = examined.map(({ row, state }): PointRow => {
    if (state === undefined) return row;
    const place: ObjectRange = { key, position, sizeBytes: state.length, checksum: crc32c(state) };
    position += state.length;
    return { ...row, state: place };
  });
  const objects = objectsOf(rows, sizes);
  return { point: { ...point, schemas: undefined, rows, objects }, holes: examined.flatMap(({ hole }) => hole ?? []) };
}

async function examine(source: Source, row: PointRow, beforeGap: Outcome): Promise<Examined> {
  const { folder } = source;
  const { topicId, partition, logEndOffset } = row;
  const all = restoredExtents(row);
  const { extents, problem } = await afterLastHole(source, all);
  const stateProblem = await stateFlawOf(folder, row);
  if (problem === undefined && stateProblem === undefined) return { row, log: undefined, hole: undefined };
  const to = extents[0]?.base ?? logEndOffset;
  const hole = {
    topicId,
    partition,
    from: problem === undefined ? to : all[0]!.base,
    to,
    isStateLost: stateProblem !== undefined,
    problem: problem ?? stateProblem!,
  };
  const whole = { ...row, extents };
  return { row: whole, log: stateProblem === undefined ? undefined : await scanLog(folder, whole, beforeGap), hole };
}

interface IntactEnd {
  readonly extents: readonly Extent[];
  /** What is wrong with the object before them, if there is one. */
  readonly problem: string | undefined;
}

/** Reads the newest first, because nothing before a hole is restored. Only lists with the hole are replaced by extents. */
async function afterLastHole(source: Source, entries: readonly Extent[]): Promise<IntactEnd> {
  for (let at = entries.length - 1; at >= 0; at--) {
    const { extents, problem } = await intactEndOf(source, entries[at]!);
    if (problem !== undefined) return { extents: [...extents, ...entries.slice(at + 1)], problem };
  }
  return { extents: entries, problem: undefined };
}

async function intactEndOf(source: Source, entry: Extent): Promise<IntactEnd> {
  const { folder, survivors } = source;
  if (entry.list === undefined) {
    const problem = await findDamage(folder, entry);
    return { extents: problem === undefined ? [entry] : [], problem };
  }
  const listed = await folder.readList(entry).catch(asDamage);
  return listed instanceof BackupDamageError
    ? { extents: survivors.get(entry.key) ?? [], problem: listed.message }
    : afterLastHole(source, listed);
}

async function stateFlawOf(folder: BackupFolder, { state }: PointRow): Promise<string | undefined> {
  const flaw = await findDamage(folder, state);
  if (flaw === undefined) decodePartitionState(await folder.readPlace(state));
  return flaw;
}
