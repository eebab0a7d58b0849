/** Verifies the objects of a recovery point, either by size or by reading them. */
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import { DATA, TIER } from './backup-keys.ts';
import type { Extent, ObjectRange, Point, PointRow } from './point.ts';

export interface Flaw {
  readonly topicId: string;
  readonly partition: number;
  /** The offsets that a restore would lack. Undefined if the state, and so the whole partition, is affected. */
  readonly from?: number;
  readonly to?: number;
  readonly key: string;
  readonly problem: string;
}

/** Stands for the schema registry's state among the partitions. */
export const SCHEMAS_PART = { topicId: 'schema registry', partition: -1 } as const;

type Part = Pick<PointRow, 'topicId' | 'partition' | 'state' | 'extents'>;

/** Returns problems by key. Lists the backup once, then checks each object that the listing lacks. */
export async function missingObjects(folder: BackupFolder, point: Point): Promise<ReadonlyMap<string, string>> {
  const sizes = new Map<string, number>();
  for (const part of [DATA, TIER]) {
    for await (const { key, sizeBytes } of folder.list(part)) if (point.objects.has(key)) sizes.set(key, sizeBytes);
  }
  const problems = new Map<string, string>();
  for (const [key, expected] of point.objects) {
    const sizeBytes = sizes.get(key) ?? (await folder.store.sizeOf(folder.keyOf(key)));
    if (sizeBytes !== expected) problems.set(key, folder.sizeProblem(key, sizeBytes, expected));
  }
  return problems;
}

export async function verifyNames(folder: BackupFolder, point: Point): Promise<Flaw[]> {
  const problems = await missingObjects(folder, point);
  if (problems.size === 0) return [];
  return partsOf(point).flatMap((row) =>
    placesOf(row).flatMap((place) => {
      const problem = problems.get(place.key);
      return problem === undefined ? [] : [flawOf(row, place, problem)];
    }),
  );
}

export interface ReadPart {
  readonly flaws: readonly Flaw[];
  readonly bytes: number;
  /** Where to resume; undefined when everything is read. */
  readonly next: number | undefined;
}

/** Reads the point's byte ranges, starting at number `first`, while `isTime()` is true. Reads at least one. */
export async function verifyContent(
  folder: BackupFolder,
  point: Point,
  first: number,
  isTime: () => boolean,
): Promise<ReadPart> {
  const flaws: Flaw[] = [];
  let bytes = 0;
  let at = 0;
  for (const row of partsOf(point)) {
    const places = placesOf(row);
    if (at + places.length <= first) {
      at += places.length;
      continue;
    }
    for (const place of places) {
      if (at++ < first) continue;
      if (at - 1 > first && !isTime()) return { flaws, bytes, next: at - 1 };
      try {
        bytes += (await folder.readPlace(place)).length;
      } catch (error) {
        if (!(error instanceof BackupDamageError)) throw error;
        flaws.push(flawOf(row, place, error.message));
      }
    }
  }
  return { flaws, bytes, next: undefined };
}

function partsOf({ rows, schemas }: Point): readonly Part[] {
  return schemas === undefined ? rows : [...rows, { ...SCHEMAS_PART, state: schemas, extents: [] }];
}

function placesOf(row: Part): readonly (ObjectRange | Extent)[] {
  return [row.state, ...row.extents];
}

function flawOf({ topicId, partition }: Part, place: ObjectRange | Extent, problem: string): Flaw {
  const offsets = 'base' in place ? { from: place.base, to: place.next } : {};
  return { topicId, partition, ...offsets, key: place.key, problem };
}
