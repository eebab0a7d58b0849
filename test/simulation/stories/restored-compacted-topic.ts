/**
 * A compacted topic stays far below its `retention.bytes`, while its backup has every value ever written. It is
 * restored, in every other seed onto disks smaller than that backup, and must have all keys, including the oldest.
 * It must also be compacted again, or a deleted key would return when its tombstone is removed.
 */
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../src/kafka-protocol/records.ts';
import { contentOf } from '../../support/write-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, restoreTopic } from './backed-up-stage.ts';

const STEP_MS = 120_000;
const RECORD_BYTES = 10_000;
const ROUNDS = 8;
const UPDATES = 8;
const KEYS = ['once', 'often'];

export async function restoredCompactedTopic(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed, { 'log.cleaner.backoff.ms': '1500' });
  const { nodes, random, time } = cluster;
  await cluster.createTopic('state');
  await cluster.configure('state', {
    'cleanup.policy': 'compact,delete',
    'retention.bytes': `${3 * UPDATES * RECORD_BYTES}`,
    'segment.bytes': `${3 * RECORD_BYTES}`,
    'min.cleanable.dirty.ratio': '0.01',
  });
  const write = (key: string, value: Uint8Array | null = random.bytes(RECORD_BYTES)): Promise<void> => {
    const record = { timestamp: time.wallMs(), key: Buffer.from(key), value };
    return cluster.appendBatch('state', encodeRecordBatch([record]), STEP_MS, 'A record is not acknowledged');
  };
  await write('once');
  await write('deleted');
  await time.runFor(2_000);
  await write('deleted', null);
  for (let round = 0; round < ROUNDS; round++) {
    for (let left = UPDATES; left > 0; left--) await write('often');
    await time.runFor(2_000);
  }

  const freeBytes = (ROUNDS * UPDATES * RECORD_BYTES) / 2;
  if (seed % 2 === 0) for (const { disk } of nodes) disk.capacityBytes = disk.usedBytes + freeBytes;
  await restoreTopic(cluster, { topic: 'state', as: 'back' });
  const isCompacted = (): boolean =>
    cluster.machinesOf('back').filter(({ durablyCompactedTo }) => durablyCompactedTo > 0).length === nodes.length;
  await cluster.until(isCompacted, STEP_MS, 'The restored topic is not compacted');
  await time.runFor(2_000);
  for (const { driver, brokerId } of nodes) {
    const { batches } = await cluster.settle(contentOf(driver!, cluster.groupIdOf('back')!), STEP_MS, 'No content');
    const keys = [...iterateBatches(batches)].flatMap((batch) =>
      readRecords(batch)
        .filter(({ value }) => value !== null)
        .map(({ key }) => `${Buffer.from(key!)}`),
    );
    if (keys.includes('deleted')) throw new Violation(`Broker ${brokerId} keeps the value of a deleted key`);
    const lost = KEYS.find((key) => !keys.includes(key));
    if (lost !== undefined) throw new Violation(`The restored topic lacks key ${lost} on broker ${brokerId}`);
  }
}
