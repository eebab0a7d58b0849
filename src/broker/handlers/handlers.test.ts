import { beforeEach, describe, expect, test, vi } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { basicHandlers } from '../../../test/fakes/kafka-handlers.ts';
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import type { RequestContext } from '../network/dispatch.ts';

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});

/** Dispatches a decoded request. Responses are untyped here; the compiler checks them in the handlers. */
// biome-ignore lint/suspicious/noExplicitAny: answers of all APIs go through one function here
async function ask(apiKey: number, apiVersion: number, request: object, context?: RequestContext): Promise<any> {
  const handler = basicHandlers(broker).find(apiKey, apiVersion);
  expect(handler, `API ${apiKey} version ${apiVersion}`).toBeDefined();
  const unnamed = apiKey === 18 ? { clusterId: null, nodeId: -1 } : {};
  return handler!.handle({ ...unnamed, ...request }, context ?? broker.context(apiVersion));
}

describe('ApiVersions', () => {
  test('lists every API with a handler, and Produce from version 0', async () => {
    const { apiKeys } = await ask(18, 0, {});
    expect(apiKeys.map(({ apiKey }: { apiKey: number }) => apiKey)).toEqual([
      0, 1, 2, 3, 17, 18, 19, 20, 21, 22, 23, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 48,
      49, 50, 51, 55, 57, 60, 64, 74, 75,
    ]);
    expect(apiKeys[0]).toEqual({ apiKey: 0, minVersion: 0, maxVersion: 13 });
    expect(basicHandlers(broker).find(0, 2)).toBeUndefined();
  });

  test.each([
    [null, -1, ErrorCode.NONE],
    ['cluster-1', 1, ErrorCode.NONE],
    ['cluster-1', 2, ErrorCode.REBOOTSTRAP_REQUIRED],
    ['cluster-2', 1, ErrorCode.REBOOTSTRAP_REQUIRED],
    ['cluster-1', -1, ErrorCode.INVALID_REQUEST],
    [null, 1, ErrorCode.INVALID_REQUEST],
  ])('checks that the client means this broker: %j %j', async (clusterId, nodeId, errorCode) => {
    const request = { clientSoftwareName: 'a', clientSoftwareVersion: '1', clusterId, nodeId };
    expect((await ask(18, 5, request)).errorCode).toBe(errorCode);
  });

  test.each([
    ['kafka-js', '2.2', ErrorCode.NONE],
    ['', '', ErrorCode.INVALID_REQUEST],
    ['-a', '1', ErrorCode.INVALID_REQUEST],
    ['a b', '1', ErrorCode.INVALID_REQUEST],
  ])('validates the software name %j %j', async (clientSoftwareName, clientSoftwareVersion, errorCode) => {
    const answer = await ask(18, 3, { clientSoftwareName, clientSoftwareVersion });
    expect(answer.errorCode).toBe(errorCode);
  });
});

