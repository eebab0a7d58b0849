import { setTimeout as sleep } from 'node:timers/promises';
import type { EachMessagePayload, Producer, Transaction } from 'kafkajs';
import { expect, test } from 'vitest';
import { SLOW, watchedConsumer } from '../../test/support/repaired-consumer.ts';
import { clusterForTest, connected, valuesIn } from '../../test/support/testing-package.ts';
import { until } from '../../test/support/until.ts';
import type { Cluster } from '../testing/testing.d.cts';
import { Kafka } from './kafkajs.ts';

type Position = Pick<EachMessagePayload, 'message'>;

async function clusterWith(...values: string[]) {
  const cluster = await clusterForTest({ brokers: 1, topics: { t: 1, out: 1 } });
  await cluster.produce(
    't',
    values.map((value) => ({ value })),
  );
  return cluster;
}

function producerOf({ brokers }: Cluster, transactionalId: string) {
  const transactionTimeout = transactionalId === 'hasty' ? 1000 : 600_000;
  const retry = { retries: 1, initialRetryTime: 10 };
  return connected(new Kafka({ brokers, logLevel: 0 }).producer({ transactionalId, transactionTimeout, retry }));
}

async function fill(transaction: Transaction, { message }: Position) {
  await transaction.send({ topic: 'out', messages: [{ value: message.value }] });
  const partitions = [{ partition: 0, offset: `${Number(message.offset) + 1}` }];
  await transaction.sendOffsets({ consumerGroupId: 'g', topics: [{ topic: 't', partitions }] });
  return transaction;
}

async function copy(producer: Producer, position: Position) {
  const transaction = await producer.transaction();
  try {
    await fill(transaction, position);
    await transaction.commit();
  } catch (error) {
    await transaction.abort();
    throw error;
  }
}

async function copier(cluster: Cluster, id: string, handle = copy) {
  const [producer, watched] = [
    await producerOf(cluster, id),
    await watchedConsumer(cluster, { client: { clientId: id } }),
  ];
  await watched.run({ autoCommit: false, eachMessage: (payload) => handle(producer, payload) });
  return { ...watched, producer };
}

function gate() {
  const state = { isReached: false, open: () => {}, pass: () => Promise.resolve() };
  const opened = new Promise<void>((resolve) => (state.open = resolve));
  state.pass = () => {
    state.isReached = true;
    return opened;
  };
  return state;
}

async function expectCopied(cluster: Cluster, ...values: string[]) {
  await cluster.produce('t', [{ value: 'last' }]);
  await expect.poll(() => valuesIn(cluster, 'out'), SLOW).toContain('last');
  expect(await valuesIn(cluster, 'out')).toEqual([...values, 'last']);
}

test('of two consumers in one process, only the one that has lost its partition is fenced', async () => {
  const cluster = await clusterWith('a');
  const [stuck, errors] = [gate(), [] as string[]];
  await copier(cluster, 'old', async (producer, position) => {
    await stuck.pass();
    await copy(producer, position).catch((error) => void errors.push(error.type));
  });
  await until(() => stuck.isReached);
  await cluster.expireSession('g');
  const successor = await copier(cluster, 'new');
  await expect.poll(() => successor.seen.values, SLOW).toEqual(['a']);
  stuck.open();
  await expect.poll(() => errors, SLOW).toEqual(['UNKNOWN_MEMBER_ID']);
  await expectCopied(cluster, 'a');
});

test('a new owner waits for the offsets of an open transaction', async () => {
  const cluster = await clusterWith('a');
  const stuck = gate();
  await copier(cluster, 'old', async (producer, position) => {
    const transaction = await fill(await producer.transaction(), position);
    await stuck.pass();
    await transaction.commit();
  });
  await until(() => stuck.isReached);
  await cluster.expireSession('g');
  const successor = await copier(cluster, 'new');
  await until(() => successor.seen.fetches > 2);
  stuck.open();
  await expectCopied(cluster, 'a');
});

test('a restarted instance does not wait for the transaction that its crash has left open', async () => {
  const cluster = await clusterWith('a');
  const crashed = await producerOf(cluster, 'same');
  await fill(await crashed.transaction(), { message: { value: Buffer.from('a'), offset: '0' } } as Position);
  await crashed.disconnect();
  await copier(cluster, 'same');
  await expectCopied(cluster, 'a');
});

