/**
 * Runs the backup against a model cluster with random changes and crashes, in virtual time. Every recovery point is
 * restored and compared with the cluster's history.
 */

import { deepEqual, equal, ok } from 'node:assert/strict';
import { tieredKey } from '../../../src/broker/partition/tier/tiered-extent.ts';
import { findPointOfTopic } from '../../../src/modules/backup/points/restorable-point.ts';
import { BackupFolder } from '../../../src/modules/bucket/backup-folder.ts';
import { DATA, dataNumberOf, isTiered, TIER } from '../../../src/modules/bucket/backup-keys.ts';
import { decodeList } from '../../../src/modules/bucket/extent-list.ts';
import { firstOffset, type Point, type PointRow, restoredExtents } from '../../../src/modules/bucket/point.ts';
import { newestTiered } from '../../../src/modules/bucket/tiered-extents.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { DirectStore } from '../cluster/direct-store.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { HEALTHY_BUCKET, LATE_MS, SimulatedBucket } from '../simulated-object-store.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';
import { compacted, tableOf } from './compacted-records.ts';
import { CLUSTER_ID, type ModelPartition, type Moment, offsetsIn, recordsOf } from './model-partition.ts';

const TOPICS = Array.from('ABCDEFGHIJKLMN', (letter) => `${letter.repeat(21)}A`);
/** Excludes deleted topics. */
const TOPICS_MAX = 4;
const COORDINATOR = { topicId: 'OOOOOOOOOOOOOOOOOOOOOA', partition: -1 };
const INTERVAL_MS = 1_000;
/** Longer than the retention of recovery points. */
const FROZEN_MS = 30_000;
export const SETTINGS = {
  intervalMs: INTERVAL_MS,
  rules: {
    joined: 3,
    fullBytes: 400,
    objectBytes: 300,
    singleBytes: 150,
    packBytes: 800,
    packPoints: 10,
    listRows: 3,
    listEdge: 2,
    listsPerRound: 4,
  },
  retention: { retentionMs: 40_000, recentPoints: 3, recentMs: 3_000, step: 4 },
  sweepMs: 2_000,
};
const SMALL_OBJECTS = { fullBytes: 60, objectBytes: 100, singleBytes: 40 };

interface Deletion {
  /** The index of each partition when the deletion was requested. */
  readonly indexes: ReadonlyMap<string, number>;
  atMs: number;
  isCovered: boolean;
}

export class Scenario {
  readonly time = new SimulatedTime();
  readonly random: SeededRandom;
  readonly bucket: SimulatedBucket;
  readonly cluster: BackedUpCluster;
  readonly folder: BackupFolder;
  /** Includes deleted partitions. */
  readonly known = new Map<string, ModelPartition>();
  readonly restored = {
    points: 0,
    even: 0,
    incomplete: 0,
    deleted: 0,
    tiered: 0,
    compacted: 0,
    lists: new Set<string>(),
  };
  /** Half of the partitions use tiered storage. */
  isTiered = true;
  /** By topic. */
  readonly #deleted = new Map<string, Deletion>();
  /** The backup leader freezes at the next such call, and resumes with a stale response. */
  #freezesAt: 'list' | 'sizeOf' | undefined;

  /** Its logs grow long, and their extents move into lists when the feature level is raised. */
  readonly #hasLists: boolean;

