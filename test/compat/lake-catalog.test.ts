/** Export to a REST catalog, or to a bucket without a catalog. Logs and configs must not reveal secrets. */
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { TableMetadata } from '../../src/iceberg/table-metadata.ts';
import { FakeRestCatalog } from '../fakes/fake-rest-catalog.ts';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3 } from '../fakes/fake-s3.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, ConfigResourceTypes } = kafkajs;
const CLIENT_SECRET = 'the-secret-of-the-client';
const configEntries = [
  { name: 'iceberg.enable', value: 'true' },
  { name: 'iceberg.commit.interval.ms', value: '100' },
];

let bucket: FakeS3;
let server: FakeRestCatalog;
let cluster: InspectedCluster;
let admin: Admin;
let producer: Producer;

beforeEach(async () => {
  bucket = await FakeS3.start();
  server = await FakeRestCatalog.start(`s3://${FAKE_BUCKET}/tables`);
});
afterEach(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.close();
  await Promise.all([bucket.close(), server.stop()]);
});

async function start(properties: Record<string, string>): Promise<void> {
  cluster = await InspectedCluster.start(1, { 's3.endpoint': bucket.endpoint, ...properties });
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
  admin = kafka.admin();
  producer = kafka.producer();
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic: 'orders', configEntries }] });
}

const send = (count: number) =>
  producer.send({ topic: 'orders', messages: Array.from({ length: count }, (_, i) => ({ value: `${i}` })) });

function rowsIn(metadata: TableMetadata | undefined): number {
  return Number(metadata?.snapshots?.at(-1)?.summary['total-records'] ?? 0);
}

test('exports to a catalog that vends and renews bucket credentials, without revealing a secret', async () => {
  const keys = { 's3.access-key-id': FAKE_KEYS.accessKeyId, 's3.secret-access-key': FAKE_KEYS.secretAccessKey };
  let passes = 0;
  const newPass = () => {
    const config = { ...keys, 's3.session-token': `pass-${++passes}` };
    server.extras = { 'storage-credentials': [{ prefix: `s3://${FAKE_BUCKET}`, config }] };
  };
  newPass();
  bucket.onRequest = ({ headers }) =>
    headers['x-amz-security-token'] === `pass-${passes}` ? undefined : { status: 400, code: 'ExpiredToken' };
  let isTrusting = true;
  server.intercept = ({ url, body, authorization }) => {
    if (url.endsWith('/v1/oauth/tokens')) {
      expect(new URLSearchParams(body).get('client_secret')).toBe(CLIENT_SECRET);
      return { status: 200, body: { access_token: 'the-token' } };
    }
    if (isTrusting && authorization === 'Bearer the-token') return undefined;
    return { status: 401, body: { error: { type: 'NotAuthorized', message: `Not known: ${authorization}` } } };
  };
  await start({ 'iceberg.catalog.uri': server.uri, 'iceberg.catalog.credential': `flotilla:${CLIENT_SECRET}` });
  const rows = () => rowsIn(server.tables.get('kafka/orders'));
  await send(100);
  await until(async () => rows() === 100);
  newPass();
  await send(50);
  await until(async () => rows() === 150);

  isTrusting = false;
  await send(1);
  await until(async () => cluster.lines.some((line) => line.includes('Not known: Bearer …')));
  const broker = { type: ConfigResourceTypes.BROKER, name: '1' };
  const { resources } = await admin.describeConfigs({ resources: [broker], includeSynonyms: true });
  const entry = resources[0]!.configEntries.find(({ configName }) => configName === 'iceberg.catalog.credential');
  expect(entry).toMatchObject({ isSensitive: true, configValue: null });
  const shown = JSON.stringify([resources, cluster.lines, cluster.failures]);
  for (const secret of [CLIENT_SECRET, 'the-token', FAKE_KEYS.secretAccessKey, 'pass-']) {
    expect(shown).not.toContain(secret);
  }
});

test('the export waits while the bucket ignores conditional writes', async () => {
  bucket.ignoresConditions = true;
  await start({
    'iceberg.warehouse': `s3://${FAKE_BUCKET}/tables`,
    's3.access-key-id': FAKE_KEYS.accessKeyId,
    's3.secret-access-key': FAKE_KEYS.secretAccessKey,
  });
  await send(10);
  await until(async () => cluster.lines.some((line) => line.includes('it ignores If-None-Match: *')));
  expect([...bucket.objects.keys()]).toEqual([]);
  bucket.ignoresConditions = false;
  const versions = () => [...bucket.objects].filter(([key]) => key.endsWith('.metadata.json'));
  await until(async () => versions().some(([, { content }]) => rowsIn(JSON.parse(content.toString())) === 10));
});
