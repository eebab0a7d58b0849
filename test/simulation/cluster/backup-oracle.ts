/**
 * Checks every recovery point of a simulated cluster without restoring it: its logs must match the committed records,
 * and no committed offset may lie past their end.
 */

import type { TopicImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { decodeMetadataState } from '../../../src/broker/cluster/metadata/metadata-state-codec.ts';
import type { MetadataStateMachine } from '../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import type { RestoredTopic } from '../../../src/broker/cluster/metadata/restored-topic.ts';
import { isInBackup } from '../../../src/broker/config/topic-config.ts';
import { decodePartitionState, type PartitionState } from '../../../src/broker/partition/partition-checkpoint.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import {
  HOLDS,
  isPack,
  isTiered,
  type PartitionId,
  POINTS,
  pointKey,
  pointNumberOf,
} from '../../../src/modules/bucket/backup-keys.ts';
import {
  decodePoint,
  firstOffset,
  type ObjectRange,
  type Point,
  type PointRow,
  restoredExtents,
} from '../../../src/modules/bucket/point.ts';
import { ConsumerOffsetsExtension } from '../../../src/modules/groups/consumer-offsets-extension.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { FLEET_GROUP } from '../consumers/consumer-fleet.ts';
import { Violation } from '../raft-oracle.ts';
import type { AppliedBatches } from './applied-batches.ts';
import type { Coverage } from './coverage.ts';
import type { SimulatedBackup } from './simulated-backup.ts';
import { nonceOf } from './tier-oracle.ts';
import { INPUTS_OF } from './transactions/processed-inputs.ts';

type Image = MetadataStateMachine['image'];

/** This group commits counters, not record offsets. */
const REGISTER = 'register';

export class BackupOracle {
  readonly #backup: SimulatedBackup;
  readonly #applied: AppliedBatches;
  readonly #points = new Map<number, Point>();
  /** Locations that were already compared. Objects are immutable. */
  readonly #compared = new Set<string>();
  /** Raft groups by `topic-partition`. */
  readonly #groups = new Map<string, number>();
  readonly #offsets = new Map<string, readonly [start: number, end: number]>();
  #known: Image['topics'] | undefined;
  #prefix: string | undefined;
  /** The numbers of points that have lists. */
  readonly #listing = new Set<number>();
  #seenChanges = 0;
  #even = 0;
  #removed = 0;
  #incomplete = 0;
  /** Gets the states of the partitions that are backed up, by name. */
  onConsistentPoint: (number: number, states: ReadonlyMap<string, PartitionState>) => void = () => undefined;

  constructor(backup: SimulatedBackup, applied: AppliedBatches) {
    this.#backup = backup;
    this.#applied = applied;
  }

  /** The offset range of a restored partition in its recovery point. */
  offsetsOf({ origin, topicId }: RestoredTopic, partition: number): readonly [start: number, end: number] {
    return this.#offsets.get(`${origin.point} ${topicId}-${partition}`) ?? [0, 0];
  }

  /** Tracks restored topics, whose first batches were never applied to them. */
  learn(image: Image | undefined): void {
    if (image === undefined || image.topics === this.#known) return;
    this.#known = image.topics;
    this.#learnCopies(image);
  }

  #learnCopies({ topics, restoredTopics }: Image): void {
    for (const { topicId, partitions } of topics.values()) {
      const restored = restoredTopics.get(topicId);
      for (const { partition, groupId } of partitions) {
        this.#groups.set(`${topicId}-${partition}`, groupId);
        const source = restored && this.#groups.get(`${restored.topicId}-${partition}`);
        if (source !== undefined) this.#applied.copied(source, groupId, this.offsetsOf(restored!, partition)[1]);
      }
    }
  }

