import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../../test/fakes/fake-broker.ts';
import { kafkaHandlers } from '../../../../test/fakes/kafka-handlers.ts';
import type { HandlerTable } from '../../../broker/network/dispatch.ts';
import { consumerProtocolSubscription, encodeVersioned } from '../../../kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../kafka-protocol/internal-topics.ts';

let broker: FakeBroker;
let handlers: HandlerTable;
beforeEach(() => {
  broker = new FakeBroker();
  broker.addTopic(CONSUMER_OFFSETS_TOPIC, [1]);
  broker.addTopic('t', [1, 1]);
  broker.addTopic('u', [1]);
  handlers = kafkaHandlers(broker);
});

// biome-ignore lint/suspicious/noExplicitAny: answers of all APIs go through one function here
function ask(apiKey: number, apiVersion: number, request: object): Promise<any> {
  const handler = handlers.find(apiKey, apiVersion)!;
  return broker.time.settle(Promise.resolve(handler.handle(request, broker.context(apiVersion))));
}

async function commit(groupId: string, committedMetadata: string | null = null, topic = 't'): Promise<ErrorCode> {
  const partitions = [{ partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata }];
  const alone = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 };
  const answer = await ask(8, 7, { ...alone, groupId, topics: [{ name: topic, partitions }] });
  return answer.topics[0].partitions[0].errorCode;
}

/** Joins with arbitrary member metadata. */
async function join(groupId: string, metadata: Uint8Array): Promise<void> {
  const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
  const identity = { groupId, memberId: '', groupInstanceId: null };
  const joined = await ask(11, 2, {
    ...identity,
    ...timeouts,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata }],
  });
  expect(joined.errorCode).toBe(ErrorCode.NONE);
}

describe('OffsetCommit', () => {
  test('counts the characters of the metadata, not their bytes', async () => {
    expect(await commit('g', 'é€'.repeat(2_048))).toBe(ErrorCode.NONE);
    expect(await commit('g', 'e'.repeat(4_097))).toBe(ErrorCode.OFFSET_METADATA_TOO_LARGE);
  });
});

describe('FindCoordinator', () => {
  test('finds a coordinator for the empty group id, which may store offsets', async () => {
    expect(await ask(10, 2, { key: '', keyType: 0 })).toMatchObject({ errorCode: ErrorCode.NONE, nodeId: 1 });
    expect(await commit('')).toBe(ErrorCode.NONE);
  });
});

