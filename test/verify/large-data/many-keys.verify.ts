/** A compaction of several passes runs to its end, and a small topic beside it does not wait. */

import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { readAll } from '../../support/clients/consume-throughput.ts';
import { createTopic, type Endpoint, openConnection } from '../../support/clients/raw-client.ts';
import { metricTotal } from '../../support/metric-total.ts';
import { until } from '../../support/until.ts';
import { largeCluster } from './large-cluster.ts';

const KEYS = 20_000_000;
const RECORDS = 24_000_000;
const BATCH_RECORDS = 10_000;
const LAG_MS = 5_000;
const POLL_MS = 1_000;

async function writeKeys(broker: Endpoint, name: string): Promise<void> {
  const connection = await openConnection(broker);
  const value = Buffer.from('0123456789');
  for (let first = 0; first < RECORDS; first += BATCH_RECORDS) {
    const timestamp = Date.now();
    const recordAt = (_: unknown, at: number) => ({ timestamp, key: Buffer.from(`key-${(first + at) % KEYS}`), value });
    const records = encodeRecordBatch(Array.from({ length: BATCH_RECORDS }, recordAt));
    const body = { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
    const { responses } = await connection.request(produceApi, 7, body);
    expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(0);
  }
  connection.close();
}

test('20 million keys are compacted, and a small topic meanwhile within its lag plus a minute', async () => {
  const cluster = await largeCluster(1);
  await cluster.start();
  const broker = cluster.endpoints[0]!;
  const compact = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': `${LAG_MS}` };
  const large = await createTopic(broker, { name: 'large', partitions: 1, replicationFactor: 1 });
  const small = await createTopic(broker, { name: 'small', partitions: 1, replicationFactor: 1, configs: compact });
  await writeKeys(broker, 'large');
  await cluster.cli('topics', 'alter', 'large', ...Object.entries(compact).map(([name, value]) => `${name}=${value}`));
  await until(async () => (await metricTotal(cluster, 'log_cleaner_read_bytes_total')) > 0, undefined, POLL_MS);
  const beganMs = performance.now();
  const seconds = (): string => ((performance.now() - beganMs) / 1000).toFixed(0);

  const producer = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING }).producer();
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  await producer.send({ topic: 'small', messages: ['old', 'new'].map((value) => ({ key: 'key', value })) });
  await until(async () => (await readAll(small, 'small')).records === 1, LAG_MS + 60_000, POLL_MS);
  console.log(`The small topic is compacted after ${seconds()} s`);
  expect(await cluster.cli('doctor')).toContain('is compacting 1 partition: large-0');

  await until(async () => (await metricTotal(cluster, 'log_cleaner_behind_seconds')) === 0, undefined, POLL_MS);
  console.log(`The large topic is compacted after ${seconds()} s`);
  expect((await readAll(large, 'large')).records).toBe(KEYS);
}, 3_600_000);
