/**
 * All brokers start from volume snapshots, so the backup is ahead of them. It must keep its newer records, and must not
 * mix them with those that the cluster then writes at the same offsets.
 */
import { FAILED_UPLOADS_MS } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, restoreTopic } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';
import {
  checkNewestPoint,
  fillTieredTopic,
  RECORDS,
  readAll,
  STEP_MS,
  TOPIC,
  writeTieredTopic,
} from './tiered-topic.ts';

/** Longer than a new leader waits before it looks for objects that it does not know. */
const SWEPT_MS = FAILED_UPLOADS_MS + 28_000;

/** The backup sees that the log of a tiered topic is behind. */
export async function rolledBackCluster(seed: number): Promise<void> {
  const { cluster, backup } = await writeTieredTopic(seed);
  await writeAndRollBack(cluster);
  // Only objects of earlier terms are looked at.
  for (const node of cluster.nodes) await cluster.moveLeader(TOPIC, node);
  await cluster.time.runFor(SWEPT_MS);
  checkNewestPoint(cluster, backup);
  await cluster.configure(TOPIC, { 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' });
  for (let i = 0; i < 2; i++) await fillTieredTopic(cluster);
  await compareWithBackup(cluster);
}

/** The log overtakes the backup while the bucket is away, in the same term as before. */
export async function rolledBackUnseen(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await cluster.createTopic(TOPIC);
  await fillTieredTopic(cluster);
  await writeAndRollBack(cluster);
  backup.bucket.faults.unavailable = true;
  for (let i = 0; i < 2; i++) await fillTieredTopic(cluster);
  backup.bucket.faults.unavailable = false;
  await cluster.time.runFor(30_000);
  await compareWithBackup(cluster);
}

async function writeAndRollBack(cluster: StoryCluster): Promise<void> {
  const { nodes, random } = cluster;
  for (const node of nodes) node.crash(random, true);
  const snapshots = nodes.map(({ disk }) => disk.clone());
  for (const node of nodes) node.start();
  await fillTieredTopic(cluster);
  cluster.ignoreHistory();
  for (const [at, node] of nodes.entries()) {
    node.crash(random, true);
    node.disk = snapshots[at]!;
  }
  for (const node of nodes) node.start();
}

async function compareWithBackup(cluster: StoryCluster): Promise<void> {
  const read = (): Promise<Buffer> =>
    cluster.settle(readAll(cluster, 0, 3 * RECORDS), STEP_MS, 'The topic cannot be read');
  const live = await read();
  await cluster.deleteTopic(TOPIC);
  await cluster.time.runFor(2_000);
  await restoreTopic(cluster, { topic: TOPIC });
  if (!live.equals(await read())) throw new Violation('The backup has other records than the topic had');
}