describe('Features', () => {
  const update = (feature: string, maxVersionLevel: number, upgradeType = 1) => ({
    feature,
    maxVersionLevel,
    upgradeType,
  });
  const updateFeatures = async (...featureUpdates: object[]) =>
    (await ask(57, 1, { featureUpdates, validateOnly: false, timeoutMs: 1000 })).results;

  test('are rejected individually, however many a request names', async () => {
    const featureUpdates = new Array(200_000).fill(update('unknown', 1));
    expect((await ask(57, 1, { featureUpdates })).results).toHaveLength(200_000);
  });

  test('are reported as supported by this broker and as finalized in the cluster', async () => {
    const software = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
    const release = { name: 'metadata.version', maxVersionLevel: 33, minVersionLevel: 33 };
    const level = { name: 'flotilla.level', maxVersionLevel: FLOOR_LEVEL, minVersionLevel: FLOOR_LEVEL };
    expect(await ask(18, 3, software)).toMatchObject({
      supportedFeatures: [
        { name: 'flotilla.level', minVersion: FLOOR_LEVEL, maxVersion: HIGHEST_FEATURE_LEVEL },
        { name: 'metadata.version', minVersion: 33, maxVersion: 33 },
      ],
      finalizedFeaturesEpoch: FLOOR_LEVEL,
    });
    expect(await ask(18, 4, software)).toMatchObject({
      supportedFeatures: [
        {},
        { name: 'group.version' },
        { name: 'share.version' },
        { name: 'transaction.version', minVersion: 0, maxVersion: 2 },
        {},
      ],
      finalizedFeatures: [level, {}, {}, { name: 'transaction.version', maxVersionLevel: 2 }, release],
    });
  });

  test('are raised with the feature level of the cluster, and never go down', async () => {
    expect(
      await updateFeatures(update('flotilla.level', FLOOR_LEVEL), update('flotilla.level', HIGHEST_FEATURE_LEVEL)),
    ).toMatchObject([{ errorCode: ErrorCode.NONE }, { errorCode: ErrorCode.NONE }]);
    expect(broker.raises).toEqual([{ level: HIGHEST_FEATURE_LEVEL, validateOnly: false }]);
    for (const [refused, reason] of [
      [update('other.version', 7), 'The feature is unknown'],
      [update('flotilla.level', 99), `up to ${HIGHEST_FEATURE_LEVEL}`],
      [update('flotilla.level', 0, 3), 'downgrades are not supported'],
      [update('flotilla.level', HIGHEST_FEATURE_LEVEL, 2), 'not a downgrade'],
    ] as const) {
      const [result] = await updateFeatures(refused);
      expect(result).toMatchObject({ feature: refused.feature, errorCode: ErrorCode.INVALID_UPDATE_VERSION });
      expect(result.errorMessage).toContain(reason);
    }
    expect(broker.raises).toHaveLength(1);
  });

  test('stay unchanged, with the reason, when a broker does not support the level', async () => {
    broker.clusterOutcome = { errorCode: ErrorCode.INVALID_UPDATE_VERSION, errorMessage: 'Broker 3' };
    expect(await updateFeatures(update('flotilla.level', HIGHEST_FEATURE_LEVEL))).toEqual([
      { feature: 'flotilla.level', ...broker.clusterOutcome },
    ]);
    expect(await ask(64, 0, { brokerId: 3 })).toMatchObject(broker.clusterOutcome);
    expect(broker.unregistered).toEqual([3]);
  });
});

