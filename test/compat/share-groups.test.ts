/** The rules of KIP-932 on the wire. The simulation has the faults. */

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { shareReport } from '../../src/client/admin/share-offsets.ts';
import { alterConfigs } from '../../src/client/configs.ts';
import { Producer } from '../../src/client/producer.ts';
import { createTopic, deleteRecords } from '../../src/client/topics.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { alterClientQuotasApi } from '../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { consumerGroupHeartbeatApi } from '../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { createAclsApi } from '../../src/kafka-protocol/messages/create-acls.ts';
import { joinGroupApi } from '../../src/kafka-protocol/messages/join-group.ts';
import { offsetCommitApi } from '../../src/kafka-protocol/messages/offset-commit.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../src/kafka-protocol/records.ts';
import { runAtHeader } from '../../src/kafka-protocol/run-at-header.ts';
import { GroupCoordinator } from '../../src/modules/groups/group-coordinator.ts';
import type { ShareGroups } from '../../src/modules/groups/share/share-groups.ts';
import type { QueuesModule } from '../../src/modules/queues/module.ts';
import { ShareAdmin, ShareMember } from '../support/clients/share-member.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const AT_ONCE = { maxWaitMs: 0 };
let cluster: InspectedCluster;
let queues = 0;

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
    'errors.deadletterqueue.auto.create.topics.enable': true,
    'group.share.max.size': 2,
    'group.share.max.share.sessions': 2,
  });
});
afterAll(() => cluster.close());

