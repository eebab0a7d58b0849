/**
 * Two topics become compacted on disks that have less free space than either of them takes. The one with small segments
 * is compacted piece by piece. The other one waits for space, and producers never notice. A third one would fit only
 * if its batches stay compressed.
 */
import { gzipSync } from 'node:zlib';
import { Codec } from '../../../src/kafka-protocol/compression.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const KIB = 1024;
const STEP_MS = 30_000;
const RECORDS = 40;
const RECORD_BYTES = 10 * KIB;
const FREE_BYTES = 280 * KIB;
const SEGMENT_BYTES = { pieces: 50 * KIB, whole: 1024 * KIB };

export async function crowdedCompaction(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.cleaner.backoff.ms': '200' });
  const { time, random, nodes } = cluster;
  await cluster.form();
  for (const [topic, segmentBytes] of Object.entries(SEGMENT_BYTES)) {
    await cluster.createTopic(topic, [{ name: 'segment.bytes', value: `${segmentBytes}` }]);
    for (let at = 0; at < RECORDS; at++) {
      const key = Buffer.from(`${at % 4 === 0 ? 0 : at}`);
      const batch = encodeRecordBatch([{ timestamp: time.wallMs(), key, value: random.bytes(RECORD_BYTES) }]);
      await cluster.appendBatch(topic, batch, STEP_MS, 'A record is not acknowledged');
    }
    for (const { log } of cluster.machinesOf(topic)) await cluster.settle(log.writeOutNow(), STEP_MS, 'No write');
  }
  await cluster.createTopic('packed');
  for (let at = 0; at < 10; at++) {
    const value = Buffer.alloc(5 * RECORD_BYTES);
    const records = ['again', `${at}`].map((key) => ({ timestamp: time.wallMs(), key: Buffer.from(key), value }));
    const batch = encodeRecordBatch(records, { compression: { codec: Codec.gzip, compress: gzipSync } });
    await cluster.appendBatch('packed', batch, STEP_MS, 'A record is not acknowledged');
  }
  await time.runFor(1_000);
  for (const { disk } of nodes) disk.capacityBytes = disk.usedBytes + FREE_BYTES;
  const isCompacted = (topic: string): boolean =>
    cluster.machinesOf(topic).every(({ durablyCompactedTo }) => durablyCompactedTo > 0);
  const isFull = (): boolean => nodes.some(({ driver }) => driver!.diskFull);
  const compact = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '100' };

  await cluster.configure('packed', compact);
  await cluster.until(() => isCompacted('packed'), STEP_MS, 'Compressed batches outgrow the disk');

  await cluster.configure('whole', compact);
  const endMs = time.now + 5_000;
  await cluster.until(() => isFull() || time.now > endMs, STEP_MS, 'Time stands still');
  if (isFull()) throw new Violation('Compaction filled a disk');
  if (isCompacted('whole')) throw new Violation('The story leaves too much space');

  await cluster.configure('pieces', compact);
  await cluster.until(() => isFull() || isCompacted('pieces'), STEP_MS, 'Compaction needs room for a whole partition');
  if (isFull()) throw new Violation('Compaction filled a disk');

  for (const { disk } of nodes) disk.capacityBytes += RECORDS * RECORD_BYTES;
  await cluster.until(() => isCompacted('whole'), STEP_MS, 'Compaction does not resume when there is space');
}