describe('Metadata', () => {
  const wanted = (...names: string[]) => ({
    topics: names.map((name) => ({ name, topicId: ZERO_UUID })),
    allowAutoTopicCreation: true,
  });

  test('names no leader or controller that lacks the listener of the client', async () => {
    broker.addTopic('t', [2]);
    const address = { host: 'a', port: 1, rack: null };
    vi.spyOn(broker.services.cluster, 'addressOf').mockImplementation((id) => (id === 2 ? undefined : address));
    const partitions = [{ errorCode: ErrorCode.LISTENER_NOT_FOUND, leaderId: -1 }];
    expect(await ask(3, 6, wanted('t'))).toMatchObject({ controllerId: 1, topics: [{ partitions }] });
    expect((await ask(3, 5, wanted('t'))).topics[0].partitions[0].errorCode).toBe(ErrorCode.LEADER_NOT_AVAILABLE);
    expect(await ask(60, 1, { endpointType: 1 })).toMatchObject({ controllerId: 1 });
  });

  test('gives brokers, leaders and in-sync replicas from the image and the announcements', async () => {
    broker.addTopic('t', [1, undefined, 3]);
    broker.live.delete(3);
    const answer = await ask(3, 12, wanted('t'));
    expect(answer.brokers.map(({ nodeId }: { nodeId: number }) => nodeId)).toEqual([1, 2]);
    expect(answer.controllerId).toBe(2);
    expect(answer.clusterId).toBe('cluster-1');
    const [led, leaderless, deadLeader] = answer.topics[0].partitions;
    expect(led).toEqual({
      errorCode: 0,
      partitionIndex: 0,
      leaderId: 1,
      leaderEpoch: 5,
      replicaNodes: [1, 2, 3],
      isrNodes: [1, 2],
      offlineReplicas: [3],
    });
    expect(leaderless).toMatchObject({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE, leaderId: -1, isrNodes: [1, 2] });
    expect(deadLeader).toMatchObject({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE, leaderId: -1 });
    expect(broker.refreshes).toBe(0);
  });

  test('reports authorized operations on request', async () => {
    broker.addTopic('t', [1]);
    const asked = {
      ...wanted('t'),
      includeTopicAuthorizedOperations: true,
      includeClusterAuthorizedOperations: true,
    };
    const answer = await ask(3, 8, asked);
    expect([answer.clusterAuthorizedOperations, answer.topics[0].topicAuthorizedOperations]).toEqual([8096, 3576]);
    expect(await ask(3, 8, wanted('t'))).not.toHaveProperty('clusterAuthorizedOperations');
    const cluster = await ask(60, 0, { endpointType: 1, includeClusterAuthorizedOperations: true });
    expect(cluster.clusterAuthorizedOperations).toBe(8096);
  });

  test('names itself as controller when the controller is offline', async () => {
    broker.live.delete(2);
    expect((await ask(3, 1, { topics: [] })).controllerId).toBe(1);
  });

  test('lists all topics for null, and for an empty list in version 0', async () => {
    broker.addTopic('a', [1]);
    broker.addTopic('b', [1]);
    const names = ({ topics }: { topics: { name: string }[] }) => topics.map(({ name }) => name);
    expect(names(await ask(3, 1, { topics: null }))).toEqual(['a', 'b']);
    expect(names(await ask(3, 0, { topics: [] }))).toEqual(['a', 'b']);
    expect(names(await ask(3, 1, { topics: [] }))).toEqual([]);
  });

  test('asks the controller about an unknown topic before creating it', async () => {
    broker.onRefresh = () => broker.addTopic('t', [1]);
    const answer = await ask(3, 12, wanted('t'));
    expect(answer.topics[0].errorCode).toBe(0);
    expect([broker.refreshes, broker.created.length]).toEqual([1, 0]);
  });

  test('creates a topic and answers with its leaders', async () => {
    const answer = await ask(3, 5, wanted('new'));
    expect(answer.topics[0]).toMatchObject({ errorCode: 0, name: 'new' });
    expect(answer.topics[0].partitions[0].leaderId).toBe(1);
    expect(broker.created[0]).toMatchObject({ partitionCount: -1, replicationFactor: -1 });
  });

  test('creates 1,000 topics for one request, and the rest for its retry', async () => {
    const request = wanted(...Array.from({ length: 1001 }, (_, at) => `new-${at}`));
    expect((await ask(3, 5, request)).topics.slice(-2)).toMatchObject([{ errorCode: 0 }, { errorCode: 5 }]);
    expect((await ask(3, 5, request)).topics.at(-1)).toMatchObject({ errorCode: 0 });
  });

  test('does not auto-create if the request, config or name forbids it, and omits no entry', async () => {
    const errors = ({ topics }: { topics: { errorCode: number }[] }) => topics.map(({ errorCode }) => errorCode);
    const forbidden = { ...wanted('x', 'no/slash'), allowAutoTopicCreation: false };
    expect(errors(await ask(3, 12, forbidden))).toEqual([3, 17]);
    expect(errors(await ask(3, 3, { ...forbidden, topics: [{ name: 'no/slash', topicId: ZERO_UUID }] }))).toEqual([17]);
    broker = new FakeBroker('auto.create.topics.enable=false');
    expect(errors(await ask(3, 12, wanted('x')))).toEqual([3]);
    expect(broker.created).toEqual([]);
  });

  test('finds topics by id, and answers 100 for an id that is unknown', async () => {
    const { topicId } = broker.addTopic('t', [1]);
    const unknown = Buffer.alloc(16, 7).toString('base64url');
    const { topics } = await ask(3, 12, { topics: [topicId, unknown].map((id) => ({ name: null, topicId: id })) });
    expect(topics.map(({ errorCode, name }: { errorCode: number; name: string }) => [errorCode, name])).toEqual([
      [0, 't'],
      [100, null],
    ]);
    expect(broker.created).toEqual([]);
  });

  test('never returns a null name in versions that forbid it', async () => {
    const unknown = Buffer.alloc(16, 7).toString('base64url');
    const topics = [
      { name: null, topicId: unknown },
      { name: null, topicId: ZERO_UUID },
    ];
    const answers = await Promise.all([10, 11, 12].map((version) => ask(3, version, { topics })));
    const codes = [ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.INVALID_REQUEST];
    expect(answers.map((answer) => answer.topics)).toMatchObject(
      ['', '', null].map((name) => codes.map((errorCode) => ({ errorCode, name }))),
    );
  });

  test('passes on why a topic could not be created', async () => {
    broker.createOutcome = { errorCode: ErrorCode.INVALID_REPLICATION_FACTOR, errorMessage: '' };
    expect((await ask(3, 12, wanted('x'))).topics[0].errorCode).toBe(38);
    broker.createOutcome = { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: '' };
    expect((await ask(3, 12, wanted('x'))).topics[0].errorCode).toBe(ErrorCode.LEADER_NOT_AVAILABLE);
    broker.createOutcome = { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: '' };
    expect((await ask(3, 12, wanted('x'))).topics[0].errorCode).toBe(ErrorCode.LEADER_NOT_AVAILABLE);
  });
});

