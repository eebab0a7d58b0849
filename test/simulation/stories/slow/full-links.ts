/** Producers offer more than the links between brokers carry. */

import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { encodeRequest } from '../../../../src/kafka-protocol/headers.ts';
import { apiVersionsApi } from '../../../../src/kafka-protocol/messages/api-versions.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { EXACTLY_ONCE, startKafkajs } from '../kafkajs/kafkajs-stage.ts';
import { expectCode, WireClient } from '../kafkajs/wire-client.ts';
import { StoryCluster } from '../story-cluster.ts';
import { expectFinding, total, wait } from './slow-stage.ts';

const PROPERTIES = { 'wal.max.bytes': `${2 ** 30}`, 'min.insync.replicas': '2', 'replica.lag.time.max.ms': '4000' };
const LINK_BYTES_PER_SECOND = 500_000;
const VALUE = 'x'.repeat(60_000);
const SMALL_SEND_MS = 1_500;
const HAND_OVER_MS = 10_000;
/** Unlike kafkajs, such a client gets no gateway. */
const DIRECT = { apiVersions: 3 };

/** Each sender has one large batch in flight. */
class Backfill {
  acknowledgedBytes = 0;
  failures = 0;
  isStopped = false;
  readonly #cluster: StoryCluster;

  constructor(cluster: StoryCluster) {
    this.#cluster = cluster;
  }

  async addSender(
    topic: string,
    { restMs = 100, gateway }: { restMs?: number; gateway?: SimulatedNode } = {},
  ): Promise<void> {
    const cluster = this.#cluster;
    for (; !this.isStopped; await cluster.client.sleep(restMs)) {
      const wire = new WireClient(
        cluster,
        gateway ?? cluster.leaderOf(topic) ?? cluster.nodes[0]!,
        gateway ? {} : DIRECT,
      );
      const connection = await wire.connect();
      const response = await connection
        .request(produceApi, 7, wire.produceRequest(topic, VALUE, {}))
        .catch(() => undefined);
      connection.close();
      if (response?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE)
        this.acknowledgedBytes += VALUE.length;
      else this.failures++;
    }
  }
}

/** Returns the names of new topics, one for each given leader. */
async function createTopics(cluster: StoryCluster, prefix: string, leaders: readonly number[]): Promise<string[]> {
  for (const [at, leader] of leaders.entries()) {
    await cluster.createTopic(`${prefix}-${at}`, [], [leader, ...[1, 2, 3].filter((id) => id !== leader)]);
    await cluster.moveLeader(`${prefix}-${at}`, cluster.nodes[leader - 1]!);
  }
  return leaders.map((_, at) => `${prefix}-${at}`);
}

async function expectSmallSends(
  cluster: StoryCluster,
  wire: WireClient,
  forMs: number,
  limitMs: number,
): Promise<void> {
  const { time } = cluster;
  for (const endMs = time.now + forMs; time.now < endMs; await wait(cluster, 500)) {
    const startMs = time.now;
    expectCode('A small send', await wire.produce('small-0', 'x'), ErrorCode.NONE);
    if (time.now - startMs > limitMs) throw new Violation(`A small send takes ${Math.round(time.now - startMs)} ms`);
  }
}

/** All networks are equal, and one broker leads the whole backfill. Its links are used well, and nothing moves. */
export async function fullLinks(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  const { nodes, network, time } = cluster;
  await cluster.form();
  const topics = await createTopics(cluster, 'bulk', new Array(12).fill(1));
  await createTopics(cluster, 'small', [1]);
  const lost = total(nodes, 'leadershipsLost');
  for (const { brokerId } of nodes) network.bandwidth.limit(brokerId, LINK_BYTES_PER_SECOND);
  const backfill = new Backfill(cluster);
  const startMs = time.now;
  for (let turn = 0; turn < 3; turn++) for (const topic of topics) void backfill.addSender(topic);
  await wait(cluster, 2_000);
  await expectSmallSends(cluster, new WireClient(cluster, nodes[0]!, DIRECT), 18_000, SMALL_SEND_MS);
  const share = (2 * backfill.acknowledgedBytes) / ((LINK_BYTES_PER_SECOND * (time.now - startMs)) / 1000);
  if (backfill.failures > 0) throw new Violation(`${backfill.failures} batches fail on links that are only full`);
  if (total(nodes, 'leadershipsLost') > lost) throw new Violation('A leader resigns although no network is faster');
  if (share < 0.85) throw new Violation(`Only ${share.toFixed(2)} of the capacity is acknowledged`);
  await expectFinding(cluster, nodes[0]!, ['links-full']);
}

