import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { QuotaChange } from './alter-quotas.ts';

async function alter(cluster: FakeMetadataCluster, changes: readonly QuotaChange[], validateOnly = false) {
  const changed = await cluster.time.settle(
    cluster
      .broker(1)
      .controller.change<'alterClientQuotas'>(
        { kind: 'alterClientQuotas', changes, validateOnly },
        { timeoutMs: 10_000 },
      ),
  );
  return changed.kind === 'done' ? changed.result : [changed.outcome];
}

describe('quotas', () => {
  test('are set and removed limit by limit', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 1 });
    const quotas = () => [...cluster.broker(1).controller.image.security.quotas.values()];
    const entity = [
      ['user', 'alice'],
      ['client-id', null],
    ] as const;
    await alter(cluster, [{ entity, limits: [['request_percentage', 2.5]] }], true);
    expect(quotas()).toEqual([]);
    await alter(cluster, [
      { entity, limits: [['request_percentage', 2.5]] },
      { entity: entity.toReversed(), limits: [['producer_byte_rate', 1024]] },
    ]);
    expect(quotas()).toEqual([
      {
        entity: entity.toReversed(),
        limits: [
          ['producer_byte_rate', 1024],
          ['request_percentage', 2.5],
        ],
      },
    ]);
    await alter(cluster, [{ entity, limits: [['producer_byte_rate', null]] }]);
    expect(quotas()).toMatchObject([{ limits: [['request_percentage', 2.5]] }]);
    await alter(cluster, [{ entity, limits: [['request_percentage', null]] }]);
    expect(quotas()).toEqual([]);
  });

  test.each<[QuotaChange, string]>([
    [{ entity: [], limits: [] }, 'entity is empty'],
    [{ entity: [['planet', 'x']], limits: [] }, 'planet'],
    [
      {
        entity: [
          ['user', 'a'],
          ['user', 'b'],
        ],
        limits: [],
      },
      'twice',
    ],
    [
      {
        entity: [
          ['ip', '::1'],
          ['user', 'b'],
        ],
        limits: [],
      },
      'cannot be combined',
    ],
    [{ entity: [['ip', 'localhost']], limits: [] }, 'not an IP address'],
    [{ entity: [['user', 'a']], limits: [['connection_creation_rate', 1]] }, 'producer_byte_rate'],
    [{ entity: [['ip', null]], limits: [['producer_byte_rate', 1]] }, 'connection_creation_rate'],
    [{ entity: [['user', 'a']], limits: [['producer_byte_rate', 0]] }, 'greater than 0'],
    [{ entity: [['user', 'a']], limits: [['producer_byte_rate', 1.5]] }, 'whole number'],
  ])('are rejected if invalid: %j', async (change, sentence) => {
    const cluster = await FakeMetadataCluster.start({ brokers: 1 });
    expect(await alter(cluster, [change])).toMatchObject([
      { errorCode: 42, errorMessage: expect.stringContaining(sentence) },
    ]);
  });
});

describe('controller_mutation_rate', () => {
  test('rejects new clients and throttles old ones, through any broker', async () => {
    const cluster = await FakeMetadataCluster.start();
    await alter(cluster, [{ entity: [['user', 'alice']], limits: [['controller_mutation_rate', 1]] }]);
    const payer = { principal: 'User:alice', clientId: 'c', isStrict: true } as const;
    let made = 0;
    const create = async (at: number, changes: object = {}) => {
      const topic = { name: `t${made++}`, partitionCount: 20, replicationFactor: 3, assignments: [], configs: [] };
      const options = { validateOnly: false, timeoutMs: 10_000, payer: { ...payer, ...changes } };
      const [outcome] = await cluster.time.settle(cluster.broker(at).controller.createTopics([topic], options));
      return [outcome!.errorCode, Math.round((outcome!.waitMs ?? 0) / 1000)];
    };
    expect(await create(1)).toEqual([ErrorCode.NONE, 0]);
    expect(await create(2)).toEqual([ErrorCode.THROTTLING_QUOTA_EXCEEDED, 10]);
    expect(await create(2, { principal: 'User:bob' })).toEqual([ErrorCode.NONE, 0]);
    expect(await create(3, { isStrict: false })).toEqual([ErrorCode.NONE, 30]);
    await cluster.time.runFor(31_000);
    expect(await create(2)).toEqual([ErrorCode.NONE, 0]);
    expect(cluster.broker(3).controller.image.topics.size).toBe(4);
  });
});
