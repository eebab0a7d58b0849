import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  clusterForTest,
  connected,
  consume,
  kafkaOf,
  PATIENT,
  startCluster,
  valuesIn,
} from '../../../test/support/testing-package.ts';
import type { Cluster } from '../testing.d.cts';

const ONCE = { retry: { retries: 0 } };
const order = (value: string) => ({ topic: 'orders', messages: [{ value }] });

const FAULTS: Record<string, (cluster: Cluster, broker: number) => Promise<{ end(): Promise<void> }>> = {
  kill: (cluster, broker) => cluster.kill(broker).then(() => ({ end: () => cluster.restart(broker) })),
  pause: (cluster, broker) => cluster.pause(broker),
  partition: (cluster, broker) => cluster.partition([broker]),
  fullDisk: (cluster, broker) => cluster.fullDisk(broker),
};

describe('faults of brokers', () => {
  test.each(Object.keys(FAULTS))(
    'after %s another broker leads, and after its end the first is in sync',
    async (name) => {
      const cluster = await clusterForTest({ topics: { orders: 1 } });
      await cluster.produce('orders', [{ value: 'before' }]);
      const first = await cluster.leader('orders');
      const fault = await FAULTS[name]!(cluster, first);
      expect(await cluster.leader('orders')).not.toBe(first);
      await cluster.produce('orders', [{ value: 'during' }]);
      await cluster.createTopic('more', 3);
      await fault.end();
      await cluster.kill((first % 3) + 1);
      await cluster.produce('orders', [{ value: 'after' }]);
      expect(await valuesIn(cluster, 'orders')).toEqual(['before', 'during', 'after']);
    },
  );

  test('any faults at the same time resolve, and lose no record', async () => {
    const fault = fc.tuple(fc.constantFrom(...Object.keys(FAULTS)), fc.integer({ min: 1, max: 3 }));
    const faults = fc.uniqueArray(fault, { minLength: 2, selector: ([, broker]) => broker });
    const property = fc.property(faults, fc.boolean(), async (chosen, isReversed) => {
      const cluster = await startCluster({ topics: { orders: 1, lone: { partitions: 3, replicas: 1 } } });
      try {
        await cluster.produce('orders', [{ value: 'before' }]);
        const begun = [];
        for (const [name, broker] of chosen) begun.push(await FAULTS[name]!(cluster, broker));
        for (const { end } of isReversed ? begun.reverse() : begun) await end();
        await cluster.produce('orders', [{ value: 'after' }]);
        expect(await valuesIn(cluster, 'orders')).toEqual(['before', 'after']);
      } finally {
        await cluster.stop();
      }
    });
    await fc.assert(property, { numRuns: 6, endOnFailure: true });
  });

  test('kafkajs goes on through the death of the coordinator and a rolling restart', async () => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster).producer({ idempotent: true }));
    const { values } = await consume(kafkaOf(cluster), 'billing', ['orders'], true);
    await cluster.waitForGroup('billing');
    const coordinator = await cluster.coordinator('billing');
    await cluster.kill(coordinator);
    expect(await cluster.coordinator('billing')).not.toBe(coordinator);
    for (const [at, broker] of [coordinator, 1, 2, 3].entries()) {
      await producer.send(order(`${at}`));
      await cluster.waitForLag('billing', 0, { timeout: '90s' });
      await cluster.restart(broker);
    }
    expect([await valuesIn(cluster, 'orders'), [...new Set(values)]]).toEqual([[...'0123'], [...'0123']]);
  });

  test.each([1, 2, 3])('kafkajs with only broker %i as its bootstrap server survives each kill', async (seed) => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const kafka = kafkaOf(cluster, { brokers: [cluster.brokers[seed - 1]!] });
    const producer = await connected(kafka.producer());
    await producer.send(order('0'));
    for (const broker of [seed, 3, 1]) {
      await cluster.kill(broker);
      await producer.send(order(`${broker}`));
      await cluster.restart(broker);
    }
    expect(await valuesIn(cluster, 'orders')).toEqual(['0', `${seed}`, '3', '1']);
  });

  test("kafkajs's admin reaches every broker after it has asked about a topic", async () => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const admin = await connected(kafkaOf(cluster).admin());
    for (const name of '123123') {
      await admin.fetchTopicOffsets('orders');
      const resources = [{ type: 4, name, configNames: ['node.id'] }];
      const described = await admin.describeConfigs({ resources, includeSynonyms: false });
      expect(described.resources[0]!.configEntries).toMatchObject([{ configValue: name }]);
    }
  });

  test('without a majority nothing is acknowledged', async () => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster, { ...ONCE, requestTimeout: 500 }).producer());
    expect((await cluster.partition([1], [2], [3])).hits).toBe(3);
    await expect(producer.send(order('a'))).rejects.toThrow();
    await expect(cluster.createTopic('more')).rejects.toThrow('No majority');
    await expect(cluster.partition([1, 2, 3])).rejects.toThrow('separate no brokers');
    await expect(cluster.kill(0)).rejects.toThrow('There is no broker 0. The ids are 1, 2, 3');
    await expect(cluster.kill(Promise.resolve(1) as never)).rejects.toThrow('await');
  });

  test.each(['pause', 'slowDisk'] as const)('%s holds a send until its end', async (name) => {
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster).producer());
    const fault = await cluster[name](1, '1h');
    const events: string[] = [];
    const sent = producer.send(order('a')).then(() => events.push('acknowledged'));
    await expect.poll(() => fault.hits, { timeout: 60_000 }).toBeGreaterThan(0);
    await expect(cluster.waitForRecords('orders', 1, { timeout: 100 })).rejects.toThrow('Gave up');
    events.push('end');
    await Promise.all([fault[Symbol.asyncDispose](), sent]);
    expect(events).toEqual(['end', 'acknowledged']);
  });

  test('kill() does not wait for an election that a slow disk prevents', async () => {
    const cluster = await clusterForTest({ topics: { orders: 3 }, properties: { 'raft.election.timeout.ms': 300 } });
    const fault = await cluster.slowDisk(1, '1s');
    await cluster.kill(3);
    await fault.end();
    for (const partition of [0, 1, 2]) expect([1, 2]).toContain(await cluster.leader('orders', partition));
  });

  test('a lone broker with a full disk rejects records until it has space', async () => {
    const cluster = await clusterForTest({ properties: PATIENT, brokers: 1, topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster, ONCE).producer());
    const fault = await cluster.fullDisk(1);
    await expect(producer.send({ ...order('a'), timeout: 200 })).rejects.toThrow();
    await fault.end();
    await producer.send(order('b'));
    expect(await valuesIn(cluster, 'orders')).toEqual(['b']);
  });
});

