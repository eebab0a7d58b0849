import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../../test/simulation/simulated-disk.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { readFile } from '../../std/read-file.ts';
import { replaceFile } from '../../std/replace-file.ts';
import { logFiles } from './log-file.ts';
import { intactBatches } from './replica-files.ts';

test('An unreadable sector counts as corruption, and the batches before it are read', async () => {
  const time = new SimulatedTime();
  const platter = new SimulatedDisk(time);
  const disk = platter.mount(time.machine());
  const batch = encodeRecordBatch([{ timestamp: 1, value: Buffer.alloc(1_000) }]);
  const path = `topics/${'0'.repeat(20)}.log`;
  await time.settle(disk.makeDirectory('topics'));
  await time.settle(replaceFile(disk, path, Buffer.concat([batch, batch, batch, batch])));
  const bad = 2 * batch.length + 500;
  platter.onOperation = ({ kind, position, length }) =>
    kind === 'read' && position <= bad && bad < position + length ? { error: 'EIO' } : undefined;
  const sizes = async () => {
    const found = [];
    for await (const each of intactBatches(disk, (await logFiles(disk, 'topics'))[0]!)) found.push(each.sizeBytes);
    return found;
  };
  expect(await time.settle(sizes())).toEqual([batch.length, batch.length]);
  expect(await time.settle(readFile(disk, path))).toBeUndefined();
});
