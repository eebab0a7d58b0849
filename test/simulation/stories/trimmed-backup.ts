/**
 * Retention meets the backup. Odd seeds: it overtakes a backup whose bucket is away, and leaves more than one round can
 * upload. Even seeds: it moves the log start into a backup object that then goes missing.
 */
import type { PointRow } from '../../../src/modules/bucket/point.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, newestPoint } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const SEGMENTS = { name: 'segment.bytes', value: '10000' };

export function trimmedBackup(seed: number): Promise<void> {
  return seed % 2 === 1 ? overtaken(seed) : missingObject(seed);
}

async function overtaken(seed: number): Promise<void> {
  const slowly = { 'remote.log.manager.copy.max.bytes.per.second': '15000' };
  const { cluster, backup } = await formBackedUpCluster(seed, slowly, 2_000);
  await cluster.createTopic(TOPIC, [SEGMENTS, { name: 'retention.bytes', value: '4000000' }]);
  await write(cluster, 5, 2_000);
  await cluster.time.runFor(20_000);
  backup.bucket.faults.unavailable = true;
  await write(cluster, 130, 40_000);
  await cluster.time.runFor(3_000);
  backup.bucket.faults.unavailable = false;
  for (let looks = 0; looks < 120; looks++) {
    await cluster.time.runFor(5_000);
    const { point, row } = newestPoint(backup);
    const isWhole = row.logEndOffset === 135 && row.extents[0]!.base <= row.logStartOffset;
    if (isWhole && point.gaps.length === 0) return;
  }
  throw new Violation(`The backup stays at offset ${newestPoint(backup).row.logEndOffset}`);
}

async function missingObject(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await cluster.createTopic(TOPIC, [SEGMENTS]);
  await write(cluster, 75, 2_000);
  await cluster.time.runFor(10_000);
  const startsInside = ({ extents, logStartOffset }: PointRow): boolean => extents[0]!.base < logStartOffset;
  for (let bytes = 130_000; !startsInside(newestPoint(backup).row); bytes -= 10_000) {
    await cluster.configure(TOPIC, { 'retention.bytes': `${bytes}` });
    await cluster.time.runFor(3_000);
  }
  const { row, folder } = newestPoint(backup);
  backup.bucket.change(folder + row.extents[0]!.key, undefined);
  await cluster.time.runFor(30_000);
  const missing = [...newestPoint(backup).point.objects.keys()].find((key) => !backup.bucket.contentOf(folder + key));
  if (missing !== undefined) throw new Violation(`The newest recovery point names the missing object ${missing}`);
}

async function write(cluster: StoryCluster, count: number, sizeBytes: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    await cluster.append(TOPIC, cluster.random.bytes(sizeBytes), STEP_MS, 'A record is not acknowledged');
  }
}
