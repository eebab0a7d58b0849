import { readdirSync, readlinkSync } from 'node:fs';
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { InspectedCluster } from '../../../test/support/inspected-cluster.ts';
import { until } from '../../../test/support/until.ts';

test('brokers whose machines close under load release their files and ports, and restart with every record', async () => {
  const cluster = await InspectedCluster.start(3, { 'num.partitions': 1 });
  onTestFinished(() => cluster.close());
  const retry = { retries: 200, initialRetryTime: 50, maxRetryTime: 200 };
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING, retry });
  const producer = kafka.producer({ idempotent: true, retry });
  await producer.connect();
  const offsets: number[] = [];
  const sending = (async () => {
    while (offsets.length < 200) {
      const [sent] = await producer.send({ topic: 'orders', messages: [{ value: `${offsets.length}` }] });
      offsets.push(Number(sent!.baseOffset));
    }
  })();
  await until(() => offsets.length >= 10);
  if (process.platform === 'linux') expect(openFilesIn(cluster.dataDirectory(1))).not.toEqual([]);

  await Promise.all(cluster.ids.map((id) => cluster.killBroker(id)));
  expect(offsets.length).toBeLessThan(200);
  if (process.platform === 'linux')
    expect(cluster.ids.flatMap((id) => openFilesIn(cluster.dataDirectory(id)))).toEqual([]);

  await Promise.all(cluster.ids.map((id) => cluster.startBroker(id)));
  await sending;
  await producer.disconnect();
  expect(offsets).toEqual(Array.from({ length: 200 }, (_, offset) => offset));
  expect(cluster.failures).toEqual([]);
});

function openFilesIn(directory: string) {
  const paths = readdirSync('/proc/self/fd').map((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`);
    } catch {
      return '';
    }
  });
  return paths.filter((path) => path.startsWith(directory));
}
