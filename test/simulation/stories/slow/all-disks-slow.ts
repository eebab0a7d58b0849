/** All disks are slow. Nobody can do better than the leaders, so the cluster is slow and keeps working. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { Violation } from '../../raft-oracle.ts';
import { EXACTLY_ONCE, judgeKafkajs, sendsResolve, startKafkajs } from '../kafkajs/kafkajs-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { expectFinding, expectSends, startSenders, total, wait } from './slow-stage.ts';

function slowDown({ nodes }: StoryCluster, flushMs: number): void {
  for (const node of nodes) node.slowDiskMs = flushMs;
}

export async function allDisksSlow(seed: number): Promise<void> {
  // With the small WAL of other stories, a broker has room for only one proposal at a time.
  const cluster = new StoryCluster(seed, undefined, { 'wal.max.bytes': `${2 ** 30}` });
  const { nodes } = cluster;
  const workload = await startSenders(cluster, seed % 2 === 0 ? 5 : 3);
  const lost = total(nodes, 'leadershipsLost');
  for (const flushMs of seed % 2 === 0 ? [1_700] : [200, 1_700, 6_000]) {
    slowDown(cluster, flushMs);
    await expectSends(cluster, workload, 6, 4 * flushMs);
  }
  if (total(nodes, 'leadershipsLost') > lost) throw new Violation('A leader resigns although nobody is faster');
  for (const node of nodes) await expectFinding(cluster, node, ['slow-flushes', 'disk-stalled']);
  slowDown(cluster, 0);
  await judgeKafkajs(cluster, workload);
}

/** Two votes and the leader's first entry take up to two flushes each, and a flush up to 1.5 times the mean. */
const ELECTION_FLUSHES = 9;

/** The disks turn slow at the moment at which a broker dies, so nobody knows how slow they are. */
export async function slowElections(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random } = cluster;
  await cluster.form();
  while (nodes.length < (seed % 2 === 0 ? 5 : 3)) await cluster.join();
  const topics = ['a', 'b', 'c', 'd'];
  for (const topic of topics)
    await cluster.createTopic(
      topic,
      [],
      nodes.map(({ brokerId }) => brokerId),
    );
  const flushMs = [2_500, 20_000, 700][seed % 3]!;
  await wait(cluster, 1_000);
  slowDown(cluster, flushMs);
  cluster.leaderOf('a')!.crash(random, false);
  const defeats = (): number => total(nodes, 'electionsStarted') - total(nodes, 'leadershipsWon');
  const before = defeats();
  const isLed = (): boolean =>
    nodes.every(({ driver }) => [...(driver?.all() ?? [])].every(({ groupId }) => driver!.leaderOf(groupId)?.ready)) &&
    topics.every((topic) => cluster.leaderOf(topic) !== undefined);
  await cluster.until(isLed, 1_000 + ELECTION_FLUSHES * flushMs, 'Slow disks elect no leader in one attempt');
  if (defeats() > before) throw new Violation('A candidate gets a rival while it flushes its vote');
}

/** What takes several commits in a row outlasts the timeouts between brokers, and must finish all the same. */
export async function slowTransactions(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const flushMs = 1_700;
  const workload = await startKafkajs(cluster, 3, { senders: [{ ...EXACTLY_ONCE, kind: 'transactional' }] });
  await sendsResolve(cluster, workload, 2);
  slowDown(cluster, flushMs);
  await expectSends(cluster, workload, 6, 20 * flushMs);
  slowDown(cluster, 0);
  await judgeKafkajs(cluster, workload);
}

/** Flushes outlast replica.lag.time.max.ms, and min.insync.replicas must still be met. */
export async function slowInSync(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic('orders', [{ name: 'min.insync.replicas', value: '2' }]);
  await wait(cluster, 1_000);
  const flushMs = 25_000;
  slowDown(cluster, flushMs);
  const send = async (afterMs: number): Promise<number> => {
    await cluster.client.sleep(afterMs);
    const connection = (await cluster.client.connect(cluster.leaderOf('orders')!.port))!;
    const records = encodeRecordBatch([{ timestamp: cluster.time.wallMs(), value: Buffer.from('x') }]);
    const body = { acks: -1, timeoutMs: 4 * flushMs, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] };
    const { responses } = await connection.request(produceApi, 7, body, 4 * flushMs);
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  const codes = await cluster.step(Promise.all([0, 12_000].map(send)));
  if (codes.some((code) => code !== ErrorCode.NONE)) throw new Violation(`Sends to slow disks end with ${codes}`);
}

export async function slowProducerIds(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const flushMs = 25_000;
  await cluster.form();
  slowDown(cluster, flushMs);
  const connection = (await cluster.step(cluster.client.connect(cluster.nodes[seed % 3]!.port)))!;
  const ask = async (): Promise<true | undefined> => {
    const body = { transactionalId: null, transactionTimeoutMs: 60_000 };
    const { errorCode } = await connection.request(initProducerIdApi, 1, body, 30_000);
    return errorCode === ErrorCode.NONE ? true : undefined;
  };
  await cluster.retry(ask, 6 * flushMs, 'A new producer gets no id');
}