describe('DescribeGroups', () => {
  const describeGroup = async (apiVersion: number, includeAuthorizedOperations = false) =>
    (await ask(15, apiVersion, { groups: ['g'], includeAuthorizedOperations })).groups[0];

  test('reports an unknown group as not found from version 6, and as Dead before', async () => {
    expect(await describeGroup(6)).toMatchObject({
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      errorMessage: 'Group g does not exist',
      groupState: 'Dead',
    });
    expect(await describeGroup(5)).toMatchObject({ errorCode: ErrorCode.NONE, groupState: 'Dead' });
    await commit('g');
    expect(await describeGroup(6)).toMatchObject({ errorCode: ErrorCode.NONE, groupState: 'Empty' });
  });

  test('does not find a group that has only a pending member id', async () => {
    const request = { groupId: 'g', memberId: '', groupInstanceId: null, sessionTimeoutMs: 10, rebalanceTimeoutMs: 10 };
    const protocols = [{ name: 'range', metadata: new Uint8Array(0) }];
    const { errorCode } = await ask(11, 4, { ...request, protocolType: 'consumer', protocols });
    expect(errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
    await broker.time.runFor(20);
    expect(await describeGroup(6)).toMatchObject({ errorCode: ErrorCode.GROUP_ID_NOT_FOUND });
  });

  test('returns the authorized operations on request', async () => {
    await commit('g');
    expect(await describeGroup(5, true)).toMatchObject({ authorizedOperations: 3400 });
    expect(await describeGroup(5)).not.toHaveProperty('authorizedOperations');
  });
});

describe('OffsetDelete', () => {
  const remove = async (...topics: string[]): Promise<ErrorCode[]> => {
    const partitions = [{ partitionIndex: 0 }];
    const answer = await ask(47, 0, { groupId: 'g', topics: topics.map((name) => ({ name, partitions })) });
    expect(answer.errorCode).toBe(ErrorCode.NONE);
    return answer.topics.map((topic: { partitions: { errorCode: ErrorCode }[] }) => topic.partitions[0]!.errorCode);
  };
  const committed = async (topic: string): Promise<number> => {
    const answer = await ask(9, 5, { groupId: 'g', topics: [{ name: topic, partitionIndexes: [0] }] });
    return answer.topics[0].partitions[0].committedOffset;
  };

  test('rejects unknown topics after refreshing the metadata', async () => {
    await commit('g');
    broker.onRefresh = () => broker.addTopic('new', [1]);
    expect(await remove('t', 'missing', 'new')).toEqual([0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0]);
    expect(broker.refreshes).toBe(1);
    expect(await committed('t')).toBe(-1);
  });

  test('parses a subscription that ends after its topics, whatever its version', async () => {
    await commit('g', null, 'u');
    await commit('g');
    const whole = encodeVersioned(consumerProtocolSubscription, { topics: ['t'] }, 0);
    const short = Buffer.from(whole.subarray(0, -4));
    short.writeInt16BE(1, 0);
    await join('g', short);
    expect(await remove('t', 'u')).toEqual([ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ErrorCode.NONE]);
    expect([await committed('t'), await committed('u')]).toEqual([5, -1]);
  });
});

const JOIN = {
  groupId: 'g',
  memberId: 'm',
  memberEpoch: 0,
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['t'],
  subscribedTopicRegex: null,
  serverAssignor: null,
  topicPartitions: [],
};

describe('ConsumerGroupHeartbeat', () => {
  test.each([
    [{ groupId: '' }, ErrorCode.INVALID_REQUEST, 'GroupId'],
    [{ memberId: '' }, ErrorCode.INVALID_REQUEST, 'MemberId'],
    [{ instanceId: '' }, ErrorCode.INVALID_REQUEST, 'InstanceId'],
    [{ memberEpoch: -3 }, ErrorCode.INVALID_REQUEST, 'MemberEpoch'],
    [{ rebalanceTimeoutMs: -1 }, ErrorCode.INVALID_REQUEST, 'RebalanceTimeoutMs'],
    [{ topicPartitions: null }, ErrorCode.INVALID_REQUEST, 'TopicPartitions'],
    [{ subscribedTopicNames: null }, ErrorCode.INVALID_REQUEST, 'SubscribedTopicNames'],
    [{ serverAssignor: 'sticky' }, ErrorCode.UNSUPPORTED_ASSIGNOR, 'uniform or range'],
    [{ subscribedTopicRegex: '(' }, ErrorCode.INVALID_REGULAR_EXPRESSION, 'missing closing )'],
  ])('rejects %j', async (fields, errorCode, named) => {
    const errorMessage = expect.stringContaining(named);
    expect(await ask(68, 1, { ...JOIN, ...fields })).toMatchObject({ errorCode, errorMessage });
  });

  test('gives a member of version 0 an id', async () => {
    const { memberId } = await ask(68, 0, { ...JOIN, memberId: '' });
    const { groups } = await ask(69, 1, { groupIds: ['g', 'other'] });
    expect(groups).toMatchObject([
      { groupState: 'Stable', members: [{ memberId, memberType: 1 }] },
      { errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
    ]);
  });
});

test('OffsetCommit and OffsetFetch 10 name topics by id', async () => {
  const ids = [broker.services.cluster.image.topics.get('t')!.topicId, 'AAAAAAAAAAAAAAAAAAAABg'];
  const partitions = [{ partitionIndex: 1, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: null }];
  const alone = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 };
  const topics = ids.map((topicId) => ({ name: '', topicId, partitions, partitionIndexes: [1] }));
  const expected = [
    { topicId: ids[0], partitions: [{ errorCode: ErrorCode.NONE }] },
    { topicId: ids[1], partitions: [{ errorCode: ErrorCode.UNKNOWN_TOPIC_ID }] },
  ];
  expect((await ask(8, 10, { ...alone, groupId: 'g', topics })).topics).toMatchObject(expected);
  const { groups } = await ask(9, 10, {
    groups: [
      { groupId: 'g', topics },
      { groupId: 'g', topics: null },
    ],
  });
  expect(groups[0].topics).toMatchObject(expected);
  expect(groups[1].topics).toMatchObject([
    { topicId: ids[0], partitions: [{ partitionIndex: 1, committedOffset: 5 }] },
  ]);
});
