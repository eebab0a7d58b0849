/** A topic is compacted continuously during a backup to a slow bucket. Every recovery point must be consistent. */

import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { pointNumberOf } from '../../../src/modules/bucket/backup-keys.ts';
import { decodePoint, isConsistent } from '../../../src/modules/bucket/point.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';

const STEP_MS = 60_000;
const POINTS = 3;

export async function pointsBesideCompaction(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, { 'log.cleaner.backoff.ms': '100' });
  const { random, time } = cluster;
  await cluster.createTopic('state');
  // A round in which nothing at all is uploaded makes no point.
  await cluster.createTopic('plain');
  await cluster.configure('state', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' });
  await time.runFor(2_000);
  const { bucket } = backup;
  const seen = new Set(bucket.keys());
  bucket.faults.slowness = 20;
  let points = 0;
  for (let left = 500; left > 0 && points < POINTS; left--) {
    const record = { timestamp: time.wallMs(), key: Uint8Array.of(random.below(12)), value: Buffer.alloc(10_000) };
    await cluster.appendBatch('state', encodeRecordBatch([record]), STEP_MS, 'A record is not acknowledged');
    await cluster.append('plain', Uint8Array.of(1), STEP_MS, 'A record is not acknowledged');
    await time.runFor(30);
    for (const key of bucket.keys()) {
      if (seen.has(key) || pointNumberOf(key.split('/').slice(2).join('/')) === undefined) continue;
      seen.add(key);
      points++;
      const point = decodePoint(bucket.contentOf(key)!);
      if (!isConsistent(point)) throw new Violation(`Point ${point.number} is partial: ${point.gaps[0]?.reason}`);
    }
  }
  if (points < POINTS) throw new Violation(`Only ${points} points were made`);
  if (cluster.machinesOf('state').some(({ compactedTo }) => compactedTo < 20)) {
    throw new Violation('The backup keeps a replica from being compacted');
  }
}
