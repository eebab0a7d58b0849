/** A program commits under a new group id each time. Only its new groups are rejected, also by the next coordinator. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { consumerGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { deleteGroupsApi } from '../../../src/kafka-protocol/messages/delete-groups.ts';
import { joinGroupApi } from '../../../src/kafka-protocol/messages/join-group.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../src/kafka-protocol/messages/offset-fetch.ts';
import { shareGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import { findingsOf } from '../cluster/recovery-operator.ts';
import { Violation } from '../raft-oracle.ts';
import { expectCode, WireClient } from './kafkajs/wire-client.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 20_000;
/** Ten groups with one offset each exceed it. */
const BUDGET_BYTES = 14_000;

export async function abandonedGroups(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, {
    'max.group.state.bytes': `${BUDGET_BYTES}`,
    'offsets.retention.check.interval.ms': '500',
    'auto.leader.rebalance.enable': 'false',
  });
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.retry(() => cluster.client.coordinatorOf('billing'), STEP_MS, 'There is no coordinator');
  await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
  const leaked = Array.from({ length: 10 }, (_, at) => `cache-${at}`);
  for (const groupId of leaked) await commit(cluster, groupId, ErrorCode.NONE);

  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, cluster.nodes.find((node) => node !== cluster.leaderOf())!);
  await commit(cluster, 'cache-10', ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
  await expectJoinsRejected(clientOf(cluster), 'cache-10');
  await commit(cluster, 'billing', ErrorCode.NONE);
  await commit(cluster, 'cache-9', ErrorCode.NONE);
  const oldest = await clientOf(cluster).request(offsetFetchApi, 5, { groupId: 'cache-0', topics: null });
  if (oldest.topics[0]?.partitions[0]?.committedOffset !== 1) throw new Violation('An offset was dropped early');

  const findings = await cluster.step(findingsOf(cluster.client, cluster.leaderOf()!.port));
  if (!findings.some(({ code, problem }) => code === 'group-limit' && problem.includes('group cache-* (client web'))) {
    throw new Violation(`Doctor finds: ${findings.map(({ problem }) => problem)}`);
  }
  await clientOf(cluster).request(deleteGroupsApi, 1, { groupsNames: leaked });
  await commit(cluster, 'cache-10', ErrorCode.NONE);
}

function clientOf(cluster: StoryCluster): WireClient {
  return new WireClient(cluster, cluster.leaderOf()!, { clientId: 'web', apiVersions: 3 });
}

async function commit(cluster: StoryCluster, groupId: string, expected: ErrorCode): Promise<void> {
  await cluster.time.runFor(500);
  const { topics } = await clientOf(cluster).request(offsetCommitApi, 6, {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] }],
  });
  expectCode(`A commit of ${groupId}`, topics[0]!.partitions[0]!, expected);
}

async function expectJoinsRejected(client: WireClient, groupId: string): Promise<void> {
  const member = { groupId, memberId: 'member', memberEpoch: 0, subscribedTopicNames: [TOPIC] };
  const protocols = [{ name: 'range', metadata: new Uint8Array() }];
  const classic = { groupId, memberId: '', sessionTimeoutMs: STEP_MS, protocolType: 'consumer', protocols };
  const responses = [
    await client.request(joinGroupApi, 3, classic),
    await client.request(consumerGroupHeartbeatApi, 1, { ...member, rebalanceTimeoutMs: STEP_MS, topicPartitions: [] }),
    await client.request(shareGroupHeartbeatApi, 1, member),
  ];
  for (const response of responses) expectCode('A join of a new group', response, ErrorCode.GROUP_MAX_SIZE_REACHED);
}
