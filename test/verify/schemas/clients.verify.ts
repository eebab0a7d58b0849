/** Three registry clients write to one topic in each format, and each reads what the others wrote. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { SchemaRegistry } from '@kafkajs/confluent-schema-registry';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../../../src/testing/testing.d.cts';
import { runFlotilla } from '../../support/run-flotilla.ts';
import { avroRecord } from '../../support/schema-helpers.ts';
import { startCluster } from '../../support/testing-package.ts';
import { until } from '../../support/until.ts';

const SCHEMAS = {
  AVRO: JSON.stringify(avroRecord('Order', { writer: 'string', cents: 'int' }, { namespace: 'shop' })),
  JSON: JSON.stringify({
    title: 'Order',
    type: 'object',
    properties: { writer: { type: 'string' }, cents: { type: 'integer' } },
  }),
  PROTOBUF: 'syntax = "proto3"; package shop; message Order { string writer = 1; int32 cents = 2; }',
};

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(() => cluster.stop());

const run = (command: string, file: string, ...words: string[]) =>
  execFileSync(command, [join(import.meta.dirname, file), ...words], { encoding: 'utf8', timeout: 60_000 });
const python = (...words: string[]) =>
  run('schemas-python', 'python_client.py', cluster.brokers.join(), cluster.schemaRegistries[1]!, ...words);
const confluent = (...words: string[]) =>
  run('schemas-confluent-js', 'confluent-client.cjs', cluster.schemaRegistries[2]!, ...words);

test.each(Object.entries(SCHEMAS))('%s', async (format, schema) => {
  const topic = format.toLowerCase();
  const flotilla = async (...words: string[]) => (await runFlotilla({ bootstrap: cluster.brokers }, ...words)).output;
  await flotilla('topics', 'create', topic, '--partitions', '1');
  const kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
  const [producer, consumer] = [
    kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner }),
    kafka.consumer({ groupId: `${topic}-js` }),
  ];
  await Promise.all([producer.connect(), consumer.connect()]);
  const registry = new SchemaRegistry({ host: cluster.schemaRegistry });

  python('write', format, topic, schema);
  const { id } = await registry.register({ type: format, schema } as never, { subject: `${topic}-value` });
  const values = [
    Buffer.from(confluent('write', format, topic, schema), 'hex'),
    await registry.encode(id, { writer: 'kafkajs', cents: 1250 }),
  ];
  await producer.send({ topic, messages: values.map((value) => ({ value })) });

  const stored: Buffer[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void stored.push(message.value!) });
  await until(() => stored.length === 3);
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  const expected = ['python', 'confluent', 'kafkajs'].map((writer) => ({ writer, cents: 1250 }));
  const lines = (await flotilla('consume', topic, '--decode')).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toEqual(expected);
  const fresh = new SchemaRegistry({ host: cluster.schemaRegistry });
  expect(await Promise.all(stored.map((value) => fresh.decode(value)))).toMatchObject(expected);
  // kafkajs's client writes Protobuf without the message indexes, so Confluent's clients cannot read it.
  const count = format === 'PROTOBUF' ? 2 : 3;
  const hex = stored.slice(0, count).map((value) => value.toString('hex'));
  expect(JSON.parse(confluent('read', format, topic, ...hex))).toMatchObject(expected.slice(0, count));
  expect(JSON.parse(python('read', format, topic, `${count}`))).toEqual(expected.slice(0, count));
});