describe('faults of requests', () => {
  test('a failed Produce is not executed, and other topics and the methods of the cluster are spared', async () => {
    const cluster = await clusterForTest({ topics: { orders: 1, other: 1 }, properties: PATIENT });
    const producer = await connected(kafkaOf(cluster, ONCE).producer());
    const fault = await cluster.fail({ api: 'Produce', topic: 'orders', times: 2 }, 'MESSAGE_TOO_LARGE');
    await cluster.produce('orders', [{ value: 'own' }]);
    const other = { ...order('other'), topic: 'other' };
    await producer.send(other);
    expect(fault.hits).toBe(0);
    await expect(producer.send(order('a'))).rejects.toThrow('larger than');
    await expect(producer.sendBatch({ topicMessages: [order('b'), other] })).rejects.toThrow('larger than');
    await producer.send(order('c'));
    expect([fault.hits, await valuesIn(cluster, 'orders')]).toEqual([2, ['own', 'c']]);
    expect(await valuesIn(cluster, 'other')).toEqual(['other', 'other']);
    await expect(cluster.fail({ api: 'Produce' }, 'TOO_LARGE')).rejects.toThrow("one of Kafka's errors");
  });

  test.each([
    [false, ['a', 'a']],
    [true, ['a']],
  ])('after a lost response, a producer with idempotent: %s has stored %j', async (idempotent, stored) => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster).producer({ idempotent }));
    const fault = await cluster.loseAnswer({ api: 'Produce' });
    await producer.send(order('a'));
    expect([fault.hits, await valuesIn(cluster, 'orders')]).toEqual([1, stored]);
  });

  test.each([
    ['Fetch', 'NOT_LEADER_OR_FOLLOWER', []],
    ['OffsetCommit', 'REBALANCE_IN_PROGRESS', ['a']],
  ] as const)('a consumer keeps its lag while each %s fails', async (api, error, consumed) => {
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1 } });
    const { values } = await consume(kafkaOf(cluster), 'billing', ['orders'], true);
    await cluster.waitForGroup('billing');
    const fault = await cluster.fail({ api, topic: 'orders', times: Number.POSITIVE_INFINITY }, error);
    await cluster.produce('orders', [{ value: 'a' }]);
    await expect(cluster.waitForLag('billing', 0, { timeout: 200 })).rejects.toThrow('Gave up');
    await expect.poll(() => fault.hits, { timeout: 60_000 }).toBeGreaterThan(1);
    expect([...new Set(values)]).toEqual(consumed);
    const lost = await cluster.loseAnswer({ api });
    await fault.end();
    await cluster.waitForLag('billing', 0, { timeout: '60s' });
    expect(lost.hits).toBe(1);
  });

  test('a transaction stays open when its commit fails, and is committed when only the response is lost', async () => {
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster).producer({ transactionalId: 't' }));
    const transaction = await producer.transaction();
    await transaction.send(order('a'));
    await cluster.loseAnswer({ api: 'EndTxn' });
    await expect(transaction.commit()).rejects.toThrow('Closed connection');
    const next = await (await connected(kafkaOf(cluster).producer({ transactionalId: 't' }))).transaction();
    await next.send(order('b'));
    await cluster.fail({ api: 'EndTxn' }, 'INVALID_PRODUCER_EPOCH');
    await expect(next.commit()).rejects.toThrow('old epoch');
    expect(await valuesIn(cluster, 'orders')).toEqual(['a']);
  });
});
