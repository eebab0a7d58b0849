/**
 * Decides which tiered objects no recovery point needs. Points refer to these objects instead of copying them, so a
 * partition leader checks here before it deletes objects that the partition has dropped.
 *
 * A row refers to the objects that its partition had at the row's index, and rows only move forward. So once the oldest
 * point's row has reached the entry that dropped an object, no later point can have added it. The oldest point itself
 * may still refer to it, if tiering was turned off and the records stayed. A held point protects only its own objects;
 * otherwise a point held for a year would keep everything dropped since.
 *
 * A partition without a row in the oldest point is new, excluded from the backup, or deleted. A point is captured after
 * its predecessor was created, so from the second new point on, none can add an object that is dropped now. The points
 * up to then are read. Stale leaders do no harm: drops are committed, and points are created in sequence.
 *
 * A recovery starts a new era of terms and may lower a partition's index. Indexes of different eras cannot be compared,
 * so everything is kept until the oldest point has a row of the current era.
 *
 * An object unknown to its partition may come from a history that was rolled back. Only a row of the object's own term
 * can be the first to refer to it, so it is kept until the oldest point has a row of a later term.
 *
 * Points are listed before the holds are read; `holds.ts` explains why.
 */
import { ObjectStoreError } from '../../../std/object-store.ts';
import { eraOf } from '../../../std/term-era.ts';
import type { BackupFolder } from './backup-folder.ts';
import { nameOf, type PartitionId, tieredTopicOf } from './backup-keys.ts';
import { readHolds } from './holds.ts';
import type { Point, PointRow } from './point.ts';

/** `term` is that of the calling leader. */
type LedPartition = PartitionId & { readonly term: number };

interface DroppedObject {
  /** Relative to the cluster's folder. */
  readonly key: string;
  /** The index of the entry that dropped it, or 0 if the partition does not know the object. */
  readonly index: number;
  /** The term in which it was uploaded. */
  readonly term: number;
}

/** When dropped objects were first seen. */
interface Sighting {
  readonly throughIndex: number;
  /** The newest point at that time. */
  readonly point: number;
}

interface Look {
  /** All point numbers, ascending. */
  readonly numbers: readonly number[];
  readonly oldest: Point | undefined;
  readonly rows: ReadonlyMap<string, PointRow>;
  readonly held: ReadonlySet<string>;
}

export class TierNeeds {
  readonly #folder: BackupFolder;
  /** The topics whose tiered objects each point refers to. Cached because points never change. */
  readonly #topics = new Map<number, ReadonlySet<string>>();
  /** By partition, or by topic id for a deleted topic. */
  readonly #sightings = new Map<string, Sighting>();

  constructor(folder: BackupFolder) {
    this.#folder = folder;
  }

  /** The result is valid for objects that were dropped before the call. */
  async look(): Promise<{
    unneeded<T extends DroppedObject>(partition: LedPartition, dropped: readonly T[]): Promise<readonly T[]>;
    isTopicNeeded(topicId: string): Promise<boolean>;
  }> {
    const look = await this.#poll();
    for (const number of this.#topics.keys()) if (!look.numbers.includes(number)) this.#topics.delete(number);
    return {
      unneeded: (partition, dropped) => this.#unneeded(look, partition, dropped),
      isTopicNeeded: (topicId) => this.#isTopicNeeded(look, topicId),
    };
  }

  async #poll(): Promise<Look> {
    const folder = this.#folder;
    const numbers = (await folder.pointNumbers()).filter((number) => number > 0);
    const holds = await readHolds(folder);
    const held = new Set(holds.objects);
    for (const number of holds.points) {
      for (const key of (await folder.readPoint(number))?.objects.keys() ?? []) held.add(key);
    }
    const first = numbers.find((number) => !holds.points.has(number)) ?? numbers.at(-1);
    const oldest = first === undefined ? undefined : await folder.readPoint(first);
    // The point has just expired, and a restore may hold its objects.
    if (first !== undefined && oldest === undefined)
      throw new ObjectStoreError('unavailable', `Recovery point ${first} has expired`);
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

  /** No current or future point refers to objects dropped up to the returned index. -1 if that is uncertain. */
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

  /** Undefined until two points have been created since the first sighting. */
  #seen({ numbers }: Look, name: string, throughIndex: number): Sighting | undefined {
    const seen = this.#sightings.get(name);
    if (seen === undefined) this.#sightings.set(name, { throughIndex, point: numbers.at(-1) ?? 0 });
    const isOver = seen !== undefined && numbers.filter((number) => number > seen.point).length >= 2;
    return isOver ? seen : undefined;
  }

  async #isNamed({ numbers }: Look, topicId: string): Promise<boolean> {
    // The newest point is the most likely match.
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
