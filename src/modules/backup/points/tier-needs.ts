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

import { entryOf } from '../../../std/entry-of.ts';
import { rangeAt } from '../../../std/extent-bounds.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { PromiseCache } from '../../../std/promise-cache.ts';
import { eraOf } from '../../../std/term-era.ts';
import { asDamage, BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { nameOf, type PartitionId, tieredTopicOf } from '../../bucket/backup-keys.ts';
import type { Extent, Point, PointRow } from '../../bucket/point.ts';
import { hasTiered } from '../../bucket/tiered-extents.ts';
import { readHolds } from './holds.ts';

/** `term` is that of the calling leader. */
type LedPartition = PartitionId & { readonly term: number };

interface DroppedObject {
  /** Relative to the cluster's folder. */
  readonly key: string;
  /** Its first offset. */
  readonly base: number;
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
  /** The objects that held points name outside of lists. A row's last tiered object is always among them. */
  readonly held: ReadonlySet<string>;
  /** By partition. */
  readonly heldRows: ReadonlyMap<string, readonly PointRow[]>;
  /** The results of `#unnamedThrough`, by partition. A leader asks again for the extents of each dropped list. */
  readonly unnamed: Map<string, Promise<number>>;
  readonly lists: PromiseCache<string, readonly Extent[] | BackupDamageError>;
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
    const numbers = new Set(look.numbers);
    for (const number of this.#topics.keys()) if (!numbers.has(number)) this.#topics.delete(number);
    return {
      unneeded: (partition, dropped) => this.#unneeded(look, partition, dropped),
      isTopicNeeded: (topicId) => this.#isTopicNeeded(look, topicId),
    };
  }

  async #poll(): Promise<Look> {
    const folder = this.#folder;
    const numbers = (await folder.pointNumbers()).filter((number) => number > 0);
    const holds = await readHolds(folder);
    const points = [...holds.copies];
    for (const number of holds.points) {
      const point = await folder.readPoint(number);
      if (point !== undefined) points.push(point);
    }
    const held = new Set(points.flatMap(({ objects }) => [...objects.keys()]));
    const heldRows = Map.groupBy(
      points.flatMap(({ rows }) => rows),
      nameOf,
    );
    const first = numbers.find((number) => !holds.points.has(number)) ?? numbers.at(-1);
    const oldest = first === undefined ? undefined : await folder.readPoint(first);
    // The point has just expired, and a restore may hold its objects.
    if (first !== undefined && oldest === undefined)
      throw new ObjectStoreError('unavailable', `Recovery point ${first} has expired`);
    const rows = new Map(oldest?.rows.map((row) => [nameOf(row), row]));
    return { numbers, oldest, rows, held, heldRows, lists: new PromiseCache(), unnamed: new Map() };
  }

  async #unneeded<T extends DroppedObject>(
    look: Look,
    partition: LedPartition,
    dropped: readonly T[],
  ): Promise<readonly T[]> {
    const { oldest, rows, held, heldRows } = look;
    const row = rows.get(nameOf(partition));
    if (row !== undefined && eraOf(row.term) !== eraOf(partition.term)) return [];
    const unnamedThrough = (): Promise<number> => this.#unnamedThrough(look, partition, dropped.at(-1)?.index ?? -1);
    const throughIndex = row?.index ?? (await entryOf(look.unnamed, nameOf(partition), unnamedThrough));
    const isPassed = ({ index, term }: T): boolean =>
      index === 0 && row !== undefined ? term < row.term : index <= throughIndex;
    const judges = [...(heldRows.get(nameOf(partition)) ?? []), ...(row === undefined ? [] : [row])];
    const unneeded: T[] = [];
    const unnamed = dropped.filter((each) => isPassed(each) && !held.has(each.key) && !oldest?.objects.has(each.key));
    for (const object of unnamed) {
      const verdicts = await Promise.all(judges.map(({ extents }) => this.#mayReferTo(look, extents, object)));
      if (!verdicts.includes(true)) unneeded.push(object);
    }
    return unneeded;
  }

  /** A list that cannot be read may name any object at its offsets. */
  async #mayReferTo(look: Look, entries: readonly Extent[], object: DroppedObject): Promise<boolean> {
    const entry = rangeAt(entries, object.base);
    if (entry?.key === object.key) return true;
    if (entry?.list === undefined || !hasTiered(entry)) return false;
    const listed = await look.lists.get(entry.key, () => this.#folder.readList(entry).catch(asDamage));
    return listed instanceof BackupDamageError || this.#mayReferTo(look, listed, object);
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
