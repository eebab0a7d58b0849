import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { basicHandlers } from '../../../test/fakes/kafka-handlers.ts';
import type { AnyApi } from '../../kafka-protocol/api.ts';
import { ALL_APIS } from '../../kafka-protocol/api-keys.ts';
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { decodeRequest, decodeResponse, encodeRequest, encodeResponse } from '../../kafka-protocol/headers.ts';

/** Drops the fields that a version lacks, so that one request body works for all versions. */
function onlyFieldsOf(api: AnyApi, version: number, body: Record<string, unknown>): object {
  type Fields = Record<
    string,
    { versions: { min: number; max: number }; type: { kind: string; element?: object; fields?: Fields } }
  >;
  const prune = (fields: Fields, value: Record<string, unknown>): Record<string, unknown> => {
    const entries = Object.entries(value).filter(([name]) => {
      const versions = fields[name]?.versions;
      return versions !== undefined && version >= versions.min && version <= versions.max;
    });
    return Object.fromEntries(entries.map(([name, item]) => [name, pruneValue(fields[name]!.type, item)]));
  };
  const pruneValue = (type: { kind: string; element?: object; fields?: Fields }, value: unknown): unknown => {
    if (value === null) return null;
    if (type.kind === 'struct') return prune(type.fields!, value as Record<string, unknown>);
    if (type.kind === 'array') return (value as unknown[]).map((item) => pruneValue(type.element as never, item));
    return value;
  };
  return prune((api as unknown as { request: { fields: Fields } }).request.fields, body);
}

/** The header of a batch without records. */
function emptyBatch(): Uint8Array {
  const bytes = Buffer.alloc(61);
  bytes.writeInt32BE(49, 8);
  bytes[16] = 2;
  return bytes;
}

const ACL_FILTER = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};

const topicId = () => Buffer.from('t-topic-id-------'.slice(0, 16)).toString('base64url');
const listOffset = (timestamp: number) => ({ partitionIndex: 0, currentLeaderEpoch: -1, timestamp });
/** Requests that cover each kind of response: success, rejection and wrong leader. */
const REQUESTS: Record<string, Record<string, unknown>[]> = {
  UpdateFeatures: [
    {
      timeoutMs: 100,
      featureUpdates: ['flotilla.level', 'metadata.version'].map((feature) => ({ feature, maxVersionLevel: 2 })),
    },
  ],
  UnregisterBroker: [{ brokerId: 3 }],
  ElectLeaders: [
    { electionType: 0, topicPartitions: null, timeoutMs: 100 },
    { electionType: 1, topicPartitions: [{ topic: 't', partitions: [0, 7] }], timeoutMs: 100 },
  ],
  AlterPartitionReassignments: [
    {
      timeoutMs: 100,
      allowReplicationFactorChange: true,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [2] }, { partitionIndex: 7 }] }],
    },
  ],
  ListPartitionReassignments: [
    { timeoutMs: 100, topics: null },
    { timeoutMs: 100, topics: [{ name: 't', partitionIndexes: [0] }] },
  ],
  Produce: [-1, 1].map((acks) => ({
    transactionalId: null,
    acks,
    timeoutMs: 100,
    topicData: ['t', 'elsewhere', 'missing'].map((name) => ({
      name,
      topicId: Buffer.from(`${name}-topic-id-------`.slice(0, 16)).toString('base64url'),
      partitionData: [{ index: 0, records: emptyBatch() }],
    })),
  })),
  Fetch: [0, 1].map((isolationLevel) => ({
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 100,
    isolationLevel,
    topics: ['t', 'elsewhere', 'missing'].map((topic) => ({
      topic,
      topicId:
        topic === 'missing' ? ZERO_UUID : Buffer.from(`${topic}-topic-id-------`.slice(0, 16)).toString('base64url'),
      partitions: [{ partition: 0, fetchOffset: 1 + 98 * isolationLevel, lastFetchedEpoch: 9, partitionMaxBytes: 100 }],
    })),
    forgottenTopicsData: [],
  })),
  ListOffsets: [-1, -2, -3, -6, 15, 99].map((timestamp) => ({
    replicaId: -1,
    isolationLevel: 0,
    topics: ['t', 'elsewhere'].map((name) => ({ name, partitions: [listOffset(timestamp)] })),
  })),
  Metadata: [
    {
      topics: [{ name: 't' }, { name: 'led-nowhere' }, { name: 'no/name' }, { name: 'new' }],
      allowAutoTopicCreation: true,
    },
    { topics: [], includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true },
  ],
  ApiVersions: [{ clientSoftwareName: 'a', clientSoftwareVersion: '1' }],
  CreateTopics: [
    {
      topics: ['new', '..'].map((name) => ({
        name,
        numPartitions: 1,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      })),
      timeoutMs: 100,
      validateOnly: false,
    },
  ],
  DeleteTopics: [
    {
      topics: [
        { name: 't', topicId: ZERO_UUID },
        { name: null, topicId: topicId() },
      ],
      topicNames: ['t'],
      timeoutMs: 1,
    },
  ],
  DeleteRecords: [
    {
      topics: [
        {
          name: 't',
          partitions: [
            { partitionIndex: 0, offset: 1 },
            { partitionIndex: 9, offset: 1 },
          ],
        },
      ],
      timeoutMs: 1,
    },
  ],
  InitProducerId: [null, 'tx'].map((transactionalId) => ({ transactionalId, transactionTimeoutMs: 1 })),
  OffsetForLeaderEpoch: [
    { topics: [{ topic: 't', partitions: [0, 9].map((partition) => ({ partition, leaderEpoch: 5 })) }] },
  ],
  DescribeConfigs: [
    {
      resources: [
        { resourceType: 2, resourceName: 't', configurationKeys: null },
        { resourceType: 4, resourceName: '1', configurationKeys: null },
        { resourceType: 4, resourceName: '', configurationKeys: null },
        { resourceType: 9, resourceName: 'x', configurationKeys: [] },
      ],
      includeSynonyms: true,
      includeDocumentation: true,
    },
  ],
  AlterConfigs: [
    {
      resources: [{ resourceType: 2, resourceName: 't', configs: [{ name: 'retention.ms', value: '1' }] }],
      validateOnly: false,
    },
  ],
  AlterReplicaLogDirs: ['/data', '/other'].map((path) => ({
    dirs: [{ path, topics: [{ name: 't', partitions: [0, 9] }] }],
  })),
  DescribeLogDirs: [{ topics: null }, { topics: [{ topic: 't', partitions: [0] }] }],
  CreatePartitions: [{ topics: [{ name: 't', count: 9, assignments: null }], timeoutMs: 1, validateOnly: false }],
  IncrementalAlterConfigs: [
    {
      resources: [{ resourceType: 2, resourceName: 't', configs: [{ name: 'x', configOperation: 0, value: null }] }],
      validateOnly: false,
    },
  ],
  DescribeAcls: [ACL_FILTER],
  CreateAcls: [
    {
      creations: ['*', 'host.name'].map((host) => ({
        resourceType: 2,
        resourceName: 't',
        principal: 'User:a',
        host,
        operation: 3,
        permissionType: 3,
      })),
    },
  ],
  DeleteAcls: [{ filters: [ACL_FILTER] }],
  DescribeClientQuotas: [
    { components: [{ entityType: 'user', matchType: 2, match: null }], strict: false },
    { components: [{ entityType: 'planet', matchType: 2, match: null }], strict: false },
  ],
  AlterClientQuotas: [
    {
      entries: [
        {
          entity: [{ entityType: 'user', entityName: null }],
          ops: [{ key: 'producer_byte_rate', value: 1, remove: false }],
        },
      ],
      validateOnly: false,
    },
  ],
  DescribeUserScramCredentials: [{ users: null }, { users: ['alice', 'eve', 'eve'].map((name) => ({ name })) }],
  AlterUserScramCredentials: [
    {
      deletions: [{ name: 'bob', mechanism: 1 }],
      upsertions: [32, 3].map((length) => ({
        name: `${length}`,
        mechanism: 1,
        iterations: 4096,
        salt: new Uint8Array(9),
        saltedPassword: new Uint8Array(length),
      })),
    },
  ],
  SaslHandshake: [{ mechanism: 'PLAIN' }],
  SaslAuthenticate: [{ authBytes: new Uint8Array(3) }],
  DescribeCluster: [{ includeClusterAuthorizedOperations: true, endpointType: 1, includeFencedBrokers: true }],
  DescribeQuorum: ['__cluster_metadata', 't'].map((topicName) => ({
    topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }],
  })),
  DescribeTopicPartitions: [
    { topics: [], responsePartitionLimit: 1 },
    { topics: [{ name: 'led-nowhere' }, { name: 'missing' }] },
  ],
  ListConfigResources: [{ resourceTypes: [] }, { resourceTypes: [3] }],
  CreateDelegationToken: [{ renewers: [], maxLifetimeMs: -1 }],
  RenewDelegationToken: [{ hmac: new Uint8Array(1), renewPeriodMs: -1 }],
  ExpireDelegationToken: [{ hmac: new Uint8Array(1), expiryTimePeriodMs: -1 }],
  DescribeDelegationToken: [{ owners: null }],
};