describe('Produce', () => {
  const batch = (recordCount: number) => {
    const bytes = Buffer.alloc(61);
    bytes.writeInt32BE(49, 8);
    bytes[16] = 2;
    bytes.writeInt32BE(recordCount, 57);
    return bytes;
  };
  const request = (acks: number, partitions: Record<string, number[]>, transactionalId: string | null = null) => ({
    transactionalId,
    acks,
    timeoutMs: 1000,
    topicData: Object.entries(partitions).map(([name, indexes]) => ({
      name,
      partitionData: indexes.map((index) => ({ index, records: batch(3), jobIds: new Uint8Array() })),
    })),
  });
  const ok = { errorCode: ErrorCode.NONE, baseOffset: 7, logAppendTimeMs: -1, logStartOffset: 2, errorMessage: null };

  test('appends to every partition synchronously and responds in request order', async () => {
    broker.addTopic('a', [1, 1]);
    broker.addTopic('b', [1]);
    const answer = ask(0, 9, request(-1, { a: [1, 0], b: [0] }));
    const logs = [broker.partition('b'), broker.partition('a', 0), broker.partition('a', 1)];
    expect(logs.map((log) => log.produced.length)).toEqual([1, 1, 1]);
    for (const log of logs) log.produced[0]!.done({ ...ok, baseOffset: log.partition });
    const { responses } = await answer;
    expect(responses.map((topic: { name: string }) => topic.name)).toEqual(['a', 'b']);
    expect(
      responses[0].partitionResponses.map(({ index, baseOffset }: Record<string, number>) => [index, baseOffset]),
    ).toEqual([
      [1, 1],
      [0, 0],
    ]);
    expect(broker.services.records).toMatchObject({ recordsIn: 9, recordBytesIn: 183 });
  });

  test('returns a separate error for each partition', async () => {
    broker.addTopic('a', [1]);
    broker.addTopic('__consumer_offsets', [1]);
    const answer = ask(0, 10, request(1, { a: [0, 5], missing: [0], __consumer_offsets: [0] }));
    broker
      .partition('a')
      .produced[0]!.done({ ...ok, errorCode: ErrorCode.MESSAGE_TOO_LARGE, errorMessage: 'Too large' });
    const errors = (await answer).responses.map((topic: { partitionResponses: { errorCode: number }[] }) =>
      topic.partitionResponses.map(({ errorCode }) => errorCode),
    );
    expect(errors).toEqual([[10, 3], [3], [17]]);
  });

  test('names the new leader from version 10 on', async () => {
    broker.addTopic('a', [2]);
    for (const [version, hinted] of [
      [9, undefined],
      [10, { leaderId: 2, leaderEpoch: 5 }],
    ] as const) {
      const answer = ask(0, version, request(1, { a: [0] }));
      broker
        .partition('a')
        .produced.at(-1)!
        .done({ ...ok, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
      const { responses, nodeEndpoints } = await answer;
      expect(responses[0].partitionResponses[0].currentLeader).toEqual(hinted);
      expect(nodeEndpoints).toEqual(hinted === undefined ? [] : [{ nodeId: 2, host: 'host2', port: 9002, rack: null }]);
    }
  });

  test('rejects invalid acks without touching the log', async () => {
    broker.addTopic('a', [1]);
    const error = async (body: object) => (await ask(0, 9, body)).responses[0].partitionResponses[0].errorCode;
    expect(await error(request(2, { a: [0] }))).toBe(ErrorCode.INVALID_REQUIRED_ACKS);
    expect(broker.partition('a').produced).toEqual([]);
  });

  test('does not respond to acks=0, and closes the connection on failure', async () => {
    broker.addTopic('a', [1]);
    const context = broker.context(9);
    const [good, bad] = [ask(0, 9, request(0, { a: [0] }), context), ask(0, 9, request(0, { a: [0] }), context)];
    broker.partition('a').produced[0]!.done(ok);
    expect(await good).toBeUndefined();
    expect(context.closedFor).toEqual([]);
    broker.partition('a').produced[1]!.done({ ...ok, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
    expect(await bad).toBeUndefined();
    expect(context.closedFor.length).toBe(1);
  });

  test('names the records that caused a batch to be rejected', async () => {
    broker.addTopic('a', [1]);
    const answer = ask(0, 9, request(1, { a: [0] }));
    const badRecords = [{ index: 2, message: 'too old' }];
    broker.partition('a').produced[0]!.done({ ...ok, errorCode: ErrorCode.INVALID_TIMESTAMP, badRecords });
    expect((await answer).responses[0].partitionResponses[0].recordErrors).toEqual([
      { batchIndex: 2, batchIndexErrorMessage: 'too old' },
    ]);
  });

  test('serves a disconnected client only with acks=0', async () => {
    broker.addTopic('a', [1]);
    const context = broker.context(9);
    context.disconnect();
    const unanswered = ask(0, 9, request(0, { a: [0] }), context);
    expect(await ask(0, 9, request(1, { a: [0] }), context)).toBeUndefined();
    expect(broker.partition('a').produced.length).toBe(1);
    broker.partition('a').produced[0]!.done(ok);
    expect(await unanswered).toBeUndefined();
  });

  test('answers a request without partitions', async () => {
    expect((await ask(0, 9, request(1, {}))).responses).toEqual([]);
  });
});

describe('ListOffsets', () => {
  const at = (timestamp: number, currentLeaderEpoch = -1, partitionIndex = 0) => ({
    topics: [{ name: 't', partitions: [{ partitionIndex, currentLeaderEpoch, timestamp }] }],
  });
  const list = async (version: number, body: object) => {
    const answer = ask(2, version, body);
    await broker.time.drain();
    const { errorCode, offset, timestamp } = (await answer).topics[0].partitions[0];
    return errorCode === 0 ? [offset, timestamp] : errorCode;
  };

  beforeEach(() => {
    broker.addTopic('t', [1, 2]);
    for (const time of [10, 30, 20]) broker.partition('t').append(1, time);
  });

  test('finds the earliest, latest and max-timestamp offsets, and offsets by time', async () => {
    expect(await list(9, at(-1))).toEqual([3, -1]);
    expect(await list(9, at(-2))).toEqual([0, -1]);
    expect(await list(9, at(-3))).toEqual([1, 30]);
    expect(await list(9, at(-4))).toEqual([0, -1]);
    expect(await list(9, at(-5))).toEqual([-1, -1]);
    broker.partition('t').coldRecords = 2;
    expect([await list(9, at(-2)), await list(9, at(-4)), await list(9, at(-5))]).toEqual([
      [0, -1],
      [2, -1],
      [1, -1],
    ]);
    expect(await list(1, at(11))).toEqual([1, 30]);
    expect(await list(1, at(31))).toEqual([-1, -1]);
    expect(await list(6, at(-3))).toBe(ErrorCode.UNSUPPORTED_VERSION);
    expect(await list(9, at(-9))).toBe(ErrorCode.UNSUPPORTED_VERSION);
  });

  test('hides offsets after the last stable offset from read_committed', async () => {
    broker.partition('t').openFrom = 1;
    const committed = (timestamp: number) => list(9, { ...at(timestamp), isolationLevel: 1 });
    expect(await committed(-1)).toEqual([1, -1]);
    expect(await committed(-3)).toEqual([-1, -1]);
    expect(await committed(5)).toEqual([0, 10]);
    expect(await committed(11)).toEqual([-1, -1]);
    expect(await list(9, at(11))).toEqual([1, 30]);
  });

  test('rejects requests to a non-leader, and fences epochs', async () => {
    expect(await list(9, at(-1, -1, 1))).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await list(9, at(-1, -1, 2))).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect(await list(9, at(-1, 4))).toBe(ErrorCode.FENCED_LEADER_EPOCH);
    expect(await list(9, at(-1, 6))).toBe(ErrorCode.UNKNOWN_LEADER_EPOCH);
    expect(await list(9, at(-1, 5))).toEqual([3, -1]);
  });

  test('returns no offset until the leadership is confirmed', async () => {
    broker.partition('t').confirms = false;
    expect(await list(5, at(-1))).toBe(ErrorCode.OFFSET_NOT_AVAILABLE);
    expect(await list(4, at(-1))).toBe(ErrorCode.LEADER_NOT_AVAILABLE);
  });

  test('waits for a leader that is about to be ready', async () => {
    const log = broker.partition('t');
    log.isReady = false;
    const answer = ask(2, 9, at(-1));
    await broker.time.runFor(100);
    log.isReady = true;
    log.changed();
    expect((await answer).topics[0].partitions[0]).toMatchObject({ errorCode: 0, offset: 3 });
    expect(log.listeners.size).toBe(0);
    log.isReady = false;
    expect(await list(9, at(-1))).toBe(ErrorCode.OFFSET_NOT_AVAILABLE);
  });
});

describe('OffsetForLeaderEpoch and DeleteRecords', () => {
  beforeEach(() => {
    broker.addTopic('t', [1, 2]);
    for (let record = 0; record < 4; record++) broker.partition('t').append(1);
  });

  test('tell where an epoch ends', async () => {
    const partitions = [
      { partition: 0, currentLeaderEpoch: -1, leaderEpoch: 5 },
      { partition: 1, currentLeaderEpoch: -1, leaderEpoch: 5 },
      { partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 },
    ];
    const answer = await ask(23, 4, { topics: [{ topic: 't', partitions }] });
    expect(answer.topics[0].partitions).toEqual([
      { partition: 0, errorCode: 0, leaderEpoch: 5, endOffset: 4 },
      { partition: 1, errorCode: 6 },
      { partition: 0, errorCode: 0, leaderEpoch: -1, endOffset: -1 },
    ]);
    broker.partition('t').confirms = false;
    const deposed = await ask(23, 4, { topics: [{ topic: 't', partitions }] });
    expect(deposed.topics[0].partitions.map(({ errorCode }: { errorCode: number }) => errorCode)).toEqual([0, 6, 6]);
  });

  test('move the log start within the log, and never backward', async () => {
    const deleteTo = async (offset: number) =>
      (await ask(21, 2, { topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }] })).topics[0]
        .partitions[0];
    expect(await deleteTo(2)).toEqual({ partitionIndex: 0, lowWatermark: 2, errorCode: 0 });
    expect(await deleteTo(1)).toEqual({ partitionIndex: 0, lowWatermark: 2, errorCode: 0 });
    expect(await deleteTo(5)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
    expect(await deleteTo(-2)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
    expect(await deleteTo(-1)).toEqual({ partitionIndex: 0, lowWatermark: 4, errorCode: 0 });
    broker.addTopic('__consumer_offsets', [1, 2]);
    const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, offset: -1 }));
    const { topics } = await ask(21, 2, { topics: [{ name: '__consumer_offsets', partitions }] });
    expect(topics[0].partitions.map(({ errorCode }: { errorCode: number }) => errorCode)).toEqual([17, 17]);
  });
});

