/** The loss of a broker reaches only the kafkajs clients that depend on it, and ends none of them. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { heartbeatApi } from '../../../../src/kafka-protocol/messages/heartbeat.ts';
import { joinGroupApi } from '../../../../src/kafka-protocol/messages/join-group.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { syncGroupApi } from '../../../../src/kafka-protocol/messages/sync-group.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { encodeSubscription } from '../../../../src/modules/groups/consumer-subscription.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, WireClient } from './wire-client.ts';

const groupId = 'billing';
const NOTICED_MS = 2_500;
const AT_ONCE_MS = 100;

/** On five brokers, so that some have no replica of the group's state. */
export async function strandedConsumer(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.leader.rebalance.enable': 'false' });
  const { nodes, random, time } = cluster;
  await cluster.form();
  while (nodes.length < 5) await cluster.join();
  for (const topic of ['orders', 'clicks']) await cluster.createTopic(topic);
  const coordinator = await coordinatorOf(cluster);
  const member = await join(new WireClient(cluster, coordinator, { clientId: 'member' }), 'orders');
  const expectFetches = async (what: string, clientId: string, topic: string, errorCode: number): Promise<void> => {
    for (const node of nodes.filter(({ state }) => state === 'running')) {
      expectCode(what, await new WireClient(cluster, node, { clientId }).fetch(topic), errorCode);
    }
  };

  const follower = nodes.find((node) => node !== coordinator && cluster.replicaOf(node) !== undefined)!;
  follower.crash(random, false);
  await time.runFor(NOTICED_MS);
  await expectFetches('A consumer whose coordinator is alive', 'member', 'orders', ErrorCode.NONE);
  follower.start();
  await time.runFor(NOTICED_MS);

  if (seed % 2 === 0) coordinator.crash(random, false);
  else await cluster.step(coordinator.stop());
  await time.runFor(NOTICED_MS);
  await expectFetches('A consumer without a coordinator', 'member', 'orders', ErrorCode.NOT_LEADER_OR_FOLLOWER);
  await expectFetches('Another client', 'bystander', 'orders', ErrorCode.NONE);
  await expectFetches('A consumer of another topic', 'member', 'clicks', ErrorCode.NONE);
  const successor = new WireClient(cluster, cluster.leaderOf()!);
  expectCode('A heartbeat', await successor.request(heartbeatApi, 3, member), ErrorCode.NONE);
  await time.runFor(AT_ONCE_MS);
  await expectFetches('A consumer that has found its coordinator', 'member', 'orders', ErrorCode.NONE);
}

/** A stranded member fetches from all brokers at once. Only one of its fetchers is made to rejoin. */
export async function promptedOnce(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const coordinator = await coordinatorOf(cluster);
  await cluster.createTopic('orders');
  const member = await join(new WireClient(cluster, coordinator), 'orders');
  coordinator.crash(cluster.random, false);
  await cluster.time.runFor(NOTICED_MS);
  const successor = await cluster.step(new WireClient(cluster, cluster.leaderOf()!).connect());
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
  let rejoins = 0;
  const fetchFrom = async (node: SimulatedNode): Promise<void> => {
    const connection = await new WireClient(cluster, node).connect();
    const { responses } = await connection.request(fetchApi, 11, { maxWaitMs: 100, minBytes: 1, topics });
    if (responses[0]?.partitions[0]?.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return;
    rejoins++;
    await successor.request(heartbeatApi, 3, member);
  };
  await cluster.step(Promise.all(cluster.nodes.filter((node) => node !== coordinator).map(fetchFrom)));
  if (rejoins !== 1) throw new Violation(`A consumer is made to rejoin ${rejoins} times for one lost coordinator`);
}

/** A member commits at its former coordinator, which works until it has reached the new one. */
export async function movedCoordinator(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.leader.rebalance.enable': 'false' });
  await cluster.form();
  const former = await coordinatorOf(cluster);
  await cluster.createTopic('orders');
  const member = await join(new WireClient(cluster, former), 'orders');
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, cluster.nodes.find((node) => node !== former)!);
  await cluster.time.runFor(NOTICED_MS);
  const commit = async (committedOffset: number, apiVersions: number) => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }];
    const request = { ...member, generationIdOrMemberEpoch: member.generationId, topics };
    const response = await new WireClient(cluster, former, { apiVersions }).request(offsetCommitApi, 5, request);
    return response.topics[0]!.partitions[0]!;
  };
  expectCode("kafkajs's commit", await commit(1, 2), ErrorCode.NONE);
  expectCode("Java's commit", await commit(2, 3), ErrorCode.NOT_COORDINATOR);
  const successor = new WireClient(cluster, cluster.leaderOf()!);
  await successor.request(heartbeatApi, 3, member);
  expectCode('A delayed commit', await commit(3, 2), ErrorCode.NOT_COORDINATOR);
  const { topics } = await successor.request(offsetFetchApi, 4, { groupId, topics: null });
  if (topics[0]?.partitions[0]?.committedOffset !== 1) throw new Violation('A forwarded commit is not stored');
}