  constructor(seed: number, hasLists = false) {
    this.#hasLists = hasLists;
    const settings = hasLists ? { ...SETTINGS, rules: { ...SETTINGS.rules, ...SMALL_OBJECTS } } : SETTINGS;
    this.random = new SeededRandom(seed);
    this.bucket = new SimulatedBucket(this.time, { seed, latencyMs: (random) => 5 + random.next() * 30 });
    this.cluster = new BackedUpCluster(this.time, this.random.fork(), this.bucket, settings);
    // Real recovery points outlive any request in flight. These are too short-lived, so their writes are never late.
    this.bucket.onCall = (operation, key) => {
      const { faults } = this.bucket;
      if (faults.lateWrites > 0) faults.lateWrites = key.includes('/points/') ? Number.MIN_VALUE : 0.3;
      if (operation === this.#freezesAt) this.#freezeBackupLeader();
    };
    this.folder = new BackupFolder(new DirectStore(this.bucket), 'prod/', CLUSTER_ID);
    for (const broker of [1, 2, 3]) this.cluster.start(broker);
    this.create(COORDINATOR);
    this.create({ topicId: TOPICS[0]!, partition: 0 });
    // Records that predate the backup.
    for (let i = 0; i < 60; i++) this.logs[0]!.append(this.random.between(1, 5), this.time.wallMs());
  }

  get logs(): ModelPartition[] {
    return [...this.cluster.partitions.values()].filter(({ isCoordinator }) => !isCoordinator);
  }

  create(id: Parameters<BackedUpCluster['create']>[0]): void {
    this.cluster.create(id);
    for (const [name, partition] of this.cluster.partitions) this.known.set(name, partition);
    if (id.partition === 1) this.logs.at(-1)!.compactionMs = this.random.pick([0, 1_500]);
  }

  /** Performs one random action. */
  act(): void {
    const { random, cluster, time } = this;
    const nowMs = time.wallMs();
    const log = random.pick(this.logs);
    const lot = random.next();
    if (lot < 0.35) log.append(random.between(1, 6), nowMs);
    else if (lot < 0.5) this.#compact(log);
    else if (lot < 0.595) this.#copy(log);
    else if (lot < 0.598) log.untier(nowMs);
    else if (lot < 0.6) this.#exclude(log.topicId);
    else if (lot < 0.75) {
      const coordinator = cluster.partitions.get(`${COORDINATOR.topicId}-${COORDINATOR.partition}`)!;
      coordinator.apply({ offsets: { ...coordinator.now.offsets, [log.name]: log.now.end } }, nowMs);
    } else if (lot < 0.8 && log.now.end > log.now.start) {
      const { start, end } = log.now;
      log.moveStart(random.between(start + 1, this.#hasLists && lot < 0.795 ? Math.min(end, start + 10) : end), nowMs);
    } else if (lot < 0.86) this.#moveLeader(random.pick([...cluster.partitions.values()]));
    else if (lot < 0.88) cluster.backupLeaders = [random.pick(cluster.running), cluster.backupLeaders[0]];
    else if (lot < 0.89) cluster.backupLeaders = [cluster.backupLeaders[0], undefined];
    else if (lot < 0.9) this.#crash(random.pick([1, 2, 3]));
    else if (this.#hasLists && lot < 0.925 && random.chance(0.8)) this.#copy(log);
    else if (lot < 0.91) this.#deleteTopic(log.topicId);
    else if (lot < 0.93) {
      const topicId = random.pick(TOPICS.filter((id) => !this.#deleted.has(id)).slice(0, TOPICS_MAX));
      const partition = random.below(3);
      if (!this.known.has(`${topicId}-${partition}`)) this.create({ topicId, partition });
    } else if (lot < 0.95) {
      const faults = [
        { lostAnswers: 0.4 },
        { failedWrites: 0.4 },
        { lateWrites: 0.3 },
        { unavailable: true },
        { slowness: 20 },
      ];
      Object.assign(this.bucket.faults, random.pick(faults));
      time.after(random.next() * 3_000, () => void Object.assign(this.bucket.faults, HEALTHY_BUCKET));
    } else if (lot < 0.952) this.#freezesAt = random.pick(['list', 'sizeOf']);
  }

  #copy(log: ModelPartition): void {
    if (this.isTiered && log.partition % 2 === 0) this.cluster.copy(log, this.random.pick(log.borders.slice(-20)));
  }

  #compact(log: ModelPartition): void {
    const { random, time } = this;
    if (!log.isCompacted) return log.append(random.between(1, 6), time.wallMs());
    const { end } = log.now;
    log.compact({ to: end - random.below(random.pick([5, end + 1])), removeTo: random.pick([0, end]) }, time.wallMs());
  }

  /** The topic is not in the backup for a while. */
  #exclude(topicId: string): void {
    const set = (isExcluded: boolean): void => {
      for (const log of this.logs.filter((each) => each.topicId === topicId)) {
        log.isExcluded = isExcluded;
        log.wasExcluded = true;
      }
      this.cluster.metadataIndex++;
    };
    set(true);
    this.time.after(this.random.next() * 20_000, () => set(false));
  }

  #deleteTopic(topicId: string): void {
    const others = this.logs.filter((log) => log.topicId !== topicId && !this.#deleted.has(log.topicId));
    if (others.length === 0 || this.#deleted.has(topicId)) return;
    const logs = this.logs.filter((log) => log.topicId === topicId && !log.wasExcluded);
    const indexes = new Map(logs.map(({ name, index }) => [name, index]));
    const deletion: Deletion = { indexes, atMs: Number.POSITIVE_INFINITY, isCovered: false };
    this.#deleted.set(topicId, deletion);
    void this.cluster.deleteTopic(topicId).then((isCovered) => {
      deletion.isCovered = isCovered;
      deletion.atMs = this.time.wallMs();
    });
  }

  /** A deleted topic's last recovery point must be retained, with all records up to the deletion request. */
  async #checkDeleted(): Promise<void> {
    const nowMs = this.time.wallMs();
    for (const [topicId, { indexes, atMs, isCovered }] of this.#deleted) {
      if (nowMs < atMs || nowMs > atMs + SETTINGS.retention.retentionMs || !isCovered || indexes.size === 0) continue;
      if ([...indexes.keys()].some((name) => this.known.get(name)!.wasExcluded)) continue;
      const isIn = (metadata: Uint8Array): boolean => Buffer.from(metadata).includes(topicId);
      const { point } = await findPointOfTopic(this.folder.store, 'prod/', { topic: topicId }, isIn);
      for (const [name, index] of indexes) {
        const row = point.rows.find((each) => `${each.topicId}-${each.partition}` === name);
        // Records may be deleted, too, before the topic is.
        const start = Math.max(row?.logStartOffset ?? 0, this.known.get(name)!.now.start);
        const isWhole = row !== undefined && row.index >= index && firstOffset(row) <= start;
        ok(isWhole, `Point ${point.number} lacks what ${name} had before its deletion`);
      }
      this.restored.deleted++;
    }
  }

  /** Other brokers take over its leaderships. */
  #freezeBackupLeader(): void {
    this.#freezesAt = undefined;
    const { cluster, random } = this;
    const backupLeader = cluster.backupLeaders[0]!;
    if (cluster.running.length === 1) return;
    cluster.freeze(backupLeader, random.next() * FROZEN_MS);
    cluster.backupLeaders = [random.pick(cluster.running), backupLeader];
    for (const partition of cluster.partitions.values())
      if (partition.leader === backupLeader) this.#moveLeader(partition);
  }

  #moveLeader(partition: ModelPartition): void {
    partition.lead(this.random.chance(0.05) ? undefined : this.random.pick(this.cluster.running), this.time.wallMs());
  }

  #crash(broker: number): void {
    this.cluster.kill(broker);
    this.cluster.start(broker);
  }