describe('InitProducerId', () => {
  test('assigns ids to idempotent producers and rejects invalid transactional requests', async () => {
    expect(await ask(22, 4, { transactionalId: null })).toEqual({ errorCode: 0, producerId: 1000, producerEpoch: 0 });
    expect((await ask(22, 4, { transactionalId: null, producerId: 1000, producerEpoch: 0 })).producerId).toBe(1001);
    expect((await ask(22, 4, { transactionalId: 'tx', transactionTimeoutMs: 0 })).errorCode).toBe(
      ErrorCode.INVALID_TRANSACTION_TIMEOUT,
    );
    expect((await ask(22, 4, { transactionalId: '' })).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  });
});

describe('CreateTopics', () => {
  const topic = (name: string, more: object = {}) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [],
    configs: [],
    ...more,
  });
  const create = async (topics: object[], validateOnly = false) =>
    (await ask(19, 7, { topics, timeoutMs: 100, validateOnly })).topics;

  test('answers with id and effective configs', async () => {
    const [made] = await create([topic('t', { configs: [{ name: 'retention.ms', value: '5' }] })]);
    expect(made).toMatchObject({ name: 't', errorCode: 0, numPartitions: 1, replicationFactor: 3 });
    expect(made.configs.find(({ name }: { name: string }) => name === 'retention.ms')).toEqual({
      name: 'retention.ms',
      value: '5',
      readOnly: false,
      configSource: 1,
      isSensitive: false,
    });
  });

  test('validates each topic separately', async () => {
    const results = await create([
      topic('good'),
      topic('twice'),
      topic('twice'),
      topic('..'),
      topic('__consumer_offsets'),
      topic('strange', { configs: [{ name: 'cleanup.policy', value: 'shrink' }] }),
      topic('both', { numPartitions: 1, assignments: [{ partitionIndex: 0, brokerIds: [1] }] }),
    ]);
    expect(results.map(({ name, errorCode }: { name: string; errorCode: number }) => [name, errorCode])).toEqual([
      ['good', 0],
      ['twice', ErrorCode.INVALID_REQUEST],
      ['..', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['__consumer_offsets', ErrorCode.INVALID_REQUEST],
      ['strange', ErrorCode.INVALID_CONFIG],
      ['both', ErrorCode.INVALID_REQUEST],
    ]);
    expect(broker.created.map(({ name }) => name)).toEqual(['good']);
  });
});