function newBroker(): FakeBroker {
  const broker = new FakeBroker();
  broker.addTopic('t', [1], { 'retention.ms': '7' });
  broker.addTopic('elsewhere', [2]);
  broker.addTopic('led-nowhere', [undefined]);
  broker.brokerConfigs.set('', new Map([['log.retention.ms', '9']]));
  broker.partition('t').append(10, 10);
  broker.partition('t').append(10, 20);
  return broker;
}

const served = new Set(
  basicHandlers(newBroker())
    .served()
    .map(({ key }) => key),
);
const cases = ALL_APIS.filter(({ key }) => served.has(key)).flatMap((api) =>
  Array.from(
    { length: api.versions.max - api.versions.min + 1 },
    (_, step) => [api.name, api.versions.min + step, api] as const,
  ),
);

describe('every supported API version', () => {
  test('has sample requests', () => {
    expect(Object.keys(REQUESTS).sort()).toEqual([...new Set(cases.map(([name]) => name))].sort());
  });

  test.each(cases)('%s version %i: the response can be encoded and decoded', async (name, version, api) => {
    for (const body of REQUESTS[name]!) {
      const broker = newBroker();
      const header = { correlationId: 7, clientId: 'c' };
      const frame = Buffer.concat(
        encodeRequest(api, version, header, onlyFieldsOf(api, version, body) as never),
      ).subarray(4);
      const handler = basicHandlers(broker).find(api.key, version)!;
      const pending = Promise.resolve(handler.handle(decodeRequest(api, frame).body, broker.context(version)));
      for (const log of [broker.partition('t'), broker.partition('elsewhere')]) {
        for (const { done } of log.produced) {
          const errorCode = log.isLeader ? 0 : 6;
          done({ errorCode, baseOffset: 3, logAppendTimeMs: 5, logStartOffset: 1, errorMessage: 'text' });
        }
      }
      await broker.time.runFor(1_000);
      const response = Buffer.concat(encodeResponse(api, version, 7, (await pending) as never)).subarray(4);
      expect(decodeResponse(api, version, response).correlationId).toBe(7);
    }
  });
});
