/** Another program takes the last byte of a disk, and never gives it back. */
import { isKeptPath } from '../../cluster/disk-damage.ts';
import { KeptStage, STEP_MS } from './kept-stage.ts';

/** It does so in the middle of a flush. Deleting a topic that shares every kept file with another must be enough. */
export async function keptFullDisk(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, { 'disk.free.min.bytes': '500000' });
  const { node } = stage;
  const { disk } = node;
  await stage.begin(['short', 'long']);
  for (const topic of ['short', 'long']) await stage.configure(topic, { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['short', 'short', 'short', 'long'], 150);
  await stage.restart();
  await stage.write(['short', 'long'], 30);
  // The deletion must get by without what the collector could free.
  const { task, totals } = node.collector!;
  task.stop();
  const usual = disk.onOperation;
  let fullBytes: number | undefined;
  disk.onOperation = (operation) => {
    if (operation.kind === 'write' && isKeptPath(operation.path)) {
      fullBytes ??= disk.usedBytes;
      disk.capacityBytes = fullBytes;
    }
    return usual(operation);
  };
  while (fullBytes === undefined) await stage.write(['long'], 1);
  await stage.until(() => node.driver!.diskFull, STEP_MS, 'The broker does not notice that its disk is full');
  // Until a hole is filled, what the deletion frees by itself is taken too.
  disk.onOperation = (operation) => {
    if (operation.kind === 'open' && totals.filledBytes === 0) disk.capacityBytes = disk.usedBytes;
    return usual(operation);
  };
  await stage.deleteTopic('short');
  task.start();
  await stage.until(() => totals.filledBytes > 0, STEP_MS, 'A full disk stops the collection');
  await stage.until(() => !node.driver!.diskFull, STEP_MS, 'A full disk does not free itself');
  await stage.write(['long'], 5);
  await stage.restart();
  await stage.expectRecords('long');
}