describe('DeleteTopics and CreatePartitions', () => {
  test('delete by name or id, never internal topics', async () => {
    const { topicId } = broker.addTopic('t', [1]);
    broker.addTopic('__consumer_offsets', [1]);
    const { responses } = await ask(20, 6, {
      topics: [
        { name: null, topicId },
        { name: '__consumer_offsets', topicId: ZERO_UUID },
      ],
      timeoutMs: 1,
    });
    expect(responses.map(({ errorCode }: { errorCode: number }) => errorCode)).toEqual([0, 17]);
    const other = broker.addTopic('other', [1]).topicId;
    const both = await ask(20, 6, {
      topics: [
        { name: 't', topicId: other },
        { name: 't', topicId },
      ],
      timeoutMs: 1,
    });
    expect(both.responses).toMatchObject([
      { name: 't', topicId: other, errorCode: ErrorCode.INVALID_REQUEST },
      { name: 't', topicId, errorCode: ErrorCode.INVALID_REQUEST },
    ]);
    expect((await ask(20, 1, { topicNames: ['t'], timeoutMs: 1 })).responses[0]).toMatchObject({
      name: 't',
      errorCode: 0,
    });
    broker = new FakeBroker('delete.topic.enable=false');
    expect((await ask(20, 1, { topicNames: ['t'], timeoutMs: 1 })).responses[0].errorCode).toBe(73);
  });

  test('give every topic one result', async () => {
    const grow = (name: string) => ({ name, count: 3, assignments: null });
    const { results } = await ask(37, 3, {
      topics: [grow('a'), grow('b'), grow('b')],
      timeoutMs: 1,
      validateOnly: false,
    });
    expect(results.map(({ name, errorCode }: { name: string; errorCode: number }) => [name, errorCode])).toEqual([
      ['a', 0],
      ['b', ErrorCode.INVALID_REQUEST],
    ]);
  });
});