/** A backfill of kafkajs fills the link from its gateway to the leader, which another producer needs too. */
export async function fullGatewayLink(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  await cluster.form();
  const [topic] = await createTopics(cluster, 'bulk', [1]);
  await createTopics(cluster, 'small', [1]);
  const gateway = cluster.nodes[1]!;
  // With two slow networks, neither broker is degraded.
  for (const id of [2, 3]) cluster.network.bandwidth.limit(id, LINK_BYTES_PER_SECOND, ['out']);
  const backfill = new Backfill(cluster);
  for (let sender = 0; sender < 40; sender++) void backfill.addSender(topic!, { gateway });
  await wait(cluster, 100);
  await expectSmallSends(cluster, new WireClient(cluster, gateway), 8_000, SMALL_SEND_MS);
  if (backfill.failures > 0) throw new Violation(`${backfill.failures} batches fail on a link that is only full`);
  if (backfill.acknowledgedBytes < 6 * LINK_BYTES_PER_SECOND)
    throw new Violation('The backfill does not fill the link');
}

/** One broker's network slows down, in one direction or both. It leads nothing until that ends, even without load. */
export async function oneSlowNetwork(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  const { nodes, network } = cluster;
  await cluster.form();
  const topics = await createTopics(cluster, 'bulk', [1, 1, 1, 2, 3]);
  await createTopics(cluster, 'small', [1]);
  const driver = nodes[0]!.driver!;
  const leads = (): boolean => [...driver.all()].some(({ role }) => role === 'leader');
  for (const { brokerId } of nodes) network.bandwidth.limit(brokerId, 4 * LINK_BYTES_PER_SECOND);
  network.bandwidth.limit(1, 100_000, ([['in', 'out'], ['out'], ['in']] as const)[seed % 3]);
  const backfill = new Backfill(cluster);
  for (const topic of topics) void backfill.addSender(topic, { restMs: 400 });
  await cluster.until(() => !leads(), HAND_OVER_MS, 'A broker with a slow network keeps its leaderships');
  const won = driver.metrics.leadershipsWon;
  await wait(cluster, 2_000);
  await expectSmallSends(cluster, new WireClient(cluster, nodes[1]!), 3_000, 1_000);
  await expectFinding(cluster, nodes[0]!, ['slow-network']);
  backfill.isStopped = true;
  await wait(cluster, 45_000);
  if (driver.metrics.leadershipsWon > won) throw new Violation('A leadership returns to a slow network');
  network.bandwidth.lift();
  await cluster.until(leads, 100_000, 'A broker whose network has recovered gets no leadership back');
  if (total(nodes, 'degradations') !== 1) throw new Violation('Brokers are degraded more than once');
}

const QUEUING_PRODUCERS = [
  { name: 'a direct producer', apiVersions: 0, acks: [-1], isIdempotent: true, isDropped: true },
  { name: 'kafkajs', apiVersions: 2, acks: [-1], isIdempotent: false, isDropped: true },
  { name: 'idempotent kafkajs', apiVersions: 2, acks: [-1], isIdempotent: true, isDropped: false },
  { name: 'a producer that has used acks=0', apiVersions: 2, acks: [0, -1], isIdempotent: false, isDropped: false },
];