  /** Stops the faults and gives everything a leader. */
  heal(): void {
    this.#freezesAt = undefined;
    Object.assign(this.bucket.faults, HEALTHY_BUCKET);
    this.cluster.backupLeaders = [this.cluster.backupLeaders[0], undefined];
    for (const partition of this.cluster.partitions.values()) {
      if (partition.leader === undefined) partition.lead(1, this.time.wallMs());
      partition.deposed = undefined;
    }
    for (const { machine } of this.cluster.backups.values()) machine.resume();
  }

  async points(): Promise<Point[]> {
    const numbers = await this.folder.pointNumbers();
    const points = await Promise.all(numbers.slice(1).map(async (number) => (await this.folder.readPoint(number))!));
    for (const { key, list, level } of points.at(-1)?.rows.flatMap(({ extents }) => extents) ?? []) {
      if (list) this.restored.lists.add(isTiered(key) ? 'of a replica' : `height ${list.height}, level ${level}`);
    }
    return points.map((point) => expandPoint(point, (key) => this.bucket.contentOf(this.folder.keyOf(key))));
  }

  async checkAll(): Promise<void> {
    await this.checkPoints();
    await this.#checkDeleted();
    for (const key of this.#tieredKeys()) ok(this.bucket.contentOf(this.folder.keyOf(key)), `A partition lacks ${key}`);
  }

  *#tieredKeys(): Generator<string> {
    for (const log of this.logs) {
      for (const entry of log.tier.extents) {
        const key = tieredKey(log, entry);
        yield key;
        if (!entry.isList) continue;
        yield* decodeList(this.bucket.contentOf(this.folder.keyOf(key))!, entry.checksum)!.extents.map(
          (each) => each.key,
        );
      }
    }
  }

