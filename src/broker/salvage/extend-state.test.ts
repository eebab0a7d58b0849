import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../../test/simulation/simulated-disk.ts';
import { gapBatches } from '../../kafka-protocol/copied-batches.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { replaceFile } from '../../std/replace-file.ts';
import { stampStoredBatch } from '../partition/log/stored-batch.ts';
import { decodePartitionState } from '../partition/partition-checkpoint.ts';
import { NO_PARTITION } from '../partition/restored-partition.ts';
import { extendState } from './extend-state.ts';

test("the records after a mirror's gap are salvaged", async () => {
  const time = new SimulatedTime();
  const disk = new SimulatedDisk(time).mount(time.machine());
  const [gap] = gapBatches(0, 5);
  stampStoredBatch(gap!, 0, 0, 1);
  const record = encodeRecordBatch([{ timestamp: 1, value: Buffer.from('a') }], { baseOffset: 5, leaderEpoch: 1 });
  await time.settle(disk.makeDirectory('topics'));
  await time.settle(replaceFile(disk, `topics/${'0'.repeat(20)}.log`, Buffer.concat([gap!, record])));
  const extended = await time.settle(extendState(disk, 'topics', decodePartitionState(NO_PARTITION.state), 1));
  expect(extended).toMatchObject({ state: { logEndOffset: 6 }, unusableBytes: 0 });
});