test.each([
  ['lost', (cluster: Cluster) => cluster.loseAnswer({ api: 'EndTxn', times: Infinity })],
  ['rejected', (cluster: Cluster) => cluster.fail({ api: 'EndTxn', times: Infinity }, 'NOT_COORDINATOR')],
])('a handler that retries a commit whose responses are %s copies the record once', async (_, inflict) => {
  const cluster = await clusterWith('a');
  const fault = await inflict(cluster);
  await copier(cluster, 'only', (producer, position) =>
    copy(producer, position).catch(async () => {
      await fault.end();
      await copy(producer, position);
    }),
  );
  await expectCopied(cluster, 'a');
});

test('a handler that fails after its commit does not get the record again', async () => {
  const cluster = await clusterWith('a');
  let failures = 0;
  await copier(cluster, 'only', async (producer, position) => {
    await copy(producer, position);
    if (failures++ === 0) throw new Error('The handler has failed');
  });
  await expectCopied(cluster, 'a');
});

test('a consumer goes on after its transaction has timed out', async () => {
  const cluster = await clusterWith('a');
  const endMs = performance.now() + SLOW.timeout;
  let attempts = 0;
  await copier(cluster, 'hasty', async (producer, position) => {
    if (attempts++ > 0) return copy(producer, position);
    const transaction = await producer.transaction();
    try {
      while (performance.now() < endMs) await fill(transaction, position);
    } finally {
      await transaction.abort();
    }
  });
  await expectCopied(cluster, 'a');
});

test('records that were resolved before their transaction was fenced are delivered again', async () => {
  const cluster = await clusterWith('a');
  const producer = await producerOf(cluster, 'only');
  const { consumer } = await watchedConsumer(cluster);
  await cluster.fail({ api: 'Produce', topic: 'out' }, 'INVALID_PRODUCER_EPOCH');
  await consumer.run({
    autoCommit: false,
    async eachBatch({ batch, resolveOffset }) {
      for (const message of batch.messages) {
        resolveOffset(message.offset);
        await copy(producer, { message });
      }
    },
  });
  await expectCopied(cluster, 'a');
});

test('a handler that is slower than the session timeout commits', async () => {
  const properties = { 'group.min.session.timeout.ms': 500 };
  const cluster = await clusterForTest({ brokers: 1, topics: { t: 1, out: 1 }, properties });
  await cluster.produce('t', [{ value: 'a' }]);
  const producer = await producerOf(cluster, 'slow');
  const { run } = await watchedConsumer(cluster, { sessionTimeout: 1000 });
  await run({ autoCommit: false, eachMessage: (position) => sleep(2000).then(() => copy(producer, position)) });
  await expect.poll(() => valuesIn(cluster, 'out'), SLOW).toEqual(['a']);
});

test('records that are discarded with a fenced transaction are delivered again, without a rebalance', async () => {
  const cluster = await clusterWith('a');
  const buffer: Position[] = [];
  const { producer, consumer, seen } = await copier(cluster, 'only', async (_, position) => void buffer.push(position));
  await until(() => buffer.length === 1);
  consumer.pause([{ topic: 't' }]);
  await cluster.rebalance('g');
  await until(() => seen.assignments.length === 2);
  consumer.seek({ topic: 't', partition: 0, offset: '1' });
  consumer.resume([{ topic: 't' }]);
  await cluster.produce('t', [{ value: 'b' }]);
  await until(() => buffer.length === 2);
  await expect(copy(producer, buffer.splice(0)[0]!)).rejects.toThrow('Abort the transaction');
  await expect.poll(() => buffer.map(({ message }) => `${message.value}`), SLOW).toEqual(['a', 'b']);
  expect(seen.assignments).toHaveLength(2);
});

test('a transaction that waits for more records does not hold up its group after a rebalance', async () => {
  const cluster = await clusterWith('a');
  let open: Transaction | undefined;
  const { seen } = await copier(cluster, 'only', async (producer, position) => {
    const transaction = open ?? (await producer.transaction());
    open = undefined;
    try {
      await fill(transaction, position);
      if (`${position.message.value}` === 'last') await transaction.commit();
      else open = transaction;
    } catch {
      await transaction.abort();
    }
  });
  await until(() => open !== undefined);
  await cluster.rebalance('g');
  await until(() => seen.assignments.length === 2);
  await expectCopied(cluster, 'a');
});

test('offsets can be committed after the consumer has stopped, and in another cluster', async () => {
  const [cluster, other] = [await clusterWith('a'), await clusterWith('a')];
  const [mirror, positions] = [await producerOf(other, 'mirror'), [] as Position[]];
  const { consumer, producer, committed } = await copier(cluster, 'only', async (_, position) => {
    await copy(mirror, position);
    positions.push(position);
  });
  await until(() => positions.length > 0);
  await consumer.stop();
  await copy(producer, positions[0]!);
  expect([await committed(), await valuesIn(other, 'out')]).toEqual([[1], ['a']]);
});
