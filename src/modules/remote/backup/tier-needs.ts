/**
 * Says which objects of tiered topics no point needs. Points name them instead of having copies, and whoever leads a partition removes those that it dropped: this is what that waits for.
 *
 * A row names what its partition had in the bucket at the row's index, and rows only move forward. So once the oldest point has a row from behind the entry that dropped an object, no later point can have
 * come to name it; the oldest one itself still may, where tiering was turned off and the records stayed. Points that somebody holds count by what they name, or one that is kept for a year would keep
 * everything that was dropped since.
 *
 * A partition without a row in the oldest point is new, was left out of the backup, or is deleted. There it counts that a point is made of what was there after the one before it was created: from the
 * second new point on nothing names what was dropped before, and the points until then are looked at. It does not matter who leads the partition or keeps the backup, or thinks so: what was dropped is
 * committed, and points are created one after the other.
 *
 * A recovery starts a new era of terms, and may take a partition back to a lower index. So a row of another era says
 * nothing about what was dropped, and everything stays until the oldest point has one of the current era.
 *
 * An object that the partition does not know may come from a history that was rolled back. Only rows of its own term can
 * be the first to name it, so it stays until the oldest point has a row of a later one.
 *
 * Points are listed before the holds are read, for the reason that `holds.ts` gives.
 */
import { ObjectStoreError } from '../../../std/object-store.ts';
import { eraOf } from '../../../std/term-era.ts';
import type { BackupFolder } from './backup-folder.ts';
import { nameOf, type PartitionId, tieredTopicOf } from './backup-keys.ts';
import { readHolds } from './holds.ts';
import type { Point, PointRow } from './point.ts';

/** With the term of the leader that asks. */
type LedPartition = PartitionId & { readonly term: number };

interface DroppedObject {
  /** Below the folder of the cluster. */
  readonly key: string;
  /** Of the entry that dropped it; 0 if the partition knows nothing of it. */
  readonly index: number;
  /** Of the leader that uploaded it. */
  readonly term: number;
}

/** When something was first seen to be dropped. */
interface Sighting {
  readonly throughIndex: number;
  /** The newest point then. */
  readonly point: number;
}

interface Look {
  /** Of all points, ascending. */
  readonly numbers: readonly number[];
  readonly oldest: Point | undefined;
  readonly rows: ReadonlyMap<string, PointRow>;
  readonly held: ReadonlySet<string>;
}

export class TierNeeds {
  readonly #folder: BackupFolder;
  /** Of which each point names objects. Points never change. */
  readonly #topics = new Map<number, ReadonlySet<string>>();
  /** By partition, and by topic if all of it was deleted. */
  readonly #sightings = new Map<string, Sighting>();

  constructor(folder: BackupFolder) {
    this.#folder = folder;
  }

  /** For what was dropped before the call. */
  async look(): Promise<{
    unneeded<T extends DroppedObject>(partition: LedPartition, dropped: readonly T[]): Promise<readonly T[]>;
    isTopicNeeded(topicId: string): Promise<boolean>;
  }> {
    const look = await this.#look();
    for (const number of this.#topics.keys()) if (!look.numbers.includes(number)) this.#topics.delete(number);
    return {
      unneeded: (partition, dropped) => this.#unneeded(look, partition, dropped),
      isTopicNeeded: (topicId) => this.#isTopicNeeded(look, topicId),
    };
  }

  async #look(): Promise<Look> {
    const folder = this.#folder;
    const numbers = (await folder.pointNumbers()).filter((number) => number > 0);
    const holds = await readHolds(folder);
    const held = new Set(holds.objects);
    for (const number of holds.points) {
      for (const key of (await folder.readPoint(number))?.objects.keys() ?? []) held.add(key);
    }
    const first = numbers.find((number) => !holds.points.has(number)) ?? numbers.at(-1);
    const oldest = first === undefined ? undefined : await folder.readPoint(first);
    // It was removed meanwhile, and a restore may hold what it named.
    if (first !== undefined && oldest === undefined)
      throw new ObjectStoreError('unavailable', `Point ${first} is gone`);
    const rows = new Map(oldest?.rows.map((row) => [nameOf(row), row]));
    return { numbers, oldest, rows, held };
  }

  async #unneeded<T extends DroppedObject>(
    look: Look,
    partition: LedPartition,
    dropped: readonly T[],
  ): Promise<readonly T[]> {
    const { oldest, rows, held } = look;
    const row = rows.get(nameOf(partition));
    if (row !== undefined && eraOf(row.term) !== eraOf(partition.term)) return [];
    const throughIndex = row?.index ?? (await this.#unnamedThrough(look, partition, dropped.at(-1)?.index ?? -1));
    const isPassed = ({ index, term }: T): boolean =>
      index === 0 && row !== undefined ? term < row.term : index <= throughIndex;
    return dropped.filter((each) => isPassed(each) && !held.has(each.key) && oldest?.objects.has(each.key) !== true);
  }

  /** Nothing that was dropped up to this index is named by a point, now or later; -1 if that is not certain. */
  async #unnamedThrough(look: Look, { topicId, partition, term }: LedPartition, throughIndex: number): Promise<number> {
    const name = `${nameOf({ topicId, partition })} ${eraOf(term)}`;
    const seen = this.#seen(look, name, throughIndex);
    if (seen === undefined || (await this.#isNamed(look, topicId))) return -1;
    this.#sightings.delete(name);
    return seen.throughIndex;
  }

  async #isTopicNeeded(look: Look, topicId: string): Promise<boolean> {
    if ([...look.held].some((key) => tieredTopicOf(key) === topicId)) return true;
    if (this.#seen(look, topicId, 0) === undefined || (await this.#isNamed(look, topicId))) return true;
    this.#sightings.delete(topicId);
    return false;
  }

  /** Undefined until points are made of what is there since. */
  #seen({ numbers }: Look, name: string, throughIndex: number): Sighting | undefined {
    const seen = this.#sightings.get(name);
    if (seen === undefined) this.#sightings.set(name, { throughIndex, point: numbers.at(-1) ?? 0 });
    const isOver = seen !== undefined && numbers.filter((number) => number > seen.point).length >= 2;
    return isOver ? seen : undefined;
  }

  async #isNamed({ numbers }: Look, topicId: string): Promise<boolean> {
    // The newest one has most of those that are there.
    for (const number of [...numbers.slice(-1), ...numbers]) {
      let topics = this.#topics.get(number);
      if (topics === undefined) {
        const keys = (await this.#folder.readPoint(number))?.objects.keys();
        // A restore may have begun to hold it since the holds were read.
        if (keys === undefined) return true;
        topics = new Set([...keys].flatMap((key) => tieredTopicOf(key) ?? []));
        this.#topics.set(number, topics);
      }
      if (topics.has(topicId)) return true;
    }
    return false;
  }
}
