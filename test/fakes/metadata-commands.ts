/** Arbitrary metadata commands. Names, ids and brokers come from small sets, so that commands collide. */
import * as fc from 'fast-check';
import { applyMetadataCommand } from '../../src/broker/cluster/metadata/apply-metadata-command.ts';
import type { MetadataCommand } from '../../src/broker/cluster/metadata/metadata-command.ts';
import { MetadataState } from '../../src/broker/cluster/metadata/metadata-state.ts';
import { encodeMetadataState } from '../../src/broker/cluster/metadata/metadata-state-codec.ts';
import { hasAt } from '../../src/broker/cluster/migrations/earlier-levels.ts';
import { type BrokerId, brokerId, groupId, logIndex, replicaId, term } from '../../src/std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';

const topicIds = Array.from({ length: 8 }, (_, i) => Buffer.alloc(16, i + 1).toString('base64url'));
const arbitraryTopicId = fc.constantFrom(...topicIds);
const arbitraryBroker = fc.integer({ min: 1, max: 5 }).map(brokerId);
const brokers = fc.uniqueArray(arbitraryBroker, { minLength: 1, maxLength: 4 });
const partitions: fc.Arbitrary<BrokerId[][]> = fc.array(brokers, { minLength: 1, maxLength: 4 });
const configs = fc.uniqueArray(fc.tuple(fc.constantFrom('retention.ms', 'segment.ms', 'ä'), fc.string()), {
  selector: ([name]) => name,
});
/** The metadata of a cluster with three partitions and custom configs. */
export const CAPTURED = encodeMetadataState(
  [
    {
      kind: 'registerBroker' as const,
      broker: { brokerId: brokerId(9), storeId: 'z', host: 'a', port: 1, raftHost: 'a', raftPort: 2, rack: null },
      metadataReplicaId: replicaId(1),
    },
    {
      kind: 'createTopics' as const,
      topics: [
        { name: 'old', topicId: Buffer.alloc(16, 99).toString('base64url'), isInternal: false, configs: [], count: 2 },
        {
          name: '__consumer_offsets',
          topicId: Buffer.alloc(16, 98).toString('base64url'),
          isInternal: true,
          configs: [],
          count: 1,
        },
      ].map(({ count, ...topic }) => ({ ...topic, partitions: new Array(count).fill([brokerId(9)]) })),
    },
    {
      kind: 'alterConfigs' as const,
      resources: [{ resource: 'broker' as const, name: '', configs: [['log.retention.ms', '5']] as const }],
    },
    { kind: 'allocateProducerIds' as const, count: 1000 },
  ].reduce((state, command) => applyMetadataCommand(state, command).state, MetadataState.initial('old-cluster')),
);
const ORIGIN = {
  address: 's3://backups',
  clusterId: 'old-cluster',
  point: 7,
  pointMs: 1_000,
  timeMs: 3_000,
  seed: { index: logIndex(1_000_000), term: term(100_000) },
};
const partitionVersion = fc.record({
  topicId: arbitraryTopicId,
  partition: fc.integer({ min: 0, max: 3 }),
  version: fc.integer({ min: 0, max: 3 }),
});

const arbitraryCredential = fc.record({
  user: fc.constantFrom('alice', 'bob', 'ø'),
  mechanism: fc.constantFrom(1, 2),
  iterations: fc.constantFrom(4096, 8192),
  salt: fc.constantFrom('00', '0a'),
  storedKey: fc.constantFrom('01', '02'),
  serverKey: fc.constant('03'),
  id: fc.constantFrom('04', '05'),
});

const arbitraryClusterId = fc.constantFrom('old-cluster', 'older-cluster');
const arbitraryOwner = fc.record({
  number: fc.integer({ min: 1, max: 200 }),
  clusterId: arbitraryClusterId,
  sinceMs: fc.integer({ min: 0, max: 2 ** 45 }),
});

