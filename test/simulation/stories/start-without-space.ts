/** All brokers are killed repeatedly with full disks. They must start, and be able to delete a topic to free space. */
import { StoryCluster } from './story-cluster.ts';

const STEP_MS = 30_000;

export async function startWithoutSpace(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic('small');
  // Stores of earlier versions have nothing set aside for a start. Small segments of large records have index files.
  const isOld = seed % 2 === 0;
  await cluster.createTopic('large', [{ name: 'segment.bytes', value: isOld ? '20000' : '1000000' }]);
  for (let left = 40; left > 0; left--) {
    await cluster.append('large', random.bytes(5_000), STEP_MS, 'A record is not acknowledged');
    // Without a checkpoint, a start deletes the files, and the WAL takes the space that the deletion should free.
    if (left === 20) for (const { driver } of nodes) driver!.checkpoint(cluster.groupIdOf('large')!);
  }
  for (const { log } of cluster.machinesOf('large')) await cluster.settle(log.writeOutNow(), STEP_MS, 'No write');
  if (isOld) for (const { driver } of nodes) driver!.checkpointAgain(cluster.groupIdOf('large')!);
  for (let start = 0; start < 3; start++) {
    await time.runFor(2_000);
    for (const node of nodes) {
      const { disk } = node;
      node.crash(random, false);
      if (isOld && start === 0) for (const path of disk.paths()) if (path.endsWith('.tmp')) disk.loseFile(path);
      disk.capacityBytes = disk.usedBytes;
    }
    await cluster.form();
  }
  await cluster.deleteTopic('large');
  await cluster.append('small', Buffer.from('after'), STEP_MS, 'Deleting a topic frees no space');
}
