/** What a newcomer does first: `./cluster.sh start`, kafkajs, and a look at the metrics. */
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { metricTotal } from '../support/metric-total.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { until } from '../support/until.ts';

const VALUES = Array.from({ length: 100 }, (_, at) => `order ${at}`);

test('a kafkajs consumer gets what was produced in order after its leader is killed, and the metrics show both', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await cluster.command('start', '--no-console');
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });

  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  await producer.send({ topic: 'orders', messages: VALUES.map((value) => ({ key: 'a', value })) });
  await producer.disconnect();
  expect(await metricTotal(cluster, 'records_in_total')).toBe(VALUES.length);

  const pages = await Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
  const leader = 1 + pages.findIndex((page) => /^flotilla_partition_high_watermark\{.*"orders".*\} 100$/m.test(page));
  await cluster.command('kill', `${leader}`);
  const survivors = cluster.ids.filter((id) => id !== leader);
  await until(async () => (await metricTotal(cluster, 'partitions_under_replicated', survivors)) > 0);

  const consumer = kafka.consumer({ groupId: 'billing' });
  onTestFinished(() => consumer.disconnect());
  const received: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void received.push(`${message.value}`) });
  await until(() => received.length >= VALUES.length);
  expect(received).toEqual(VALUES);
});