export const arbitraryRegistration: fc.Arbitrary<MetadataCommand> = fc.record({
  kind: fc.constant('registerBroker' as const),
  broker: fc.record({
    brokerId: arbitraryBroker,
    storeId: fc.constantFrom('aa', 'bb', 'cc', 'dd'),
    host: fc.constantFrom('localhost', 'broker.example'),
    port: fc.integer({ min: 1, max: 65_535 }),
    raftHost: fc.constant('localhost'),
    raftPort: fc.integer({ min: 1, max: 65_535 }),
    rack: fc.option(fc.constantFrom('rack-a', 'rack-b')),
  }),
  metadataReplicaId: fc.constantFrom(replicaId(1), replicaId(2), 0 as const),
});

const arbitraryAcl = fc.record({
  resourceType: fc.integer({ min: 2, max: 5 }),
  patternType: fc.constantFrom(3, 4),
  name: fc.constantFrom('*', 'orders', 'ä'),
  principal: fc.constantFrom('User:*', 'User:alice'),
  host: fc.constantFrom('*', '10.0.0.0/8'),
  operation: fc.integer({ min: 2, max: 12 }),
  permission: fc.constantFrom(2, 3),
});

export const arbitraryCommand: fc.Arbitrary<MetadataCommand> = fc.oneof(
  fc.record({
    kind: fc.constant('alterQuotas' as const),
    quotas: fc.array(
      fc.record({
        entity: fc.constantFrom([['user', 'alice'] as const], [['client-id', null] as const, ['user', null] as const]),
        limits: fc.array(fc.tuple(fc.constantFrom('a', 'b'), fc.double({ min: 0, noNaN: true })), { maxLength: 2 }),
      }),
      { maxLength: 2 },
    ),
  }),
  fc.record({
    kind: fc.constant('alterAcls' as const),
    added: fc.array(arbitraryAcl, { maxLength: 3 }),
    removed: fc.array(arbitraryAcl, { maxLength: 3 }),
  }),
  arbitraryRegistration,
  fc.record({
    kind: fc.constant('createTopics' as const),
    topics: fc.array(
      fc.record({
        name: fc.constantFrom('orders', 'payments', 'a.b', 'c', 'd', '__consumer_offsets'),
        topicId: arbitraryTopicId,
        isInternal: fc.boolean(),
        partitions,
        configs,
      }),
      { maxLength: 3 },
    ),
  }),
  fc.record({ kind: fc.constant('deleteTopics' as const), topicIds: fc.array(arbitraryTopicId, { maxLength: 3 }) }),
  fc.record({
    kind: fc.constant('createPartitions' as const),
    topics: fc.array(
      fc.record({ topicId: arbitraryTopicId, firstPartition: fc.integer({ min: 1, max: 4 }), partitions }),
      { maxLength: 2 },
    ),
  }),
  fc.record({
    kind: fc.constant('alterConfigs' as const),
    resources: fc.array(
      fc.oneof(
        fc.record({ resource: fc.constant('topic' as const), name: arbitraryTopicId, configs }),
        fc.record({ resource: fc.constant('broker' as const), name: fc.constantFrom('', '1'), configs }),
      ),
      { maxLength: 2 },
    ),
  }),
  fc.record({ kind: fc.constant('allocateProducerIds' as const), count: fc.integer({ min: 1, max: 1000 }) }),
  fc.record({
    kind: fc.constant('replicasRemoved' as const),
    replicaIds: fc.array(fc.integer({ min: 1000, max: 1060 }).map(replicaId), { maxLength: 5 }),
  }),
  fc.record({ kind: fc.constant('drainBroker' as const), brokerId: arbitraryBroker, isDrained: fc.boolean() }),
  fc.record({
    kind: fc.constant('setReplicas' as const),
    partitions: fc.array(
      fc.tuple(partitionVersion, brokers).map(([at, brokerIds]) => ({ ...at, brokerIds })),
      { maxLength: 3 },
    ),
  }),
  fc
    .record({ at: partitionVersion, replicaId: fc.integer({ min: 1, max: 50 }).map(replicaId) })
    .map(({ at, replicaId: lost }) => ({ kind: 'replaceReplica' as const, ...at, replicaId: lost })),
  fc.record({ kind: fc.constant('replicasFinal' as const), partitions: fc.array(partitionVersion, { maxLength: 3 }) }),
  fc.record({
    kind: fc.constant('buryReplicas' as const),
    replicas: fc.array(
      fc.record({
        replicaId: fc.integer({ min: 1, max: 1060 }).map(replicaId),
        groupId: fc.integer({ min: 0, max: 20 }).map(groupId),
        brokerId: fc.integer({ min: 1, max: 3 }).map(brokerId),
        storeId: fc.constantFrom('store-1', 'store-2', 'store-3'),
      }),
      { maxLength: 3 },
    ),
  }),
  fc.record({
    kind: fc.constant('restoreCluster' as const),
    origin: fc.constant(ORIGIN),
    metadata: fc.constant(CAPTURED),
    partitions: fc.array(brokers, { minLength: 3, maxLength: 3 }),
  }),
  fc.constant({ kind: 'restoreComplete' as const }),
  fc.record({
    kind: fc.constant('restoreTopic' as const),
    topic: fc.record({
      name: fc.constantFrom('orders', 'payments', 'd'),
      topicId: arbitraryTopicId,
      isInternal: fc.constant(false),
      partitions,
      configs,
    }),
    source: fc.record({
      origin: fc.constant(ORIGIN),
      topicId: arbitraryTopicId,
      name: fc.constantFrom('orders', 'payments'),
      partitions: fc.integer({ min: 1, max: 4 }),
      pauseMs: fc.integer({ min: 0, max: 2 ** 45 }),
    }),
  }),
  fc.record({ kind: fc.constant('topicRestored' as const), topicId: arbitraryTopicId }),
  fc.record({
    kind: fc.constant('alterScramCredentials' as const),
    deletions: fc.array(
      arbitraryCredential.map(({ user, mechanism }) => ({ user, mechanism })),
      { maxLength: 2 },
    ),
    upsertions: fc.array(arbitraryCredential, { maxLength: 3 }),
  }),
  fc.record({
    kind: fc.constant('foundSecurity' as const),
    secret: fc.constantFrom('aa', 'bb'),
    credentials: fc.array(arbitraryCredential, { maxLength: 2 }),
  }),
  fc.record({ kind: fc.constant('ownerFound' as const), owner: arbitraryOwner }),
  fc.record({
    kind: fc.constant('backupTakenOver' as const),
    backup: fc.record({
      address: fc.constant('s3://backups'),
      clusterId: arbitraryClusterId,
      owner: arbitraryOwner,
      isRemoved: fc.boolean(),
    }),
  }),
  fc.record({ kind: fc.constant('clusterTime' as const), timeMs: fc.integer({ min: 0, max: 2 ** 45 }) }),
  fc.record({ kind: fc.constant('featureLevel' as const), level: fc.integer({ min: 1, max: HIGHEST_FEATURE_LEVEL }) }),
);