/** Sends some writes and the start of another, as if the rest were queued. Returns whether it was closed since. */
async function queueWrites(
  cluster: StoryCluster,
  topic: string,
  { apiVersions, acks, isIdempotent }: (typeof QUEUING_PRODUCERS)[number],
): Promise<() => boolean> {
  const node = cluster.nodes[0]!;
  const socket = await cluster.step(cluster.clients.connect(node.port, undefined, 'wire'));
  let isClosed = false;
  socket.handlers = { data: () => undefined, closed: () => (isClosed = true) };
  const header = { correlationId: 1, clientId: 'wire' };
  const identity = isIdempotent ? { producerId: apiVersions, producerEpoch: 0, baseSequence: 0 } : {};
  const body = new WireClient(cluster, node).produceRequest(topic, 'x', identity);
  const writes = acks.flatMap((each) => encodeRequest(produceApi, 7, header, { ...body, acks: each }));
  const unfinished = Buffer.concat(writes).subarray(0, 20);
  socket.write([...encodeRequest(apiVersionsApi, apiVersions, header, {}), ...writes, unfinished], () => undefined);
  return () => isClosed;
}

/** A broker whose network slows down sends its consumers away, and the producers that can resend their queues. */
export async function clientsOfSlowNetwork(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  const { nodes, network } = cluster;
  const workload = await startKafkajs(cluster, 3, { senders: [EXACTLY_ONCE], paceMs: 500 });
  const { consumer } = workload.startFetchers('reader', DEFAULT_SETTINGS, 5_000);
  const topics = await createTopics(cluster, 'bulk', [1, 1, 1, 2, 3]);
  await wait(cluster, 6_000);
  if (!consumer.sources.includes(nodes[0]!.brokerId)) throw new Violation('The consumer does not read at broker 1');
  const areClosed: (() => boolean)[] = [];
  for (const producer of QUEUING_PRODUCERS) areClosed.push(await queueWrites(cluster, topics[0]!, producer));
  await wait(cluster, 500);
  for (const { brokerId } of nodes) network.bandwidth.limit(brokerId, 4 * LINK_BYTES_PER_SECOND);
  network.bandwidth.limit(1, 100_000);
  const backfill = new Backfill(cluster);
  for (const topic of topics) void backfill.addSender(topic, { restMs: 400 });
  await wait(cluster, HAND_OVER_MS + 5_000);
  if (consumer.sources.includes(nodes[0]!.brokerId)) throw new Violation('A consumer stays with a slow network');
  for (const [at, { name, isDropped }] of QUEUING_PRODUCERS.entries()) {
    if (areClosed[at]!() !== isDropped)
      throw new Violation(`A slow network ${isDropped ? 'keeps' : 'drops'} the queued writes of ${name}`);
  }
}

/** Four snapshot transfers share a link so slow that each waits longer for its turn than a stalled one may. */
export async function snapshotsOverFullLink(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const [leader, , follower] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  await cluster.form();
  const topics = await createTopics(cluster, 'bulk', [1, 1, 1, 1]);
  await createTopics(cluster, 'small', [1]);
  await cluster.step(follower.stop());
  for (const topic of [...topics, ...topics])
    await cluster.append(topic, Buffer.alloc(700_000), 10_000, 'A write fails');
  for (const topic of topics) leader.driver!.checkpoint(cluster.groupIdOf(topic)!);
  await wait(cluster, 1_000);
  cluster.network.bandwidth.limit(follower.brokerId, 70_000, ['in']);
  follower.start();
  const { metrics } = leader.driver!;
  await cluster.until(() => metrics.catchUpBytesSent > 0, 10_000, 'No snapshot transfer begins');
  await expectSmallSends(cluster, new WireClient(cluster, leader, DIRECT), 5_000, SMALL_SEND_MS);
  const failed = metrics.catchUpsFailed;
  const areCopied = (): boolean => metrics.catchUpsSent >= topics.length;
  await cluster.until(areCopied, 130_000, 'Snapshot transfers over a full link do not end');
  if (metrics.catchUpsFailed > failed) throw new Violation('A snapshot transfer is abandoned because its link is full');
}
