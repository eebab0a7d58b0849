/** The backup of one compacted model partition, with the default interval. */

import { deepEqual } from 'node:assert/strict';
import type { BackfillRequest } from '../../../src/modules/backup/points/backup-requests.ts';
import { EXTENT_RULES } from '../../../src/modules/backup/points/extent-rules.ts';
import { POINTS_KEPT } from '../../../src/modules/backup/points/retained-points.ts';
import { BackupFolder } from '../../../src/modules/bucket/backup-folder.ts';
import { pointKey } from '../../../src/modules/bucket/backup-keys.ts';
import { encodePoint, type Point, type PointRow, sizeOfRecords } from '../../../src/modules/bucket/point.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { DirectStore } from '../cluster/direct-store.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { SimulatedBucket } from '../simulated-object-store.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';
import { tableOf } from './compacted-records.ts';
import { CLUSTER_ID, type ModelPartition, offsetsIn, RECORD_BYTES, recordsOf } from './model-partition.ts';

const HOUR_MS = 3_600_000;
export const KEEP_MS = 6 * HOUR_MS;
export const INTERVAL_MS = 30_000;
const RULES = { ...EXTENT_RULES, objectBytes: 800, fullBytes: 400, singleBytes: 400, listRows: 4, listEdge: 2 };
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';
/** The model's compacted logs have 40 keys. */
export const KEYS = 40;

/** A compacted partition, and an idle one that shares its packs. */
export class CompactedBackup {
  readonly time = new SimulatedTime();
  readonly bucket = new SimulatedBucket(this.time);
  readonly folder = new BackupFolder(new DirectStore(this.bucket), 'prod/', CLUSTER_ID);
  readonly cluster = new BackedUpCluster(this.time, new SeededRandom(1), this.bucket, {
    intervalMs: INTERVAL_MS,
    rules: RULES,
    retention: { ...POINTS_KEPT, retentionMs: KEEP_MS },
    sweepMs: HOUR_MS,
  });

  constructor() {
    this.cluster.start(1);
    for (const partition of [0, 1]) this.cluster.create({ topicId: TOPIC_ID, partition });
    this.cluster.partitions.get(`${TOPIC_ID}-0`)!.append(1, this.time.wallMs());
  }

  get log(): ModelPartition {
    return this.cluster.partitions.get(`${TOPIC_ID}-1`)!;
  }

  async append(records: number): Promise<void> {
    for (let left = records; left > 0; left -= 10) this.log.append(10, this.time.wallMs());
    await this.time.runFor(INTERVAL_MS);
  }

  compact(to = this.log.now.end): void {
    this.log.compact({ to, removeTo: to }, this.time.wallMs());
  }

  async newest(): Promise<Point> {
    return (await this.folder.readPoint((await this.folder.pointNumbers()).at(-1)!))!;
  }

  async row(): Promise<PointRow> {
    return (await this.newest()).rows.find(({ partition }) => partition === 1)!;
  }

  /** Each point must give the last value of each key at its own moment. */
  async expectPointsToRestore(): Promise<void> {
    for (const number of (await this.folder.pointNumbers()).slice(1)) {
      const read = (key: string) => this.bucket.contentOf(this.folder.keyOf(key));
      const row = expandPoint((await this.folder.readPoint(number))!, read).rows.find(({ partition }) => partition)!;
      const pieces = await Promise.all(row.extents.map((extent) => this.folder.readPlace(extent)));
      const written = [...Array(row.logEndOffset).keys()];
      deepEqual(tableOf(pieces.flatMap(offsetsIn)), tableOf(written), `Point ${number} has other values than its log`);
    }
  }

  hasRecord(offset: number): boolean {
    const record = recordsOf(offset, offset + 1);
    return this.bucket.keys().some((key) => Buffer.from(this.bucket.contentOf(key)!).includes(record));
  }
}

export function isRefresh(request: object): request is BackfillRequest {
  return 'refresh' in request;
}

/** A backup whose rows say nothing about compaction, as in an old point. It is in lists and many times as large as its idle log. */
export async function overgrown(dirtyRecords = 35): Promise<CompactedBackup> {
  const stage = new CompactedBackup();
  for (let round = 0; round < 40; round++) await stage.append(2 * KEYS);
  await stage.time.runFor(4 * INTERVAL_MS);
  const row = await stage.row();
  deepEqual([sizeOfRecords(row), row.extents.some(({ list }) => list)], [80 * KEYS * RECORD_BYTES, true]);
  stage.cluster.kill(1);
  stage.compact(stage.log.now.end - dirtyRecords);
  const point = await stage.newest();
  const unmeasured = { ...point, rows: point.rows.map(({ compaction: _, ...each }) => each) };
  const key = stage.folder.keyOf(pointKey(point.number));
  await stage.folder.store.remove([key]);
  await stage.folder.store.create(key, [encodePoint(unmeasured)]);
  stage.cluster.start(1);
  for (const partition of stage.cluster.partitions.values()) partition.leader = 1;
  return stage;
}
