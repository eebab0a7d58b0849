/** What a member of a KIP-848 group is assigned, and who may describe it, while ACLs change. */
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { consumerGroupDescribeApi } from '../../src/kafka-protocol/messages/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from '../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { createAclsApi } from '../../src/kafka-protocol/messages/create-acls.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { openConnection } from '../support/clients/raw-client.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';

const [TOPIC, GROUP] = [2, 3];
const [ALL, DENY] = [2, 2];

test('a member gets only the topics that it may describe', async () => {
  const cluster = await InspectedCluster.start(1, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  });
  onTestFinished(() => cluster.close());
  await runFlotilla(cluster, 'topics', 'create', 'logs-open', '--partitions', '1');
  await runFlotilla(cluster, 'topics', 'create', 'logs-secret', '--partitions', '2');
  const connection = await openConnection({ host: '127.0.0.1', port: cluster.kafkaPort(1) });
  onTestFinished(() => connection.close());
  await connection.request(findCoordinatorApi, 2, { key: 'g' });
  const deny = (resourceType: number, resourceName: string) => {
    const acl = { resourceType, resourceName, principal: 'User:*', host: '*', operation: ALL, permissionType: DENY };
    return connection.request(createAclsApi, 2, { creations: [acl] });
  };
  const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000 };
  const heartbeat = (body: object) =>
    connection.request(consumerGroupHeartbeatApi, 1, { ...member, topicPartitions: [], ...body });
  /** Returns the partition count of each assigned topic. */
  const assigned = async () => {
    const { memberEpoch, assignment } = await heartbeat({ subscribedTopicRegex: 'logs-.*' });
    member.memberEpoch = memberEpoch;
    return assignment?.topicPartitions.map(({ partitions }) => partitions.length).sort();
  };
  const described = async () => (await connection.request(consumerGroupDescribeApi, 1, { groupIds: ['g'] })).groups[0]!;

  await expect.poll(assigned).toEqual([1, 2]);
  expect(await described()).toMatchObject({ errorCode: ErrorCode.NONE, members: [{ memberId: 'm' }] });

  await deny(TOPIC, 'logs-secret');
  expect(await described()).toMatchObject({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, members: [] });
  await expect.poll(assigned).toEqual([1]);
  await expect.poll(described).toMatchObject({ errorCode: ErrorCode.NONE });
  const byName = await heartbeat({ subscribedTopicNames: ['logs-secret'] });
  expect(byName.errorCode).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);

  await deny(GROUP, 'g');
  expect((await heartbeat({})).errorCode).toBe(ErrorCode.GROUP_AUTHORIZATION_FAILED);
  expect((await described()).errorCode).toBe(ErrorCode.GROUP_AUTHORIZATION_FAILED);
});
