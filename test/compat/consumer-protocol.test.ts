/** KIP-848 with @platformatic/kafka, beside kafkajs, as the command line and a test cluster's methods see it. */
import { Consumer, stringDeserializers } from '@platformatic/kafka';
import { expect, onTestFinished, test } from 'vitest';
import type { Cluster } from '../../src/testing/testing.d.cts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { clusterForTest, consume, kafkaOf } from '../support/testing-package.ts';
import { until } from '../support/until.ts';

const GROUP = 'billing';
const TOPIC = 'invoices';

async function join(cluster: Cluster, clientId: string, values: string[]): Promise<void> {
  const consumer = new Consumer({
    clientId,
    groupId: GROUP,
    groupProtocol: 'consumer',
    bootstrapBrokers: cluster.brokers,
    retries: 50,
    retryDelay: 50,
    maxWaitTime: 100,
    deserializers: stringDeserializers,
  });
  onTestFinished(() => consumer.close(true));
  const stream = await consumer.consume({ topics: [TOPIC], mode: 'committed', fallbackMode: 'earliest' });
  // A fetch that is under way when the consumer closes fails.
  stream.on('data', ({ value }) => values.push(value)).on('error', () => {});
}

test('a kafkajs group moves to the consumer protocol, and keeps its assignment through a failover', async () => {
  const cluster = await clusterForTest();
  const shell = { bootstrap: cluster.brokers };
  await cluster.createTopic(TOPIC, { partitions: 2 });
  const produce = async (round: number): Promise<void> => {
    await cluster.produce(
      TOPIC,
      [0, 1].map((partition) => ({ partition, value: `${round}/${partition}` })),
    );
    await cluster.waitForLag(GROUP);
  };
  const old = await consume(kafkaOf(cluster), GROUP, [TOPIC]);
  await cluster.waitForGroup(GROUP);
  await produce(1);
  const values: string[] = [];
  await join(cluster, 'first', values);
  await cluster.waitForGroup(GROUP, { members: 2 });
  await produce(2);
  expect([old.values.length, values.length]).toEqual([3, 1]);

  await old.consumer.disconnect();
  await join(cluster, 'second', values);
  await cluster.waitForGroup(GROUP, { members: 2 });
  const described = await flotillaJson(shell, 'groups', 'describe', GROUP);
  expect(described).toMatchObject({ type: 'consumer', state: 'Stable', protocolData: 'uniform' });
  expect((await runFlotilla(shell, 'groups', 'list')).output).toMatch(/billing +Stable +consumer +consumer +0/);
  const coordinator = await cluster.coordinator(GROUP);
  await cluster.restart(coordinator);
  await cluster.waitForGroup(GROUP, { members: 2 });
  expect(await flotillaJson(shell, 'groups', 'describe', GROUP)).toEqual(described);
});

test('a consumer whose session has expired joins again', async () => {
  const cluster = await clusterForTest({ brokers: 1 });
  await cluster.createTopic(TOPIC);
  const values: string[] = [];
  await join(cluster, 'only', values);
  await cluster.waitForGroup(GROUP);
  await cluster.expireSession(GROUP);
  await cluster.waitForGroup(GROUP);
  await cluster.produce(TOPIC, [{ value: 'after' }]);
  await until(() => values.includes('after'));
});
