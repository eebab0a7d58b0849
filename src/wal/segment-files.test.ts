import { expect, test } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../test/simulation/simulated-disk.ts';
import { SegmentFiles } from './segment-files.ts';

test('tracks the size of its files while several are created and removed concurrently', async () => {
  const time = new SimulatedTime();
  const files = new SegmentFiles(new SimulatedDisk(time).mount(time.machine()), 'wal', 64 * 1024);
  await time.settle(files.openAll());
  await time.settle(Promise.all([1, 2, 3, 4].map(() => files.create())));
  await time.settle(Promise.all([files.discardFree(), files.create(), files.discardFree(), files.discardFree()]));
  expect([files.count, files.total]).toEqual([2, 2]);
});
