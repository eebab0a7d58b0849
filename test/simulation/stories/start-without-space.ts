/** All brokers are killed with full disks. */
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';
import { RECORDS, readAll, TOPIC } from './tiered-topic.ts';

const STEP_MS = 30_000;

/** They must start again and again, and be able to delete a topic to free space. */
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
    // Files without a checkpoint are the subject of replayWithoutSpace.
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

/**
 * A start deletes segment files that no checkpoint covers, and a WAL below its maximum size may take their space. The
 * records are then in the WAL alone, which must keep them through further crashes until there is space to replay them.
 */
export async function replayWithoutSpace(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC, [{ name: 'segment.bytes', value: '1000000' }]);
  for (let left = RECORDS; left > 0; left--) {
    await cluster.append(TOPIC, random.bytes(2_000), STEP_MS, 'A record is not acknowledged');
  }
  const { capacityBytes } = nodes[0]!.disk;
  const before = await cluster.settle(readAll(cluster), STEP_MS, 'The records cannot be read');
  for (const { log } of cluster.machinesOf(TOPIC)) await cluster.settle(log.writeOutNow(), STEP_MS, 'No write');
  for (let start = 0; start < 3; start++) {
    for (const node of nodes) {
      node.crash(random, start > 0);
      node.disk.capacityBytes = node.disk.usedBytes;
    }
    await cluster.form();
    await time.runFor(2_000);
  }
  for (const { disk } of nodes) disk.capacityBytes = capacityBytes;
  await cluster.append(TOPIC, Buffer.from('after'), STEP_MS, 'The partition does not use the new space');
  const after = await cluster.settle(readAll(cluster), STEP_MS, 'The records cannot be read again');
  if (!after.subarray(0, before.length).equals(before)) throw new Violation('The replay has changed the records');
}