/** A broker stops gracefully. Its consumer is sent away during a Fetch, and gets no new fetcher for it. */
export async function releasedConsumer(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic('orders');
  const leader = cluster.leaderOf('orders')!;
  const other = new WireClient(cluster, cluster.nodes.find((node) => node !== leader)!);
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
  cluster.time.after(AT_ONCE_MS, () => {
    // The stop then lasts until the checks are done.
    leader.stalledUntilMs = cluster.time.now + NOTICED_MS;
    void leader.stop();
  });
  const request = { maxWaitMs: 5_000, minBytes: 1, topics };
  const response = await new WireClient(cluster, leader).requestOrClose(fetchApi, 11, request);
  if (response !== undefined) throw new Violation('A stopping broker keeps its consumer');
  await cluster.time.runFor(AT_ONCE_MS);
  const { brokers } = await other.request(metadataApi, 6, { topics: [{ name: 'orders' }] });
  if (brokers.length === cluster.nodes.length) throw new Violation('A stopping broker is listed to kafkajs');
}

/** The only replica of a topic and of the groups' state is down. */
export async function offlinePartition(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'offsets.topic.replication.factor': '1' });
  const { nodes, random, time } = cluster;
  await cluster.form();
  const lost = await coordinatorOf(cluster);
  await cluster.createTopic('orders');
  await cluster.createTopic('clicks', [], [lost.brokerId]);
  lost.crash(random, false);
  await time.runFor(2 * NOTICED_MS);

  const gateway = random.pick(nodes.filter((node) => node !== lost));
  const kafkajs = new WireClient(cluster, gateway);
  const beganMs = time.now;
  const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: null }], { leaderEpoch: 0, producerEpoch: 0 });
  const topicData = ['orders', 'clicks'].map((name) => ({ name, partitionData: [{ index: 0, records }] }));
  const { responses } = await kafkajs.request(produceApi, 7, { acks: -1, timeoutMs: STEP_MS, topicData });
  expectCode('ListOffsets', await kafkajs.listEnd('clicks'), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  if (time.now - beganMs > AT_ONCE_MS) throw new Violation('A gateway holds requests for an offline partition');
  expectCode('Produce', responses[1]!.partitionResponses[0]!, ErrorCode.LEADER_NOT_AVAILABLE);
  if ((await kafkajs.listEnd('orders')).offset > 0) throw new Violation('Each retry of a failing send stores records');

  expectCode("kafkajs's FindCoordinator", await findCoordinator(kafkajs), ErrorCode.NONE);
  const java = new WireClient(cluster, gateway, { apiVersions: 3 });
  expectCode("Java's FindCoordinator", await findCoordinator(java), ErrorCode.COORDINATOR_NOT_AVAILABLE);
  const exporter = new WireClient(cluster, gateway, { clientId: 'kafka_exporter' });
  const { topics } = await exporter.request(metadataApi, 6, { topics: [{ name: 'clicks' }] });
  expectCode("kafka_exporter's Metadata", topics[0]!.partitions[0]!, ErrorCode.LEADER_NOT_AVAILABLE);
}

/** A producer can leave a silent gateway only through the connection to its seed, which is idle for hours. */
export async function idleSeed(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'connections.max.idle.ms': '2000' });
  await cluster.form();
  const open = async (apiVersions: number) => {
    const connection = await new WireClient(cluster, cluster.nodes[0]!, { apiVersions }).connect();
    await connection.request(metadataApi, 6, { topics: [] });
    return connection;
  };
  const [kafkajs, java] = [await cluster.step(open(2)), await cluster.step(open(3))];
  await cluster.until(() => !java.isOpen, STEP_MS, 'An idle connection stays open');
  await cluster.time.runFor(2_000);
  if (!kafkajs.isOpen) throw new Violation("kafkajs's connection to its seed is closed");
}

function findCoordinator(client: WireClient) {
  return client.request(findCoordinatorApi, 2, { key: groupId, keyType: 0 });
}

async function coordinatorOf(cluster: StoryCluster): Promise<SimulatedNode> {
  await findCoordinator(new WireClient(cluster, cluster.nodes[0]!));
  await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
  return cluster.leaderOf()!;
}

async function join(client: WireClient, topic: string) {
  const { memberId, generationId } = await client.request(joinGroupApi, 3, {
    groupId,
    memberId: '',
    sessionTimeoutMs: STEP_MS,
    rebalanceTimeoutMs: STEP_MS,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: encodeSubscription([topic]) }],
  });
  const member = { groupId, memberId, generationId };
  expectCode('SyncGroup', await client.request(syncGroupApi, 3, { ...member, assignments: [] }), ErrorCode.NONE);
  return member;
}
