import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../../std/brands.ts';
import type { Acl } from '../../security/acl.ts';
import type { AclFilter } from '../../security/acl-filter.ts';
import type { Client } from '../../security/authorizer.ts';

const ALICE: Client = { principal: 'User:alice', clientHost: '10.0.0.1', listener: 'CLIENT' };
const OPTIONS = { timeoutMs: 10_000, validateOnly: false };
const EVERYTHING: AclFilter = {
  resourceType: 1,
  patternType: 1,
  name: null,
  principal: null,
  host: null,
  operation: 1,
  permission: 1,
};

function acl(changes: Partial<Acl> = {}): Acl {
  return {
    resourceType: 2,
    patternType: 3,
    name: 'orders',
    principal: 'User:alice',
    host: '*',
    operation: 3,
    permission: 3,
    ...changes,
  };
}

async function create(cluster: FakeMetadataCluster, acls: readonly Acl[], at = 2) {
  const { controller } = cluster.broker(at);
  const changed = await cluster.time.settle(controller.change<'createAcls'>({ kind: 'createAcls', acls }, OPTIONS));
  return changed.kind === 'done' ? changed.result : changed.outcome;
}

async function remove(cluster: FakeMetadataCluster, filters: readonly Partial<AclFilter>[], at = 2) {
  const change = { kind: 'deleteAcls', filters: filters.map((filter) => ({ ...EVERYTHING, ...filter })) } as const;
  const changed = await cluster.time.settle(cluster.broker(at).controller.change<'deleteAcls'>(change, OPTIONS));
  return changed.kind === 'done' ? changed.result.map(({ acls }) => acls.map(({ name }) => name).sort()) : changed;
}

const namesAt = (cluster: FakeMetadataCluster) =>
  cluster.brokers.map(({ controller }) => [...controller.image.security.acls.values()].map(({ name }) => name).sort());

describe('ACLs', () => {
  test('are acknowledged once every live broker has them, and stored once', async () => {
    const cluster = await FakeMetadataCluster.start();
    const outcomes = await create(cluster, [acl(), acl({ name: 'a', host: 'host.name' }), acl(), acl({ name: 'b' })]);
    expect(outcomes).toMatchObject([{ errorCode: 0 }, { errorCode: 42 }, { errorCode: 0 }, { errorCode: 0 }]);
    expect(namesAt(cluster)).toEqual([1, 2, 3].map(() => ['b', 'orders']));
    const { appliedIndex } = cluster.broker(1).controller.image;
    expect(await create(cluster, [acl()])).toMatchObject([{ errorCode: ErrorCode.NONE }]);
    expect(cluster.broker(1).controller.image.appliedIndex).toBe(appliedIndex);
  });

  test('are deleted by filters, which return their matches', async () => {
    const cluster = await FakeMetadataCluster.start();
    await create(cluster, [acl(), acl({ name: 'ord', patternType: 4 }), acl({ name: '*' }), acl({ name: 'x' })]);
    expect(await remove(cluster, [{ name: 'orders', patternType: 2 }, acl({ name: 'x' }), acl({ name: 'y' })])).toEqual(
      [['*', 'ord', 'orders'], ['x'], []],
    );
    expect(namesAt(cluster)).toEqual([[], [], []]);
  });

  test.each<[string, Partial<Acl>]>([
    ['type', { resourceType: 1 }],
    ['Pattern', { patternType: 2 }],
    ['Operation', { operation: 1 }],
    ['Permission', { permission: 1 }],
    ['resource name is empty', { name: '' }],
    ['kafka-cluster', { resourceType: 4, name: 'mine' }],
    ['User:alice', { principal: 'alice' }],
    ['Host', { host: '10.0.0.0/33' }],
  ])('are rejected if they could never apply: %s', async (sentence, changes) => {
    const cluster = await FakeMetadataCluster.start({ brokers: 1 });
    expect(await create(cluster, [acl(changes)], 1)).toMatchObject([
      { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: expect.stringContaining(sentence) },
    ]);
  });
});

describe('the controller', () => {
  test('authorizes forwarded requests against the newest ACLs', async () => {
    const cluster = await FakeMetadataCluster.start({ authorizes: true });
    const { controller } = cluster.broker(2);
    const topic = { name: 'orders', partitionCount: 1, replicationFactor: 3, assignments: [], configs: [] };
    const asked = { ...OPTIONS, asker: ALICE };
    const settle = <T>(answer: Promise<T>): Promise<T> => cluster.time.settle(answer);
    const createTopic = () => settle(controller.createTopics([topic], asked));
    expect(await createTopic()).toMatchObject([{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }]);
    await create(cluster, [acl({ operation: 5 })]);
    expect(await createTopic()).toMatchObject([{ errorCode: ErrorCode.NONE }]);

    const before = cluster.broker(1).controller.image.appliedIndex;
    const ofTopic = [
      controller.deleteTopics([{ name: 'orders', topicId: '' }], asked),
      controller.createPartitions([{ name: 'orders', count: 5, assignments: null }], asked),
      controller.alterConfigs([{ resource: 'topic', resourceName: 'orders', operations: [] }], asked),
    ];
    for (const answer of ofTopic) {
      expect(await settle(answer)).toMatchObject([{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }]);
    }
    const ofCluster = [
      controller.alterConfigs([{ resource: 'broker', resourceName: '', operations: [] }], asked),
      controller.unregisterBroker(brokerId(3), asked),
      controller.raiseFeatureLevel(6, asked),
      controller.change<'createAcls'>({ kind: 'createAcls', acls: [acl()] }, asked),
      controller.change<'deleteAcls'>({ kind: 'deleteAcls', filters: [EVERYTHING] }, asked),
      controller.change<'alterClientQuotas'>(
        { kind: 'alterClientQuotas', changes: [{ entity: [['user', 'a']], limits: [] }], validateOnly: false },
        asked,
      ),
    ];
    for (const answer of ofCluster) {
      expect(JSON.stringify(await settle<unknown>(answer))).toContain(
        `"errorCode":${ErrorCode.CLUSTER_AUTHORIZATION_FAILED}`,
      );
    }
    expect(cluster.broker(1).controller.image.appliedIndex).toBe(before);
  });
});