  /** Throws a {@link Violation} if a recovery point is incomplete or has wrong data. */
  look(): void {
    const { bucket } = this.#backup;
    const changed = bucket.changedKeys.slice(this.#seenChanges).sort();
    this.#seenChanges += changed.length;
    const keys: string[] = [];
    for (const each of changed) {
      const [, prefix, key] = /^(prod\/[^/]+\/)(.*)$/.exec(each) ?? [];
      if (key === undefined) continue;
      keys.push(key);
      const number = key.startsWith(POINTS) ? pointNumberOf(key) : undefined;
      if (number === undefined || number === 0) continue;
      this.#prefix = prefix;
      if (bucket.contentOf(each) === undefined) this.#removed += Number(this.#points.delete(number));
      else if (!this.#points.has(number)) this.#check(this.#read(number));
    }
    for (const point of this.#points.values()) this.#checkSizes(point, keys);
  }

  /** What the newest point lacks; undefined if nothing. */
  missing(image: Image): string | undefined {
    const newest = this.#newest();
    if (newest === undefined) return 'there is no point';
    this.learn(image);
    const rows = new Map(newest.rows.map((row) => [`${row.topicId}-${row.partition}`, row]));
    for (const topic of image.topics.values()) {
      const { name, topicId, isInternal, partitions } = topic;
      if (!isInBackup(topic)) continue;
      for (const { partition, groupId } of partitions) {
        const row = rows.get(`${topicId}-${partition}`);
        const who = `${name}-${partition} in point ${newest.number}`;
        if (row === undefined) return `there is no ${who}`;
        const end = isInternal ? row.logEndOffset : this.#applied.endOf(groupId);
        if (row.logEndOffset !== end) return `${who} ends at ${row.logEndOffset} of ${end}`;
        if (firstOffset(row) > row.logStartOffset) return `${who} begins at ${firstOffset(row)}`;
      }
    }
    const [gap] = newest.gaps;
    return gap && `${gap.topicId}-${gap.partition} is behind: ${gap.reason}`;
  }

  /** How many records the newest point lacks at the starts of its logs. */
  recordsToBackfill(): number {
    return (this.#newest()?.rows ?? []).reduce((sum, row) => sum + firstOffset(row) - row.logStartOffset, 0);
  }

  /** Nonces of the tiered objects that recovery points or holds reference. */
  tieredObjects(): Set<string> {
    const { bucket } = this.#backup;
    const held = bucket
      .keys()
      .filter((key) => key.includes(`/${HOLDS}`))
      .map((key) => this.#expand(bucket.contentOf(key)!));
    const keys = [...this.#points.values(), ...held].flatMap(({ objects }) => [...objects.keys()]);
    return new Set(keys.filter(isTiered).map(nonceOf));
  }

  oldestRowOf({ topicId, partition }: PartitionId): PointRow | undefined {
    const oldest = this.#points.get(Math.min(...this.#points.keys()));
    return oldest?.rows.find((row) => row.topicId === topicId && row.partition === partition);
  }

  addCoverage(coverage: Coverage): void {
    const newest = Math.max(0, ...this.#points.keys());
    Object.assign(coverage, {
      'backup.points': newest,
      'backup.evenPoints': this.#even,
      'backup.removedPoints': this.#removed,
      'backup.incompleteRows': this.#incomplete,
      'backup.pointsWithLists': this.#listing.size,
      'backup.faults': this.#backup.faults,
      'backup.tieredObjects': [...(this.#points.get(newest)?.objects.keys() ?? [])].filter(isTiered).length,
      'backup.singleObjects': [...(this.#points.get(newest)?.objects.keys() ?? [])].filter((key) => !isPack(key))
        .length,
    });
  }

  #newest(): Point | undefined {
    return this.#points.get(Math.max(...this.#points.keys()));
  }

  #read(number: number): Point {
    const point = this.#expand(this.#contentOf(pointKey(number))!);
    this.#points.set(number, point);
    return point;
  }

  #expand(bytes: Uint8Array): Point {
    const point = decodePoint(bytes);
    if (point.rows.some(({ extents }) => extents.some(({ list }) => list))) this.#listing.add(point.number);
    return expandPoint(point, (key) => this.#contentOf(key));
  }

  #checkSizes({ number, objects }: Point, keys: Iterable<string>): void {
    for (const key of keys) {
      if (objects.has(key) && this.#contentOf(key)?.length !== objects.get(key))
        throw new Violation(`Point ${number} lacks ${key}`);
    }
  }

  #check(point: Point): void {
    this.#checkSizes(point, point.objects.keys());
    const image = decodeMetadataState(point.metadata);
    this.#learnCopies(image);
    for (const row of point.rows) {
      this.#offsets.set(`${point.number} ${row.topicId}-${row.partition}`, [firstOffset(row), row.logEndOffset]);
    }
    const ends = new Map<string, number>();
    const states = new Map<string, PartitionState>();
    const coordinators: Uint8Array[] = [];
    for (const row of point.rows) {
      const topic = image.topicById(row.topicId);
      if (topic === undefined) throw new Violation(`Point ${point.number} has a partition of an unknown topic`);
      const state = decodePartitionState(this.#contentAt(row.state));
      if (topic.name === CONSUMER_OFFSETS_TOPIC) coordinators.push(state.extension);
      else if (!topic.isInternal) {
        ends.set(`${row.topicId}-${row.partition}`, row.logEndOffset);
        if (isInBackup(topic)) states.set(`${topic.name}-${row.partition}`, state);
        this.#compare(point.number, topic, row, state.logEndOffset);
      }
    }
    if (point.gaps.length > 0) return;
    this.#even++;
    this.onConsistentPoint(point.number, states);
    for (const [name, end] of this.#sourceEnds(image)) if (!ends.has(name)) ends.set(name, end);
    for (const bytes of coordinators) checkOffsets(point.number, bytes, image, ends);
  }

  /** Compares a row's log with the applied batches. */
  #compare(number: number, { name, partitions }: TopicImage, row: PointRow, stateEnd: number): void {
    const { groupId } = partitions[row.partition]!;
    const who = `Point ${number}, ${name}-${row.partition}`;
    if (stateEnd !== row.logEndOffset)
      throw new Violation(`${who} ends at ${row.logEndOffset}, its state at ${stateEnd}`);
    if (row.logEndOffset > this.#applied.endOf(groupId)) throw new Violation(`${who} has what was never committed`);
    if (firstOffset(row) > row.logStartOffset) this.#incomplete++;
    for (const extent of restoredExtents(row)) {
      const id = `${groupId} ${extent.base} ${extent.next} ${extent.key} ${extent.position}`;
      if (this.#compared.has(id)) continue;
      this.#compared.add(id);
      const flaw = this.#applied.flawOf(groupId, extent, this.#contentAt(extent));
      if (flaw !== undefined) throw new Violation(`${who} ${flaw}`);
    }
    this.#compareKeys(who, groupId, row);
  }

  /** A partition that is still being restored has no row. Its records are those of its source. */
  *#sourceEnds(image: Image): Generator<[name: string, end: number]> {
    for (const [topicId, { isComplete, origin, topicId: sourceId }] of image.restoredTopics) {
      for (const { partition } of isComplete ? [] : (image.topicById(topicId)?.partitions ?? [])) {
        const [, end] = this.#offsets.get(`${origin.point} ${sourceId}-${partition}`) ?? [];
        yield [`${topicId}-${partition}`, end ?? Number.POSITIVE_INFINITY];
      }
    }
  }

  /** Extents that are right one by one may still add up to a stale or deleted value. */
  #compareKeys(who: string, groupId: number, row: PointRow): void {
    const history = this.#applied.keyedHistoryOf(groupId);
    const extents = restoredExtents(row);
    const id = `${groupId} ${row.index} ${extents.map(({ key, position }) => `${key} ${position}`)}`;
    if (history === undefined || history.compactedTo === 0 || this.#compared.has(id)) return;
    this.#compared.add(id);
    const batches = Buffer.concat(extents.map((extent) => this.#contentAt(extent)));
    const range = { from: firstOffset(row), to: row.logEndOffset };
    const flaw = history.flawOfStored(range, batches, this.#applied.isCopy(groupId));
    if (flaw !== undefined) throw new Violation(`${who} ${flaw}`);
  }

  #contentOf(key: string): Uint8Array | undefined {
    return this.#backup.bucket.contentOf(this.#prefix + key);
  }

  #contentAt({ key, position, sizeBytes, checksum }: ObjectRange): Uint8Array {
    const bytes = this.#contentOf(key)?.subarray(position, position + sizeBytes);
    if (bytes === undefined || crc32c(bytes) !== checksum) throw new Violation(`${key} is missing or damaged`);
    return bytes;
  }
}

function checkOffsets(number: number, bytes: Uint8Array, image: Image, ends: ReadonlyMap<string, number>): void {
  const extension = new ConsumerOffsetsExtension();
  extension.restoreState(bytes);
  for (const { group, offsets } of extension.state.snapshot()) {
    // These groups commit counters, not record offsets.
    if ([REGISTER, FLEET_GROUP].includes(group.groupId) || group.groupId.startsWith(INPUTS_OF)) continue;
    for (const { topic, partition, value } of offsets) {
      // Offsets of an earlier topic of that name mean nothing.
      const known = image.topics.get(topic);
      if (known?.topicId !== value.topicId || !isInBackup(known)) continue;
      const end = ends.get(`${value.topicId}-${partition}`) ?? 0;
      if (value.offset <= end) continue;
      throw new Violation(
        `Point ${number}: group ${group.groupId} is at ${value.offset} of ${topic}-${partition}, which ends at ${end}`,
      );
    }
  }
}
