/** Verifies the objects of a recovery point, either by size or by reading them. */
import pMap from 'p-map';
import { ListedSizes } from '../../../std/listed-sizes.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { copiesOfList, DATA, isTiered } from '../../bucket/backup-keys.ts';
import { countOf, type Extent, type ObjectRange, type Point, type PointRow } from '../../bucket/point.ts';
import { hasTiered } from '../../bucket/tiered-extents.ts';

export interface Flaw {
  readonly topicId: string;
  readonly partition: number;
  /** The offsets that a restore would lack. Undefined if the state, and so the whole partition, is affected. */
  readonly from?: number;
  readonly to?: number;
  readonly key: string;
  readonly problem: string;
  /** The lists that lead to the object, the outermost first. They include the object if it is a list. */
  readonly lists: readonly Extent[];
  /** The object is a list that has another intact copy, so a restore would lack nothing. */
  readonly hasCopy?: true;
}

/** Stands for the schema registry's state among the partitions. */
export const SCHEMAS_PART = { topicId: 'schema registry', partition: -1 } as const;

type Part = Pick<PointRow, 'topicId' | 'partition' | 'state' | 'extents'>;

/** The listings of all parts can arrive, and be parsed, in one turn of the event loop. */
const PARTS_AT_ONCE = 4;
/** A bucket that was emptied could otherwise fill the heap. */
const FLAWS_MAX = 10_000;

/**
 * Compares sizes, and reads the lists. The scope `own` leaves out the tiered objects of rows with lists. There can be
 * millions, and the leaders of their partitions check them. `isRead` names further objects whose checksums are compared.
 */
export async function verifyNames(
  folder: BackupFolder,
  point: Point,
  scope: 'all' | 'own' = 'all',
  isRead: (key: string) => boolean = () => false,
): Promise<Flaw[]> {
  const dataSizes = new Map<string, number>();
  for await (const { key, sizeBytes } of folder.list(DATA)) dataSizes.set(key, sizeBytes);
  let flawsLeft = FLAWS_MAX;

  async function contentProblem(place: ObjectRange): Promise<string | undefined> {
    const found = isRead(place.key) ? await folder.readPlace(place).catch(asDamage) : undefined;
    return found instanceof BackupDamageError ? found.message : undefined;
  }

  async function verifyPart(part: Part): Promise<Flaw[]> {
    const flaws: Flaw[] = [];
    const tieredSizes = new ListedSizes(folder.store);
    const skipsTiered = scope === 'own' && part.extents.some(({ list }) => list);

    async function verifySize(place: ObjectRange, expected: number, lists: readonly Extent[]): Promise<void> {
      const { key } = place;
      const listed = isTiered(key) ? await tieredSizes.sizeOf(folder.keyOf(key)) : dataSizes.get(key);
      const sizeBytes = listed ?? (await folder.store.sizeOf(folder.keyOf(key)));
      const problem =
        sizeBytes === expected ? await contentProblem(place) : folder.sizeProblem(key, sizeBytes, expected);
      if (problem === undefined) return;
      flaws.push(flawOf(part, place, problem, lists));
      flawsLeft--;
    }

    async function verifyEntries(entries: readonly Extent[], lists: readonly Extent[]): Promise<void> {
      for (const entry of entries) {
        if (flawsLeft <= 0) return;
        const { key, list, objectBytes = point.objects.get(key)! } = entry;
        if (skipsTiered && hasTiered(entry) && list?.height !== 2) {
          if (isTiered(key) || copiesOfList(key).every((copy) => dataSizes.get(copy) === objectBytes)) continue;
        }
        if (list === undefined) await verifySize(entry, objectBytes, lists);
        else await verifyEntries(await readCopies(folder, part, [...lists, entry], flaws), [...lists, entry]);
      }
    }

    await verifySize(part.state, point.objects.get(part.state.key)!, []);
    await verifyEntries(part.extents, []);
    return flaws;
  }

  return (await pMap(partsOf(point), verifyPart, { concurrency: PARTS_AT_ONCE })).flat();
}

/** Reads all copies of the last of `lists`, and adds to `flaws`. Returns no extents if no copy is intact. */
async function readCopies(
  folder: BackupFolder,
  part: Part,
  lists: readonly Extent[],
  flaws: Flaw[],
): Promise<readonly Extent[]> {
  const list = lists.at(-1)!;
  const copies = await Promise.all(copiesOfList(list.key).map((copy) => folder.readList(list, [copy]).catch(asDamage)));
  const [intact] = copies.flatMap((copy) => (copy instanceof BackupDamageError ? [] : [copy]));
  const damage = copies.find((copy) => copy instanceof BackupDamageError);
  if (damage !== undefined)
    flaws.push({ ...flawOf(part, list, damage.message, lists), ...(intact && { hasCopy: true }) });
  return intact ?? [];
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

  /** Returns false when the time is up. */
  async function read(part: Part, place: ObjectRange | Extent, lists: readonly Extent[]): Promise<boolean> {
    const end = at + ('base' in place ? countOf(place) : 1);
    if (end > first) {
      if (at > first && !isTime()) return false;
      try {
        if ('base' in place && place.list) {
          lists = [...lists, place];
          for (const entry of await folder.readList(place)) if (!(await read(part, entry, lists))) return false;
        } else bytes += (await folder.readPlace(place)).length;
      } catch (error) {
        flaws.push(flawOf(part, place, asDamage(error).message, lists));
      }
    }
    at = end;
    return true;
  }

  for (const part of partsOf(point)) {
    for (const place of [part.state, ...part.extents]) {
      if (!(await read(part, place, []))) return { flaws, bytes, next: at };
    }
  }
  return { flaws, bytes, next: undefined };
}

function partsOf({ rows, schemas }: Point): readonly Part[] {
  return schemas === undefined ? rows : [...rows, { ...SCHEMAS_PART, state: schemas, extents: [] }];
}

function flawOf(
  { topicId, partition }: Part,
  place: ObjectRange | Extent,
  problem: string,
  lists: readonly Extent[],
): Flaw {
  const offsets = 'base' in place ? { from: place.base, to: place.next } : {};
  return { topicId, partition, ...offsets, key: place.key, problem, lists };
}
