/** Keyed, idempotent, awaited sends time out while leaders stall and links break. Each that resolves is stored once. */
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { brokerId } from '../../../../src/std/brands.ts';
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, sendsResolve, startKafkajs } from './kafkajs-stage.ts';
import { WireClient } from './wire-client.ts';

const STALLS = 12;
const SETTINGS = [
  { requestTimeoutMs: 100, initialRetryMs: 300, retries: 5 },
  { requestTimeoutMs: 50, initialRetryMs: 1, retries: 20 },
  { requestTimeoutMs: 150, initialRetryMs: 1, retries: 0 },
  { requestTimeoutMs: 100, initialRetryMs: 20, retries: 1 },
];

export async function shortTimeouts(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, nodes, network, time } = cluster;
  const senders = SETTINGS.map((settings) => ({ ...EXACTLY_ONCE, settings: { ...DEFAULT_SETTINGS, ...settings } }));
  const workload = await startKafkajs(cluster, 3, { senders, partitions: 3, paceMs: 40 });
  for (let stall = 0; stall < STALLS; stall++) {
    await sendsResolve(cluster, workload, 2);
    const [leader, gateway] = random.shuffle(nodes).map((node) => brokerId(node.brokerId));
    network.block(leader!, gateway!);
    await time.runFor(random.between(150, 600));
    if (random.chance(0.5)) network.breakLink(leader!, gateway!);
    network.heal();
  }
  await judgeKafkajs(cluster, workload);
  if (workload.ledger.sends.every(({ attempts }) => attempts === 1)) throw new Violation('No request timed out');
}

/** A send times out for good, and the next one reuses its sequence. Both are stored, and their results get lost. */
export async function abandonedBatch(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic('orders');
  const leader = cluster.leaderOf('orders')!;
  const gateway = cluster.nodes.find((node) => node !== leader)!;
  const link = [brokerId(leader.brokerId), brokerId(gateway.brokerId)] as const;
  const client = new WireClient(cluster, gateway);
  const batch = { ...(await client.newProducer()), baseSequence: 0 };
  const connection = await cluster.step(client.connect());
  await cluster.time.runFor(1_000);
  cluster.network.block(...link);
  const sends = ['abandoned', 'awaited'].map((value) =>
    connection.request(produceApi, 7, client.produceRequest('orders', value, batch)),
  );
  await cluster.time.runFor(200);
  cluster.network.breakLink(...link);
  cluster.network.heal();
  await cluster.step(Promise.all(sends));
  const { offset } = await client.listEnd('orders');
  if (offset !== sends.length) throw new Violation(`Two sends are stored as ${offset} records`);
}
