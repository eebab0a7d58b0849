/** What the API versions of Kafka 4 add to the handlers in handlers.test.ts. */
import { beforeEach, describe, expect, test } from 'vitest';
import { askHandler } from '../../../test/fakes/ask-handler.ts';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { basicHandlers } from '../../../test/fakes/kafka-handlers.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeDelegationTokenApi } from '../../kafka-protocol/messages/delegation-tokens.ts';
import { describeClusterApi } from '../../kafka-protocol/messages/describe-cluster.ts';
import { describeQuorumApi } from '../../kafka-protocol/messages/describe-quorum.ts';
import { listConfigResourcesApi } from '../../kafka-protocol/messages/list-config-resources.ts';
import { listOffsetsApi } from '../../kafka-protocol/messages/list-offsets.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { updateFeaturesApi } from '../../kafka-protocol/messages/update-features.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { offset } from '../../std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});

describe('Produce 13', () => {
  const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAABg';
  const partitionData = [{ index: 0, records: encodeRecordBatch([{ timestamp: 1 }]) }];

  test('appends synchronously by topic id, and rejects an id that is unknown', async () => {
    const ids = [UNKNOWN_ID, broker.addTopic('t', [1]).topicId];
    const topicData = ids.map((topicId) => ({ topicId, partitionData }));
    const response = askHandler(broker, produceApi, 13, { acks: -1, timeoutMs: 100, topicData });
    broker
      .partition('t')
      .produced[0]!.done({ errorCode: 0, baseOffset: 7, logAppendTimeMs: -1, logStartOffset: 0, errorMessage: null });
    expect((await response).responses).toMatchObject([
      { topicId: ids[1], partitionResponses: [{ errorCode: ErrorCode.NONE, baseOffset: 7 }] },
      { topicId: UNKNOWN_ID, partitionResponses: [{ errorCode: ErrorCode.UNKNOWN_TOPIC_ID }] },
    ]);
  });

  test('closes the connection for an unknown id with acks=0', async () => {
    const context = broker.context(13);
    const request = {
      transactionalId: null,
      acks: 0,
      timeoutMs: 100,
      topicData: [{ topicId: UNKNOWN_ID, partitionData }],
    };
    expect(await basicHandlers(broker).find(produceApi.key, 13)!.handle(request, context)).toBeUndefined();
    expect(context.closedFor).toHaveLength(1);
  });
});

describe('ListOffsets', () => {
  const lookUp = async (name: string, version: number, timestamp: number, timeoutMs = 0) => {
    const body = { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }], timeoutMs };
    return (await askHandler(broker, listOffsetsApi, version, body)).topics[0]!.partitions[0]!;
  };

  test('11 finds the first offset that is still to be uploaded', async () => {
    broker.addTopic('plain', [1]);
    broker.addTopic('tiered', [1], { 'remote.storage.enable': 'true' });
    const log = Object.assign(broker.partition('tiered'), { logStartOffset: offset(2) });
    expect(await lookUp('plain', 11, -6)).toMatchObject({ errorCode: 0, offset: -1 });
    expect(await lookUp('tiered', 11, -6)).toMatchObject({ offset: 2 });
    log.coldRecords = 5;
    expect(await lookUp('tiered', 11, -6)).toMatchObject({ offset: 5 });
    expect(await lookUp('tiered', 10, -6)).toMatchObject({ errorCode: ErrorCode.UNSUPPORTED_VERSION });
  });

  test.each([
    [500, 500, ErrorCode.REQUEST_TIMED_OUT],
    [60_000, 20_000, ErrorCode.KAFKA_STORAGE_ERROR],
  ])(
    '10 with a timeout of %i ms gives up a lookup in the bucket after %i ms',
    async (timeoutMs, afterMs, errorCode) => {
      broker.addTopic('t', [1]);
      Object.assign(broker.partition('t'), { coldRecords: 5, findByTimestamp: () => new Promise(() => undefined) });
      const results: unknown[] = [];
      void lookUp('t', 10, 1, timeoutMs).then((result) => results.push(result));
      await broker.time.runFor(afterMs - 10);
      expect(results).toEqual([]);
      await broker.time.runFor(20);
      expect(results).toMatchObject([{ errorCode }]);
    },
  );
});

