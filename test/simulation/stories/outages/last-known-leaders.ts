/**
 * Two of three brokers are killed. The survivor keeps its clients, names leaders until there are new ones, and claims
 * neither that a topic does not exist nor that a list is complete. With a majority, an offline partition has no leader.
 */
import { listGroups } from '../../../../src/client/admin/groups.ts';
import { listTransactions } from '../../../../src/client/admin/transactions.ts';
import type { Connection } from '../../../../src/client/connection.ts';
import type { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { describeConfigsApi } from '../../../../src/kafka-protocol/messages/describe-configs.ts';
import { describeTopicPartitionsApi } from '../../../../src/kafka-protocol/messages/describe-topic-partitions.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { TOOL_CLIENT_ID } from '../../../../src/kafka-protocol/tool-client-id.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { expectCode, WireClient } from '../kafkajs/wire-client.ts';
import { toolAt } from '../problems-at.ts';
import { StoryCluster } from '../story-cluster.ts';
import { createListed, GROUP, LISTS } from './listed-keys.ts';

const OUTAGE_MS = 20_000;
const NOTICE_MS = 2_000;

export async function lastKnownLeaders(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'transaction.state.log.num.partitions': '1' });
  const { nodes, random, time } = cluster;
  await cluster.form();
  const [survivor, returning, lost] = random.shuffle(nodes) as [SimulatedNode, SimulatedNode, SimulatedNode];
  await cluster.createTopic('orders');
  await cluster.createTopic('single', [], [lost.brokerId]);
  await createListed(cluster, 'orders');
  await cluster.moveLeader('orders', seed % 2 === 0 ? survivor : lost);
  const connect = (clientId: string): Promise<Connection> =>
    cluster.step(new WireClient(cluster, survivor, { apiVersions: 3, clientId }).connect());
  const [connection, tool] = [await connect('application'), await connect(TOOL_CLIENT_ID)];
  const leaderOf = async (name: string, asked = connection): Promise<number> => {
    const response = await cluster.step(asked.request(metadataApi, 8, { topics: [{ name }] }).catch(() => undefined));
    if (response === undefined) throw new Violation('The only running broker closes the connection of a client');
    return response.topics[0]!.partitions[0]!.leaderId;
  };
  const expectLeader = async (when: string): Promise<void> => {
    if ((await leaderOf('orders')) === -1) throw new Violation(`Metadata names no leader ${when}`);
  };

  for (const node of [returning, lost]) node.crash(random, false);
  await time.runFor(NOTICE_MS);
  for (const endMs = time.now + OUTAGE_MS; time.now < endMs; await time.runFor(500)) {
    await expectLeader('in the minority');
    const found = await cluster.step(connection.request(findCoordinatorApi, 2, { key: GROUP, keyType: 0 }));
    expectCode('FindCoordinator in the minority', found, ErrorCode.NONE);
  }
  if ((await leaderOf('orders', tool)) !== -1) throw new Violation('An operator is shown a presumed leader');
  await cluster.step(expectDoubts(connection));
  await cluster.step(expectPartialLists(toolAt(cluster, survivor)));

  returning.start();
  while (cluster.leaderOf('orders') === undefined) await expectLeader("between the majority's return and the election");
  if ((await leaderOf('single')) !== -1) throw new Violation('A broker with a majority names an offline leader');
}

async function expectDoubts(connection: Connection): Promise<void> {
  const topics = [{ name: 'later' }];
  const metadata = await connection.request(metadataApi, 8, { topics, allowAutoTopicCreation: false });
  expectCode('Metadata of an unknown topic', metadata.topics[0]!, ErrorCode.LEADER_NOT_AVAILABLE);
  const described = await connection.request(describeTopicPartitionsApi, 0, { topics });
  expectCode('DescribeTopicPartitions of an unknown topic', described.topics[0]!, ErrorCode.LEADER_NOT_AVAILABLE);
  const resources = [{ resourceType: 2, resourceName: 'later', configurationKeys: null }];
  const configs = await connection.request(describeConfigsApi, 2, { resources });
  expectCode('DescribeConfigs of an unknown topic', configs.results[0]!, ErrorCode.REQUEST_TIMED_OUT);
  for (const [name, list] of Object.entries(LISTS)) {
    expectCode(name, await list(connection), ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }
}

async function expectPartialLists(tool: KafkaClient): Promise<void> {
  let warnings = 0;
  await listGroups(tool, () => warnings++);
  await listTransactions(tool, true, () => warnings++);
  if (warnings !== 2) throw new Violation('The command line does not learn that a list is partial');
  if (await listGroups(tool).catch(() => undefined)) throw new Violation('A recovery would rewind only some groups');
}
