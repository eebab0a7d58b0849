/** Replicas that are created late, or are only partly filled, while their partition is moved. */
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { append, MOVED, MovingTopic, STEP_MS, throttleCopies } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

const RECORDS = 40;
const DELETED = 'deleted key';

function untilFillBegins(cluster: StoryCluster, nodes: readonly SimulatedNode[]): Promise<void> {
  const hasBegun = (node: SimulatedNode): boolean => (cluster.replicaOf(node, MOVED)?.lastIndex ?? 0) > 0;
  return cluster.until(() => nodes.some(hasBegun), STEP_MS, 'No new replica is filled');
}

/** The only replica is lost while two new ones are catching up. They must not treat their partial logs as complete. */
export async function lostWhileGrown(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const only = await cluster.join();
  await cluster.createTopic(MOVED, [], [only.brokerId]);
  for (let i = 0; i < RECORDS; i++) await append(cluster, 20);
  void MovingTopic.of(cluster).askToMove(0, [only.brokerId, 1, 2]);
  await untilFillBegins(cluster, cluster.nodes.slice(0, 2));
  only.wipe(cluster.random);
  only.start();
  await cluster.step(cluster.client.sleep(STEP_MS));
  if (cluster.leaderOf(MOVED) !== undefined)
    throw new Violation('Acknowledged records were given up without a command');
}

/** A snapshot transfer is interrupted, and a tombstone that the new replica lacks is removed meanwhile. */
export async function interruptedFill(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [1, 1, 1], { 'log.cleaner.backoff.ms': '500' });
  const { time, client } = cluster;
  const [old, next] = cluster.nodes as [SimulatedNode, SimulatedNode];
  await cluster.form();
  await cluster.createTopic('filler', [], [1]);
  await cluster.createTopic(MOVED, [], [1]);
  await cluster.configure(MOVED, {
    'cleanup.policy': 'compact',
    'delete.retention.ms': '5000',
    'max.compaction.lag.ms': '2000',
  });
  const put = (key: string, value: Uint8Array | null): Promise<void> => {
    const batch = encodeRecordBatch([{ timestamp: time.wallMs(), key: Buffer.from(key), value }]);
    return cluster.appendBatch(MOVED, batch, STEP_MS, 'A record is not acknowledged');
  };
  for (const [round, value] of [Buffer.from('value'), null].entries()) {
    await put(DELETED, value);
    for (let i = 0; i < 10; i++) await put(`${round} ${i}`, Buffer.alloc(1_500));
  }
  const isCompacted = (): boolean => (cluster.machinesOf(MOVED)[0]!.compaction.dropped?.offset ?? 0) > 11;
  await cluster.until(isCompacted, 4 * STEP_MS, 'The topic is not compacted');

  const topic = MovingTopic.of(cluster);
  void topic.askToMove(0, [next.brokerId]);
  await untilFillBegins(cluster, [next]);
  cluster.cut(old, next);
  await time.runFor(STEP_MS);
  for (let i = 0; i < 40; i++) await append(cluster, 50_000, 'filler');
  cluster.network.heal();
  await cluster.until(() => cluster.leaderOf(MOVED) === next, 4 * STEP_MS, 'The partition is not moved');
  await time.runFor(STEP_MS);
  const topics = [{ topic: MOVED, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 50_000 }] }];
  const body = { maxWaitMs: 50, minBytes: 1, maxBytes: 50_000, topics, forgottenTopicsData: [] };
  const connection = (await cluster.step(client.connect(next.port)))!;
  const { responses } = await cluster.step(connection.request(fetchApi, 11, body, STEP_MS));
  if (Buffer.from(responses[0]!.partitions[0]!.records!).includes(DELETED))
    throw new Violation('A deleted key is back');
}

/** A broker is down while its replica is placed and reordered. Later it has the longest log, and must campaign. */
export async function lateFounder(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random, time } = cluster;
  const late = nodes[2]!;
  await cluster.form();
  late.crash(random, false);
  await time.runFor(3_000);
  await cluster.createTopic(MOVED, [], [1, 2, 3]);
  const topic = MovingTopic.of(cluster);
  await topic.move([2, 1, 3]);
  await topic.expectRest('The move does not end');
  late.start();
  await time.runFor(10_000);
  const leader = cluster.leaderOf(MOVED)!;
  const other = nodes.find((node) => node !== leader)!;
  other.crash(random, false);
  await append(cluster, 100);
  other.start();
  leader.crash(random, false);
  await cluster.until(() => cluster.leaderOf(MOVED) !== undefined, STEP_MS, 'Two of three replicas elect nobody');
}

/** A lower replication factor would make the quorum depend on a lagging replica. Writes must continue. */
export async function shrunkOntoLagging(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const lagging = cluster.nodes[2]!;
  await cluster.form();
  const topic = await MovingTopic.create(cluster, [[1, 2, 3]]);
  await throttleCopies(cluster, 262_144);
  lagging.crash(cluster.random, false);
  for (let i = 0; i < 200; i++) await append(cluster, 60_000);
  lagging.start();
  await cluster.time.runFor(1_000);
  await topic.move([1, 3]);
  await cluster.time.runFor(1_000);
  await topic.expectProgress('Nothing is written while a replica catches up');
}
