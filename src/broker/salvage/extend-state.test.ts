import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../../test/simulation/simulated-disk.ts';
import { gapBatches } from '../../kafka-protocol/copied-batches.ts';
import { writeBatchHeader } from '../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { replaceFile } from '../../std/replace-file.ts';
import { stampStoredBatch } from '../partition/log/stored-batch.ts';
import { decodePartitionState } from '../partition/partition-checkpoint.ts';
import { NO_PARTITION } from '../partition/restored-partition.ts';
import { extendState } from './extend-state.ts';

async function endAfterSalvage(first: Uint8Array, copiedTo: number) {
  const time = new SimulatedTime();
  const disk = new SimulatedDisk(time).mount(time.machine());
  stampStoredBatch(first, 0, 0, 1);
  const record = encodeRecordBatch([{ timestamp: 1, value: Buffer.from('a') }], { baseOffset: 5, leaderEpoch: 1 });
  await time.settle(disk.makeDirectory('topics'));
  await time.settle(replaceFile(disk, `topics/${'0'.repeat(20)}.log`, Buffer.concat([first, record])));
  const { state } = await time.settle(
    extendState(disk, 'topics', decodePartitionState(NO_PARTITION.state), 1, copiedTo),
  );
  return state.logEndOffset;
}

test("the records after a mirror's gap are salvaged", async () => {
  const [gap] = gapBatches(0, 5);
  expect(await endAfterSalvage(gap!, 0)).toBe(6);
});

test('a compacted batch is salvaged only if a mirror has written it', async () => {
  const batch = encodeRecordBatch([{ timestamp: 1, value: Buffer.from('a') }]);
  writeBatchHeader(batch, { lastOffsetDelta: 4, recordCount: 1, baseTimestamp: 1, maxTimestamp: 1 });
  expect([await endAfterSalvage(batch, 5), await endAfterSalvage(batch, 0)]).toEqual([6, 0]);
});
