import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import type { Point } from '../../bucket/point.ts';
import { repairPoint } from './repair-point.ts';

it.each([
  { offsets: [0, 1, 2], end: 3, compactedTo: 0 },
  { offsets: [2, 3], end: 4, compactedTo: 2 },
  { offsets: [0, 2, 5, 6], end: 7, compactedTo: 5 },
  { offsets: [0, 1], end: 4, compactedTo: 4 },
])('rebuilds a lost state that allows the gaps in offsets $offsets', async ({ offsets, end, compactedTo }) => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const record = { timestamp: 1, key: Buffer.from('key'), value: Buffer.from('value') };
  const bytes = Buffer.concat(offsets.map((baseOffset) => encodeRecordBatch([record], { baseOffset, leaderEpoch: 1 })));
  await folder.store.put(folder.keyOf('records'), [bytes]);
  const place = { key: 'records', position: 0, sizeBytes: bytes.length, checksum: crc32c(bytes) };
  const extents = [{ ...place, base: 0, next: end, level: 0 }];
  const row = { topicId: 't', partition: 0, logEndOffset: end, state: { ...place, key: 'missing' }, extents };
  const objects = new Map([['records', bytes.length]]);
  const point = { number: 1, featureLevel: 10, objects, rows: [row] } as unknown as Point;
  const environment = { timers: new SimulatedTime(), random: new SeededRandom(1) };

  // A dry run stores nothing, but also reads the state to estimate the disk space.
  for (const isCheck of [true, false]) {
    const { state } = (await repairPoint({ folder, point }, { environment, isCheck })).point.rows[0]!;
    expect(decodePartitionState(await folder.readPlace(state)).compaction.to).toBe(compactedTo);
    expect(await folder.store.sizeOf(folder.keyOf(state.key))).toBe(isCheck ? undefined : state.sizeBytes);
  }
});