describe('DescribeConfigs', () => {
  const describeOne = async (resourceType: number, resourceName: string, more: object = {}) =>
    (
      await ask(32, 4, {
        resources: [{ resourceType, resourceName, configurationKeys: null, ...more }],
        includeSynonyms: true,
      })
    ).results[0];
  const entry = (result: { configs: { name: string }[] }, name: string) =>
    result.configs.find((config) => config.name === name);

  test('has every topic config with value, source and synonyms', async () => {
    broker.addTopic('t', [1], { 'retention.ms': '7' });
    const result = await describeOne(2, 't');
    expect(result.configs.length).toBeGreaterThan(12);
    expect(entry(result, 'retention.ms')).toMatchObject({
      value: '7',
      configSource: 1,
      configType: 5,
      synonyms: [{ name: 'retention.ms', value: '7', source: 1 }],
    });
    expect(entry(result, 'segment.bytes')).toMatchObject({
      synonyms: [{ name: 'log.segment.bytes', value: '1073741824', source: 5 }],
    });
    expect(entry(result, 'cleanup.policy')).toMatchObject({
      value: 'delete',
      configSource: 5,
      configType: 7,
    });
    expect((await describeOne(2, 't', { configurationKeys: [] })).configs).toEqual(result.configs);
    const some = await describeOne(2, 't', { configurationKeys: ['segment.bytes', 'nonsense'] });
    expect(some.configs.map(({ name }: { name: string }) => name)).toEqual(['segment.bytes']);
  });

  test("has the properties of this broker that tools read, and not another one's", async () => {
    const result = await describeOne(4, '1');
    for (const name of [
      'default.replication.factor',
      'num.partitions',
      'auto.create.topics.enable',
      'inter.broker.protocol.version',
    ]) {
      expect(entry(result, name), name).toMatchObject({ readOnly: true, isSensitive: false });
    }
    expect(entry(result, 'node.id')).toMatchObject({ value: '1', configSource: 4 });
    expect(entry(result, 'min.insync.replicas')).toMatchObject({ readOnly: false });
    expect((await describeOne(4, '2')).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect((await describeOne(8, '1')).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  });

  test('has cluster defaults under the empty name, and refreshes metadata for an unknown topic', async () => {
    broker.brokerConfigs.set('', new Map([['log.retention.ms', '9']]));
    expect((await describeOne(4, '')).configs.map(({ name }: { name: string }) => name)).toEqual(['log.retention.ms']);
    expect((await describeOne(2, 'missing')).errorCode).toBe(3);
    expect(broker.refreshes).toBe(1);
  });
});

describe('AlterConfigs', () => {
  test('applies incremental operations, with one result per resource', async () => {
    broker.addTopic('t', [1], { 'retention.ms': '7' });
    const resource = (
      resourceType: number,
      resourceName: string,
      name: string,
      configOperation: number,
      value: string | null,
    ) => ({
      resourceType,
      resourceName,
      configs: [{ name, configOperation, value }],
    });
    const { responses } = await ask(44, 1, {
      resources: [
        resource(2, 't', 'retention.ms', 1, null),
        resource(2, 't', 'cleanup.policy', 2, 'shrink'),
        resource(4, '', 'log.retention.ms', 0, '5'),
        resource(4, '1', 'log.retention.ms', 0, '5'),
        resource(4, '', 'num.partitions', 0, '5'),
        resource(2, 't', 'retention.ms', 9, '5'),
        resource(8, '1', 'x', 0, '5'),
        resource(32, 'g', 'consumer.session.timeout.ms', 0, '50000'),
      ],
      validateOnly: false,
    });
    expect(responses.map(({ errorCode }: { errorCode: number }) => errorCode)).toEqual([0, 40, 0, 42, 40, 42, 42, 0]);
    expect(broker.changes).toEqual([
      {
        resource: 'topic',
        resourceName: 't',
        operations: [{ name: 'retention.ms', operation: 'delete', value: null }],
      },
      {
        resource: 'broker',
        resourceName: '',
        operations: [{ name: 'log.retention.ms', operation: 'set', value: '5' }],
      },
      {
        resource: 'group',
        resourceName: 'g',
        operations: [{ name: 'consumer.session.timeout.ms', operation: 'set', value: '50000' }],
      },
    ]);
  });

  test('replaces all configs in the non-incremental API', async () => {
    broker.addTopic('t', [1], { 'retention.ms': '7', 'segment.bytes': '1000' });
    await ask(33, 2, {
      resources: [{ resourceType: 2, resourceName: 't', configs: [{ name: 'segment.bytes', value: '2000' }] }],
      validateOnly: false,
    });
    expect(broker.changes[0]!.operations).toEqual([
      { name: 'retention.ms', operation: 'delete', value: null },
      { name: 'segment.bytes', operation: 'set', value: '2000' },
    ]);
  });
});

describe('DescribeCluster and DescribeLogDirs', () => {
  test('show live brokers, and sizes of local partitions', async () => {
    broker.addTopic('t', [1]);
    broker.partition('t').append(10);
    broker.live.delete(3);
    const cluster = await ask(60, 1, { endpointType: 1 });
    expect([cluster.controllerId, cluster.brokers.length, cluster.clusterId]).toEqual([2, 2, 'cluster-1']);
    expect((await ask(60, 1, { endpointType: 2 })).errorCode).toBe(ErrorCode.UNSUPPORTED_ENDPOINT_TYPE);
    const dirs = await ask(35, 4, { topics: null });
    expect(dirs.results[0]).toMatchObject({ logDir: '/data', totalBytes: 100, usableBytes: 10 });
    expect(dirs.results[0].topics).toEqual([
      { name: 't', partitions: [{ partitionIndex: 0, partitionSize: 10, offsetLag: 0, isFutureKey: false }] },
    ]);
    expect((await ask(35, 4, { topics: [{ topic: 't', partitions: [1] }] })).results[0].topics).toEqual([]);
  });
});