/** A history that begins with three brokers, so that most commands find what they need. */
export const arbitraryHistory: fc.Arbitrary<MetadataCommand[]> = fc
  .array(arbitraryCommand, { maxLength: 40 })
  .map((commands) => [
    ...[1, 2, 3].map(
      (id): MetadataCommand => ({
        kind: 'registerBroker',
        broker: {
          brokerId: brokerId(id),
          storeId: `store-${id}`,
          host: 'localhost',
          port: 9000 + id,
          raftHost: 'localhost',
          raftPort: 9100 + id,
          rack: null,
        },
        metadataReplicaId: replicaId(id),
      }),
    ),
    ...withoutUnplanned(commands),
  ]);

/** The part of the state that each command needs. */
const NEEDS: { readonly [Kind in MetadataCommand['kind']]?: Parameters<typeof hasAt>[1] } = {
  restoreCluster: 'restore',
  restoreTopic: 'topicRestore',
  alterAcls: 'security',
  alterQuotas: 'security',
  alterScramCredentials: 'security',
  foundSecurity: 'security',
};

function withoutUnplanned(commands: readonly MetadataCommand[]): MetadataCommand[] {
  let level = 1;
  return commands.filter((command) => {
    if (command.kind === 'featureLevel') level = Math.max(level, command.level);
    const part = NEEDS[command.kind];
    return part === undefined || hasAt(level, part);
  });
}