  async checkPoints(): Promise<void> {
    for (const point of await this.points()) await this.check(point);
  }

  /** Restores a recovery point, and compares it with the history. */
  async check(point: Point): Promise<void> {
    const ends = new Map<string, number>();
    let offsets: Readonly<Record<string, number>> = {};
    for (const row of point.rows) {
      const name = `${row.topicId}-${row.partition}`;
      const what = `point ${point.number}, ${name}`;
      const truth = this.known.get(name)!.moments[row.index]!;
      const state = JSON.parse(Buffer.from(await this.folder.readPlace(row.state)).toString());
      deepEqual(state, { index: row.index, ...truth }, what);
      ends.set(name, row.logEndOffset);
      if (row.partition === -1) {
        offsets = truth.offsets;
        continue;
      }
      equal(row.logEndOffset, truth.end, what);
      const extents = restoredExtents(row);
      const pieces = await Promise.all(extents.map((extent) => this.folder.readPlace(extent)));
      if (this.known.get(name)!.isCompacted) this.#compareCompacted(what, row, truth, pieces);
      else {
        const base = extents[0]?.base ?? truth.end;
        ok(Buffer.concat(pieces).equals(recordsOf(base, truth.end)), `${what} has other records`);
      }
      ok(firstOffset(row) >= truth.start, `${what} begins too early`);
      if (firstOffset(row) > truth.start) this.restored.incomplete++;
    }
    if (point.rows.some(({ extents }) => newestTiered(extents) !== '')) this.restored.tiered++;
    for (const [key, sizeBytes] of point.objects) {
      equal(this.bucket.contentOf(this.folder.keyOf(key))?.length, sizeBytes, `point ${point.number}, ${key}`);
    }
    this.restored.points++;
    if (point.gaps.length > 0) return;
    this.restored.even++;
    for (const [name, offset] of Object.entries(offsets)) {
      // A group's offset for a topic that was deleted means nothing.
      if (!this.cluster.partitions.has(name) || this.known.get(name)!.wasExcluded) continue;
      ok((ends.get(name) ?? 0) >= offset, `point ${point.number}: a group is beyond the end of ${name}`);
    }
  }

