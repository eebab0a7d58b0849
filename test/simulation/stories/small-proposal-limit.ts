/**
 * The limit on uncommitted bytes is no larger than a full entry. A small batch must not wait until nothing else is in
 * flight, because on slow disks that moment never comes.
 */
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'small';
const FLUSH_MS = 1_000;

export async function smallProposalLimit(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'raft.max.uncommitted.bytes': `${2 ** 20}` });
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const leader = cluster.leaderOf(TOPIC)!;
  const replica = cluster.replicaOf(leader, TOPIC)!;
  const connection = (await cluster.step(cluster.client.connect(leader.port)))!;
  for (const node of cluster.nodes) node.slowDiskMs = FLUSH_MS;
  const responses: Promise<unknown>[] = [];
  for (const value of ['first', 'second']) {
    const { lastIndex } = replica;
    const records = encodeRecordBatch([{ timestamp: cluster.time.wallMs(), value: Buffer.from(value) }]);
    const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
    responses.push(connection.request(produceApi, 9, { acks: -1, timeoutMs: 10 * FLUSH_MS, topicData }));
    await cluster.until(() => replica.lastIndex > lastIndex, FLUSH_MS / 10, `The ${value} batch waits for room`);
  }
  await cluster.step(Promise.all(responses));
}