test('DescribeCluster 2 lists offline brokers on request, without the address of another listener', async () => {
  broker.live.delete(3);
  const ask = async (includeFencedBrokers: boolean) =>
    (
      await askHandler(broker, describeClusterApi, 2, {
        includeClusterAuthorizedOperations: false,
        includeFencedBrokers,
      })
    ).brokers;
  expect(await ask(false)).toMatchObject([{ isFenced: false }, { isFenced: false }]);
  expect((await ask(true))[2]).toMatchObject({ brokerId: 3, host: 'host3', port: 9003, isFenced: true });
  const context = broker.context(2);
  broker.context = () => ({ ...context, listener: 'EXTERNAL' });
  expect((await ask(true))[2]).toMatchObject({ brokerId: 3, host: '', port: -1, isFenced: true });
});

describe('UpdateFeatures 2', () => {
  const update = (...updates: [feature: string, maxVersionLevel: number][]) =>
    askHandler(broker, updateFeaturesApi, 2, {
      featureUpdates: updates.map(([feature, maxVersionLevel]) => ({ feature, maxVersionLevel })),
    });

  test.each([
    ['metadata.version', 29, 'read-only'],
    ['metadata.version', 31, 'read-only'],
    ['streams.version', 1, 'does not have this feature'],
  ])('changes nothing if it also asks for %s %i', async (feature, version, reason) => {
    expect(await update(['flotilla.level', HIGHEST_FEATURE_LEVEL], [feature, version])).toMatchObject({
      errorCode: ErrorCode.INVALID_UPDATE_VERSION,
      errorMessage: expect.stringContaining(reason),
    });
    expect(broker.raises).toEqual([]);
  });

  test('accepts the current versions, and reports the outcome of the raise', async () => {
    expect(
      await update(
        ['flotilla.level', HIGHEST_FEATURE_LEVEL],
        ['group.version', 1],
        ['metadata.version', 33],
        ['streams.version', 0],
      ),
    ).toMatchObject({
      errorCode: 0,
    });
    expect(broker.raises).toEqual([{ level: HIGHEST_FEATURE_LEVEL, validateOnly: false }]);
    broker.clusterOutcome = { errorCode: ErrorCode.INVALID_UPDATE_VERSION, errorMessage: 'Broker 3 is too old' };
    expect(await update(['flotilla.level', HIGHEST_FEATURE_LEVEL])).toMatchObject(broker.clusterOutcome);
  });
});

test('ListConfigResources lists the types that are asked for, and only client metrics in version 0', async () => {
  broker.addTopic('t', [1]);
  Object.assign(broker.services.cluster.image, { groupConfigs: new Map([['g', new Map()]]) });
  const list = async (version: number, resourceTypes: number[]) => {
    const { errorCode, configResources } = await askHandler(
      broker,
      listConfigResourcesApi,
      version,
      version === 0 ? {} : { resourceTypes },
    );
    return errorCode || configResources.map(({ resourceType, resourceName }) => `${resourceType} ${resourceName}`);
  };
  expect(await list(1, [])).toEqual(['2 t', '4 1', '4 2', '4 3', '32 g']);
  expect(await list(1, [32, 8, 16, 32])).toEqual(['32 g']);
  expect(await list(1, [2, 3])).toBe(ErrorCode.UNSUPPORTED_VERSION);
  expect(await list(0, [])).toEqual([]);
});

describe('DescribeQuorum', () => {
  const ask = (topicName: string) =>
    askHandler(broker, describeQuorumApi, 2, { topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }] });

  test('names the data directory and the Raft address of a voter, and knows no other topic', async () => {
    const replicaDirectoryId = Buffer.alloc(16, 0xab).toString('base64url');
    expect(await ask('__cluster_metadata')).toMatchObject({
      topics: [
        { partitions: [{ highWatermark: 8, currentVoters: [{ replicaId: 1, replicaDirectoryId, logEndOffset: 9 }] }] },
      ],
      nodes: [{ nodeId: 1, listeners: [{ name: 'CONTROLLER', host: 'r', port: 1 }] }],
    });
    expect(await ask('t')).toMatchObject({
      topics: [{ partitions: [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }] }],
    });
  });
});

test('delegation tokens are reported as not enabled', async () => {
  expect(await askHandler(broker, describeDelegationTokenApi, 3, { owners: null })).toMatchObject({ errorCode: 61 });
});