  /** A full read must give the last value of each key, and no deleted key. */
  #compareCompacted(what: string, row: PointRow, { end, compaction }: Moment, pieces: readonly Uint8Array[]): void {
    const start = firstOffset(row);
    const offsets = pieces.flatMap((piece, i) => {
      const { base, next } = row.extents[i]!;
      const found = offsetsIn(piece);
      ok(found.length > 0, `${what} has an extent without records`);
      ok(found[0]! >= base && found.at(-1)! < next, `${what} has records outside of their extent`);
      return found;
    });
    ok(
      offsets.every((offset, i) => i === 0 || offset > offsets[i - 1]!),
      `${what} has records out of order`,
    );
    const there = new Set(offsets);
    const needed = compacted(start, end, compaction).filter((offset) => offset >= compaction.to);
    ok(
      needed.every((offset) => there.has(offset)),
      `${what} lacks records from the uncompacted part of the log`,
    );
    const actual = tableOf(offsets.filter((offset) => offset >= start));
    deepEqual(
      new Map([...actual].sort()),
      new Map([...tableOf(recordsFrom(start, end))].sort()),
      `${what}, as a table`,
    );
    if (offsets.length < end - start) this.restored.compacted++;
  }

  /** The reported age of the backup must cover every record that a restore would lose. */
  async checkAge(): Promise<void> {
    const backupLeader = this.cluster.backupLeaders[0]!;
    const age = this.cluster.backups.get(backupLeader)?.backup.recoveryPointAgeMs();
    const newest = (await this.points()).at(-1);
    if (age === undefined || newest === undefined) return;
    const rows = new Map(newest.rows.map((row) => [`${row.topicId}-${row.partition}`, row]));
    const nowMs = this.time.wallMs();
    for (const [name, partition] of this.cluster.partitions) {
      if (partition.wasExcluded) continue;
      const [lost] = partition.moments.slice((rows.get(name)?.index ?? 0) + 1);
      ok(lost === undefined || age >= nowMs - lost.atMs, `${name} would lose more than ${age} ms`);
    }
  }

  /** The newest recovery point must be complete. */
  async checkNewest(): Promise<void> {
    const { gaps, rows } = (await this.points()).at(-1)!;
    deepEqual(gaps, []);
    equal(rows.length, this.cluster.partitions.size);
    for (const row of rows) {
      const name = `${row.topicId}-${row.partition}`;
      equal(row.index, this.cluster.partitions.get(name)!.index, `${name} is behind`);
      equal(firstOffset(row), row.logStartOffset, `${name} lacks its first records`);
      const { tier, topicId, partition } = this.cluster.partitions.get(name)!;
      const newest = tier.extents.at(-1);
      if (newest === undefined) continue;
      equal(newestTiered(row.extents), tieredKey({ topicId, partition }, newest), `${name} has copies`);
    }
  }

  /** The newest recovery point has no batch with records that compaction has removed. */
  async checkRefreshed(): Promise<void> {
    for (const row of (await this.points()).at(-1)!.rows) {
      const { name, now, borders, isCompacted } = this.known.get(`${row.topicId}-${row.partition}`)!;
      if (!isCompacted) continue;
      const end = borders.findLast((border) => border <= now.compaction.to)!;
      const pieces = await Promise.all(row.extents.map((extent) => this.folder.readPlace(extent)));
      const offsets = pieces.flatMap(offsetsIn).filter((offset) => offset >= now.start && offset < end);
      deepEqual(offsets, compacted(now.start, end, now.compaction), `The backup of ${name} is not compacted`);
    }
  }

  /** Objects that no recovery point references must have been deleted. */
  async checkLeftovers(): Promise<void> {
    const named = new Set((await this.points()).flatMap(({ objects }) => [...objects.keys()]));
    const newest = (await this.folder.pointNumbers()).at(-1)!;
    const left: string[] = [];
    for await (const { key } of this.folder.list(DATA)) if (!named.has(key)) left.push(key);
    // Objects of the newest recovery points are only swept once some of those expire.
    deepEqual(
      left.filter((key) => dataNumberOf(key)! < newest - SETTINGS.retention.recentPoints),
      [],
      'No point names these',
    );
    for (const key of this.#tieredKeys()) named.add(key);
    const dropped: string[] = [];
    for await (const { key } of this.folder.list(TIER)) if (!named.has(key)) dropped.push(key);
    deepEqual(dropped, [], 'Neither a partition nor a point needs these');
  }
}

export interface RestoredPoints {
  /** The number of checks of deleted topics. */
  readonly deleted: number;
  readonly points: number;
  readonly even: number;
  /** Partitions whose first records were not uploaded yet. */
  readonly incomplete: number;
  /** Recovery points that reference tiered objects. */
  readonly tiered: number;
  /** Partitions that were compacted before their upload. */
  readonly compacted: number;
  /** The kinds of lists that recovery points had. */
  readonly lists: ReadonlySet<string>;
}

function recordsFrom(start: number, end: number): number[] {
  return Array.from({ length: end - start }, (_, i) => start + i);
}

export async function runBackupScenario(seed: number, hasLists = false): Promise<RestoredPoints> {
  const scenario = new Scenario(seed, hasLists);
  const { time, random } = scenario;
  try {
    for (let step = 0; step < 1_500; step++) {
      await time.runUntil(time.now + random.next() * 80);
      scenario.act();
      if (step % 100 === 0) await scenario.checkAll();
      if (step % 10 === 0) await scenario.checkAge();
    }
    scenario.heal();
    await time.runUntil(time.now + LATE_MS + 10_000);
    for (const log of scenario.logs) if (log.partition % 2 === 0) scenario.cluster.copy(log, log.now.end);
    for (let i = 0; i < 60; i++) {
      scenario.logs[0]!.append(1, time.wallMs());
      await time.runUntil(time.now + INTERVAL_MS);
    }
    await time.runUntil(time.now + 10_000);
    await scenario.checkAll();
    await scenario.checkLeftovers();
    await scenario.checkNewest();
    await scenario.checkRefreshed();
  } catch (error) {
    throw new Error(`Seed ${seed} at ${Math.round(time.now)} ms: ${(error as Error).message}`, { cause: error });
  }
  return scenario.restored;
}
