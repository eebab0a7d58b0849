import { beforeAll, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { NO_LIMITS } from '../../../../test/fakes/no-limits.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../kafka-protocol/internal-topics.ts';
import { logIndex, term } from '../../../std/brands.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import type { ChangeOf, MetadataChange } from '../controller/metadata-change.ts';
import { encodeMetadataState } from '../metadata/metadata-state-codec.ts';
import { type MetadataAmounts, metadataUsage } from '../metadata/metadata-usage.ts';
import { newTopicId } from '../metadata/topic-name.ts';

const FULL = { 'max.topics': 0, 'max.partitions': 0, 'max.metadata.bytes': 0 };
const limits = { ...NO_LIMITS };
const random = new SeededRandom(1);
let cluster: FakeMetadataCluster;
const image = () => cluster.broker(1).controller.image;

/** Returns the result as text, and by how much the encoded metadata has grown. */
async function run(change: MetadataChange, set: Partial<MetadataAmounts> = {}) {
  Object.assign(limits, NO_LIMITS, set);
  const before = encodeMetadataState(image()).length;
  const result = await cluster.time.settle(cluster.broker(1).controller.changes.execute(change, 10_000));
  return { text: JSON.stringify(result), growth: encodeMetadataState(image()).length - before };
}

const topic = (name: string) => ({
  name,
  topicId: newTopicId(random),
  partitionCount: 2,
  replicationFactor: 1,
  assignments: [],
  configs: [],
});
const create = (...names: string[]): ChangeOf<'createTopics'> => ({
  kind: 'createTopics',
  topics: names.map(topic),
  validateOnly: false,
  isInternal: false,
});

function configure(resource: 'topic' | 'group' | 'broker', name: string, value: string): MetadataChange {
  const change = {
    resource,
    resourceName: resource === 'broker' ? '' : 'orders',
    operations: [{ name, value, operation: 'set' as const }],
  };
  return { kind: 'alterConfigs', changes: [change], validateOnly: false };
}

function restore(name: string, clusterId: string): MetadataChange {
  const origin = {
    address: 's3://b',
    clusterId,
    point: 1,
    pointMs: 0,
    timeMs: 0,
    seed: { index: logIndex(1), term: term(1) },
  };
  const source = { origin, topicId: newTopicId(random), name, partitions: 2, pauseMs: 0 };
  return { kind: 'restoreTopic', topic: topic(name), source, validateOnly: false };
}

function setUser(user: string, salt = 'ab'): MetadataChange {
  const key = 'ab'.repeat(32);
  const upsertion = { user, mechanism: 1, iterations: 4096, salt, storedKey: key, serverKey: key };
  return { kind: 'alterScramCredentials', deletions: [], upsertions: [upsertion] };
}

beforeAll(async () => {
  const switches = { allowsTopicDeletion: true, hasLake: true, hasBucket: true, isRestoreExpected: false };
  const defaults = { ...switches, partitionCount: 1, replicationFactor: 1, fileValues: new Map(), limits };
  cluster = await FakeMetadataCluster.start({ brokers: 1, defaults });
  await run(create('orders'));
});

const acl = { resourceType: 2, patternType: 3, name: 'a', principal: 'User:a', host: '*', operation: 3, permission: 3 };

test.each<[string, MetadataChange]>([
  ['a topic', create('new')],
  [
    'partitions',
    { kind: 'createPartitions', topics: [{ name: 'orders', count: 9, assignments: null }], validateOnly: false },
  ],
  ["another cluster's topic", restore('foreign', 'other')],
  ['an ACL', { kind: 'createAcls', acls: [acl] }],
  ['a user', setUser('alice')],
  [
    'a quota',
    {
      kind: 'alterClientQuotas',
      changes: [{ entity: [['user', 'a']], limits: [['producer_byte_rate', 1024]] }],
      validateOnly: false,
    },
  ],
  ["a group's config", configure('group', 'consumer.session.timeout.ms', '50000')],
  ['a long config', configure('broker', 'gateway.exempt.client.ids', 'a'.repeat(600))],
  [
    'a subject',
    {
      kind: 'changeSchemas',
      request: { kind: 'configure', subject: 'a', set: { normalize: true }, unset: [], isForced: false },
    },
  ],
])('max.metadata.bytes rejects and counts %s', async (_, change) => {
  const used = metadataUsage(image())['max.metadata.bytes'];
  const rejected = await run(change, { 'max.metadata.bytes': used });
  expect(rejected).toEqual({ text: expect.stringContaining(`max.metadata.bytes is ${used}`), growth: 0 });
  const { growth } = await run(change);
  expect(growth).toBeGreaterThan(0);
  expect(metadataUsage(image())['max.metadata.bytes'] - used).toBeGreaterThanOrEqual(growth);
});

test.each([
  ['max.topics', 1],
  ['max.partitions', 2],
] as const)('%s admits only the part of a request that fits', async (limit, room) => {
  const names = [`${limit}-a`, `${limit}-b`];
  const { text } = await run(create(...names), { [limit]: metadataUsage(image())[limit] + room });
  expect(text).toContain(`but ${limit} is`);
  expect(names.map((name) => image().topics.has(name))).toEqual([true, false]);
});

test('a cluster above its limits gets internal topics, its own deleted ones, retentions and passwords', async () => {
  await run(setUser('bob'));
  const internal = { ...create(CONSUMER_OFFSETS_TOPIC), isInternal: true };
  const retention = configure('topic', 'retention.ms', '1000');
  for (const change of [internal, restore('own', image().clusterId), retention, setUser('bob', 'abcd')]) {
    const { text, growth } = await run(change, FULL);
    expect(growth, text).toBeGreaterThan(0);
  }
});
