import { expect, test } from 'vitest';
import {
  clusterForTest,
  commitOffset,
  connected,
  consume,
  kafkaOf,
  valuesIn,
} from '../../../test/support/testing-package.ts';

test('skips add up for the records that were stored before them, and a consumer notices nothing', async () => {
  const cluster = await clusterForTest({ topics: { orders: 1, kept: { configs: { 'retention.ms': -1 } } } });
  const { values, memberIds } = await consume(kafkaOf(cluster), 'billing', ['orders'], true);
  await cluster.produce('kept', [{ value: 'always' }]);
  const left = [];
  for (const value of ['a', 'b', 'c']) {
    await cluster.produce('orders', [{ value }]);
    await cluster.waitForLag('billing');
    await cluster.advanceTime('3d');
    left.push((await valuesIn(cluster, 'orders')).join(''));
  }
  expect(left).toEqual(['a', 'ab', 'bc']);
  expect([values, memberIds.length, await valuesIn(cluster, 'kept')]).toEqual([['a', 'b', 'c'], 1, ['always']]);
});

test.each([1, 3])(
  'compaction on %i brokers respects its minimum lag and the retention of tombstones',
  async (brokers) => {
    const configs = { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000 };
    const cluster = await clusterForTest({ brokers, topics: { users: { configs } } });
    await cluster.produce('users', [
      { key: 'ada', value: 'old' },
      { key: 'bob', value: 'gone' },
      { key: 'bob', value: null },
      { key: 'ada', value: 'new' },
    ]);
    const left = [];
    for (const by of ['59m', '2m', '23h', '2h'] as const) {
      await cluster.advanceTime(by);
      left.push(await valuesIn(cluster, 'users'));
    }
    expect(left).toEqual([['old', 'gone', null, 'new'], [null, 'new'], [null, 'new'], ['new']]);
  },
);

test('the offsets of an empty group and an idle transactional id expire, also with a broker down', async () => {
  const cluster = await clusterForTest({ topics: { orders: 1 } });
  await cluster.kill(1);
  const producer = await connected(kafkaOf(cluster).producer({ transactionalId: 't' }));
  const send = async () => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] });
    await transaction.commit();
  };
  await send();
  const admin = await connected(kafkaOf(cluster).admin());
  await commitOffset(cluster, 'billing', 'orders', 1);
  await cluster.advanceTime('6d');
  expect(await admin.fetchOffsets({ groupId: 'billing' })).toHaveLength(1);
  await cluster.advanceTime('2d');
  expect(await admin.fetchOffsets({ groupId: 'billing' })).toEqual([]);
  await expect(send()).rejects.toThrow('not currently assigned');
});

test('it never resolves before the deletions that it has started, even in a busy thread', async () => {
  const topics = { orders: 1, users: { configs: { 'cleanup.policy': 'compact' } } };
  const skipRepeatedly = async (brokers: number) => {
    const cluster = await clusterForTest({ brokers, topics });
    for (let round = 0; round < 10; round++) {
      await cluster.produce(round % 2 === 0 ? 'users' : 'orders', [{ key: 'ada', value: `${round}` }]);
      await cluster.advanceTime('8d');
      expect([await valuesIn(cluster, 'orders'), await cluster.records('users')]).toMatchObject([[], { length: 1 }]);
    }
  };
  await Promise.all([1, 1, 3].map(skipRepeatedly));
});