/** A topic with batches of these sizes, and a group of the same name with two members. */
async function queue(batchSizes: number[], configs: Record<string, unknown> = {}) {
  const name = `jobs-${queues++}`;
  const admin = new ShareAdmin([`127.0.0.1:${cluster.kafkaPort(1)}`], name);
  const { client } = admin;
  const member = (id: string, group = admin, topic = name) => {
    const each = new ShareMember(group, id, topic);
    onTestFinished(() => each.client.close());
    return each;
  };
  const write = async (length: number, timestamp = Date.now()) => {
    const record = {
      timestamp,
      key: Buffer.from('k'),
      value: Buffer.alloc(100, 'v'),
      headers: [{ key: 'trace', value: Buffer.from('t') }],
    };
    const records = encodeRecordBatch(Array.from({ length }, () => record));
    const body = { acks: -1, timeoutMs: 10_000, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
    await client.askLeader(name, 0, { api: produceApi, body, maxVersion: 9 });
  };
  onTestFinished(() => client.close());
  await createTopic(client, name, { partitions: 1 });
  await admin.configure({ 'share.auto.offset.reset': 'earliest', ...configs });
  for (const size of batchSizes) await write(size);
  const [a, b] = [member('a'), member('b')];
  await a.heartbeat(0);
  await b.heartbeat(0);
  return { name, admin, client, a, b, member, write, progress: async () => (await admin.offsets())[0]! };
}

test('a fetch keeps to its limits and to the limit on locks, which a long job does not use up', async () => {
  const { a, b, progress } = await queue([10, 10, 10, 500], { 'share.partition.max.record.locks': 100 });
  expect((await a.fetch(3)).acquired).toBe('0-2#1');
  expect((await b.fetch(8, { shareAcquireMode: 0 })).acquired).toBe('3-19#1');
  expect((await b.fetch(500, { maxBytes: 1 })).acquired).toBe('20-29#1');
  expect((await b.fetch(500)).acquired).toBe('30-99#1');
  const waiting = a.fetch(500);
  expect(await b.acknowledge(['accept', 3, 99])).toBe(ErrorCode.NONE);
  expect((await waiting).acquired).toBe('100-196#1');
  expect([...(await cluster.metric(1, 'share_group_records')).values()]).toEqual([333, 100, 0, 0]);
  for (const state of ['waiting', 'running'])
    expect([...(await cluster.metric(1, `share_group_oldest_${state}_seconds`)).values()][0]).toBeGreaterThan(0);
  expect([...(await cluster.metric(1, 'share_group_dying')).values()]).toEqual([0]);
  expect((await cluster.metric(1, 'share_sessions')).get('')).toBe(2);
  expect(await progress()).toMatchObject({
    startOffset: 0,
    lag: 433,
    counts: { running: 100, waiting: 333, accepted: 97 },
  });
});

test('a consumer that never waits gets what the limits of its group allow, and nothing during a pause', async () => {
  const { name, admin, a } = await queue([10], { 'share.max.record.locks': 3 });
  const metric = async (metric: string) =>
    [...(await cluster.metric(1, metric))].find(([labels]) => labels.includes(`"${name}"`))?.[1];
  const fetch = async () => (await a.fetch(9, { ...AT_ONCE, shareAcquireMode: 0 })).acquired;
  await expect.poll(fetch, { timeout: 30_000 }).toBe('0-2#1');
  expect([await fetch(), await metric('share_group_limited'), await metric('share_group_paused')]).toEqual(['', 1, 0]);
  await admin.configure({ 'share.delivery.paused': true });
  expect(await a.acknowledge(['accept', 0, 1])).toBe(ErrorCode.NONE);
  expect([await fetch(), await metric('share_group_limited'), await metric('share_group_paused')]).toEqual(['', 0, 1]);
  await admin.configure({ 'share.delivery.paused': false });
  await expect.poll(fetch, { timeout: 30_000 }).toBe('3-4#1');

  await admin.configure({ 'share.max.record.locks': 0 });
  expect(await fetch()).toBe('5-9#1');
  const { modules, coordinators } = cluster.broker(1)!.instance!.assembly!;
  const groups = coordinators.find((each) => each instanceof GroupCoordinator)!.shareGroupsOf(name) as ShareGroups;
  await until(() => groups.ledgers.size === 0);
  expect(modules.find((each): each is QueuesModule => 'shares' in each)!.shares.permits.of(name)).toBeUndefined();
});

test("a partition takes all of a request's acknowledgements or none", async () => {
  const { a, b, progress } = await queue([10], { 'share.renew.acknowledge.enable': false });
  await a.fetch(4);
  await b.fetch(4);
  expect(await a.acknowledge(['accept', 0, 1], ['accept', 4])).toBe(ErrorCode.INVALID_RECORD_STATE);
  expect(await a.acknowledge(['accept', 0, 1], ['renew', 2])).toBe(ErrorCode.INVALID_RECORD_STATE);
  expect(await a.acknowledge(['accept', 0, 1], ['reject', 1])).toBe(ErrorCode.INVALID_REQUEST);
  expect(await a.acknowledge(['accept', 0, 10])).toBe(ErrorCode.INVALID_REQUEST);
  expect(await progress()).toMatchObject({ counts: { running: 8 } });
  expect(await a.acknowledge(['accept', 0], ['release', 1], ['accept', 2])).toBe(ErrorCode.NONE);
  expect(await a.acknowledge(['accept', 2])).toBe(ErrorCode.INVALID_RECORD_STATE);
  expect(await a.acknowledge(['accept', 0])).toBe(ErrorCode.NONE);
  expect((await b.fetch(4)).acquired).toBe('1-1#2 8-9#1');
});

test('a session checks its epoch, and releases its locks when it or its connection is closed', async () => {
  const { a, b, member } = await queue([4]);
  await a.fetch(4);
  a.epoch = 5;
  expect((await a.fetch(1)).errorCode).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH);
  a.epoch = 0;
  await a.fetch(1, AT_ONCE);
  await b.fetch(1, AT_ONCE);
  expect((await member('c').fetch(1, { ...AT_ONCE, topics: [] })).errorCode).toBe(
    ErrorCode.SHARE_SESSION_LIMIT_REACHED,
  );
  a.epoch = -1;
  expect(await a.acknowledge(['accept', 0])).toBe(ErrorCode.NONE);
  expect((await b.fetch(4)).acquired).toBe('1-3#2');
  a.epoch = 1;
  expect((await a.fetch(1)).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
  a.epoch = 0;
  b.client.close();
  expect((await a.fetch(4)).acquired).toBe('1-3#3');
});

test("a last attempt is made alone, and dead letters have Kafka's headers", async () => {
  const configs = {
    'errors.deadletterqueue.topic.name': 'dlq.jobs',
    'errors.deadletterqueue.copy.record.enable': true,
  };
  const { name, a, member, admin, progress } = await queue([2], { ...configs, 'share.delivery.count.limit': 3 });
  for (const delivery of [1, 2]) {
    expect((await a.fetch(9)).acquired).toBe(`0-1#${delivery}`);
    await a.acknowledge(['release', 0, 1]);
  }
  expect((await a.fetch(9)).acquired).toBe('0-0#3');
  expect((await a.fetch(9)).acquired).toBe('1-1#3');
  await a.acknowledge(['release', 0], ['reject', 1]);
  await expect.poll(progress).toMatchObject({ startOffset: 2, lag: 0, counts: { retried: 4, dead: 2 } });
  expect(await (await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/metrics`)).text()).toContain(
    `flotilla_share_group_outcomes_total{group="${name}",topic="${name}",partition="0",outcome="dead"} 2`,
  );

  const reader = member('b', admin, 'dlq.jobs');
  await reader.heartbeat(0);
  const letters = [...iterateBatches((await reader.fetch(9)).records!)].flatMap((batch) => readRecords(batch));
  const text = (bytes: Uint8Array | null) => Buffer.from(bytes!).toString();
  expect(
    letters.map(({ key, value, headers }) => [
      text(key),
      text(value),
      ...headers.map((each) => `${each.key}=${text(each.value)}`),
    ]),
  ).toEqual(
    ['Offset delivery count exceeded the threshold.', 'Offset rejected by client.'].map((message, offset) => [
      ...['k', 'v'.repeat(100), 'trace=t'],
      ...[
        `topic=${name}`,
        'partition=0',
        `offset=${offset}`,
        `group=${name}`,
        'delivery.count=3',
        `message=${message}`,
      ].map((each) => `__dlq.errors.${each}`),
    ]),
  );
});

test('after a crash, a member gets one last attempt at a time, and other records beside it', async () => {
  const { a, b } = await queue([5], { 'share.delivery.count.limit': 2 });
  await a.fetch(3);
  a.epoch = -1;
  await a.acknowledge();
  expect((await b.fetch(9)).acquired).toBe('0-0#2');
  expect((await b.fetch(9)).acquired).toBe('3-4#1');
  await b.acknowledge(['accept', 0]);
  expect((await b.fetch(9)).acquired).toBe('1-1#2');
});

test('a group starts by duration, and counts the records that are deleted before it gets them', async () => {
  const { name, client, a, write, progress } = await queue([], { 'share.auto.offset.reset': 'by_duration:PT1H' });
  await write(5, Date.now() - 7_200_000);
  await write(5, Date.now() - 1_800_000);
  expect((await a.fetch(1)).acquired).toBe('5-5#1');
  await a.acknowledge(['release', 5]);
  await deleteRecords(client, [{ topic: name, partition: 0, offset: 8 }]);
  expect((await a.fetch(9)).acquired).toBe('8-9#1');
  expect(await progress()).toMatchObject({ startOffset: 8, counts: { deleted: 3 } });
});

test('members are limited, learn their assignment once, and are removed when they fall silent', async () => {
  const { admin, a, member } = await queue([]);
  const c = member('c');
  expect((await c.heartbeat(0)).errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
  expect(await a.heartbeat(1)).toMatchObject({
    memberEpoch: 2,
    assignment: { topicPartitions: [{ partitions: [0] }] },
  });
  expect((await a.heartbeat(3)).errorCode).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
  await admin.configure({ 'share.session.timeout.ms': 30 });
  expect(await a.heartbeat(2)).toMatchObject({ assignment: null, heartbeatIntervalMs: 10 });
  await expect.poll(() => c.heartbeat(0)).toMatchObject({ errorCode: ErrorCode.NONE });
  expect((await a.heartbeat(2)).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
});

test('share groups and consumer groups cannot have the same id', async () => {
  const { name: groupId, client, member } = await queue([]);
  const joining = { groupId, memberId: '', sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 };
  const classic = { ...joining, protocolType: 'consumer', protocols: [{ name: 'range', metadata: Buffer.of(0) }] };
  expect((await client.ask({ api: joinGroupApi, body: classic })).errorCode).toBe(
    ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
  );
  const body = { ...joining, memberId: 'm', memberEpoch: 0, topicPartitions: [], subscribedTopicNames: [groupId] };
  expect((await client.ask({ api: consumerGroupHeartbeatApi, body })).errorCode).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
  const topics = [{ name: groupId, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] }];
  const commit = (id: string) =>
    client.ask({ api: offsetCommitApi, body: { groupId: id, memberId: '', topics }, maxVersion: 9 });
  expect((await commit(groupId)).topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.GROUP_ID_NOT_FOUND);

  await commit('readers');
  const stranger = member('s', new ShareAdmin([`127.0.0.1:${cluster.kafkaPort(1)}`], 'readers'));
  expect(await stranger.heartbeat(0)).toMatchObject({ errorCode: ErrorCode.GROUP_ID_NOT_FOUND });
});

test('failures are described only on request, and only to a client that may read the topic', async () => {
  const { name, client, a, progress } = await queue([7]);
  await a.fetch(6);
  await a.acknowledge(['reject', 0, 4]);
  expect(await progress()).toMatchObject({ failures: [], isDying: true });
  expect((await shareReport(client, name)).failures).toMatchObject([{ reason: '', attempts: 5, dead: 5, offset: 4 }]);
  const acl = { resourceType: 2, resourceName: name, principal: 'User:*', host: '*', operation: 8, permissionType: 3 };
  await client.ask({ api: createAclsApi, body: { creations: [acl] } });
  expect(await shareReport(client, name)).toMatchObject({ positions: [{ isDying: true }], failures: [] });
});

test('a waiting fetch gets no records once its permission is revoked', async () => {
  const { name, client, a, b, write } = await queue([1]);
  await a.fetch(1);
  const waiting = b.fetch(1);
  const acl = { resourceType: 2, resourceName: name, principal: 'User:*', host: '*', operation: 4, permissionType: 3 };
  await client.ask({ api: createAclsApi, body: { creations: [acl] } });
  await write(1);
  expect(await waiting).toMatchObject({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, acquired: '' });
  expect(await a.acknowledge(['accept', 0])).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
});

test('a block of delayed jobs that differs from the log is logged, counted and corrected', async () => {
  const { name, client, a } = await queue([]);
  await alterConfigs(client, { kind: 'topic', name }, [{ name: 'delayed.delivery.enable', value: 'true' }]);
  const job = { timestamp: Date.now(), headers: [runAtHeader(Date.now() + 50_000)] };
  await (await Producer.open(client, name)).send([job, job]);
  const { shares } = cluster
    .broker(1)!
    .instance!.assembly!.modules.find((each): each is QueuesModule => 'shares' in each)!;
  await until(async () => (await a.fetch(1, AT_ONCE)) && shares.ofGroup(name)[0]?.host.state.deferredCount === 2);
  expect(await cluster.total('share_group_schedule_mismatches_total')).toBe(0);

  const { state, restart } = shares.ofGroup(name)[0]!.host;
  const { value: block } = state.blocks.first!;
  state.blocks.set(block, { ...block, count: 1 });
  restart();
  await until(() => state.deferredCount === 2);
  expect(await cluster.total('share_group_schedule_mismatches_total')).toBe(1);
  expect(cluster.lines.join('\n')).toMatch(/delayed-jobs-mismatch.*"expected":1,"found":2/);
});

test('a member over its quota is throttled, and still gets the records that it locked', async () => {
  const { client, a, b } = await queue([500, 500]);
  const entries = [
    {
      entity: [{ entityType: 'client-id', entityName: 'share' }],
      ops: [{ key: 'consumer_byte_rate', value: 1000, remove: false }],
    },
  ];
  await client.ask({ api: alterClientQuotasApi, body: { entries, validateOnly: false } });
  expect((await a.fetch(1000)).acquired).toBe('0-499#1');
  const { acquired, throttleTimeMs } = await b.fetch(1000);
  expect(acquired).toBe('500-999#1');
  expect(throttleTimeMs).toBeGreaterThan(0);
});
