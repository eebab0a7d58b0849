/** `flotilla schemas`, records with schemas, typed tables, and schemas that move to another cluster. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { FolderCatalog } from '../../src/iceberg/folder-catalog.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock } from '../../src/node/node-time.ts';
import type { Configs } from '../../src/testing/testing.d.cts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { ownFiles } from '../support/own-files.ts';
import { registryHttp } from '../support/registry-http.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { avroRecord } from '../support/schema-helpers.ts';
import { until } from '../support/until.ts';

const LARGE = '9007199254740993';
const folder = mkdtempSync(join(tmpdir(), 'flotilla-schemas-'));
const bucket = `file://${folder}/bucket`;
const PROPERTIES = { 'iceberg.warehouse': `${folder}/lake`, 'remote.storage.url': bucket };
let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, PROPERTIES);
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

const flotilla = async (line: string, at = cluster) => (await runFlotilla(at, ...line.split(' '))).output;
const http = (at: InspectedCluster) => registryHttp(at.registryUrls()[0]!);

function file(name: string, content: unknown): string {
  writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(folder, name);
}

function produce(line: string, input: string, at = cluster): Promise<string> {
  const stdin = vi.spyOn(process, 'stdin', 'get');
  stdin.mockReturnValue(Readable.from([Buffer.from(input)]) as typeof process.stdin);
  return flotilla(`produce ${line}`, at).finally(() => stdin.mockRestore());
}

async function otherCluster(properties: Configs = {}): Promise<InspectedCluster> {
  const other = await InspectedCluster.start(1, properties);
  onTestFinished(() => other.close());
  return other;
}

async function rowsOf(name: string) {
  const store = await FolderObjectStore.open(`${folder}/lake`);
  const catalog = new FolderCatalog({ store, warehouse: '', environment: { clock: nodeClock, random: nodeRandom } });
  const rows = [];
  for await (const { content } of ownFiles(catalog, { namespace: ['kafka'], name })) rows.push(...content.rows());
  return rows.sort((one, other) => Number(one._kafka_offset) - Number(other._kafka_offset));
}

const order = (...more: object[]) => ({
  type: 'record',
  name: 'Order',
  fields: [{ name: 'id', type: 'long' }, ...more],
});

test('check names the field and the version that a file breaks', async () => {
  const first = file('first.avsc', order());
  expect(await flotilla(`schemas register ${first} --topic orders`)).toContain('version 1 of orders-value, with id 1');
  const broken = file('broken.avsc', order({ name: 'note', type: 'string' }));
  await expect(flotilla(`schemas check ${broken} --topic orders`)).rejects.toMatchObject({
    message: expect.stringContaining('is not compatible with orders-value (BACKWARD)'),
    output: expect.stringMatching(/^error: .*Order\.note.*version 1/),
  });
});

test('records are produced and printed with exact 64-bit numbers, and become typed rows as the schema evolves', async () => {
  const configs = ['enable=true', 'mode=schema', 'commit.interval.ms=100'].map((each) => `--config iceberg.${each}`);
  await flotilla(`topics create orders ${configs.join(' ')}`);
  await produce('orders --schema orders-value', `{"id":${LARGE}}\n`);
  await until(async () => (await rowsOf('orders')).length === 1);
  const tags = { name: 'tags', type: { type: 'array', items: 'int' }, default: [] };
  await flotilla(`schemas register ${file('second.avsc', order(tags))} --topic orders`);
  await produce('orders --schema orders-value', '{"id":2,"tags":[7,8]}\n');
  await expect(produce('orders --schema orders-value', '{"id":"two"}\n')).rejects.toThrow(/id.*long/);
  expect(await flotilla('consume orders --limit 2 --decode')).toBe(`{"id":${LARGE}}\n{"id":2,"tags":[7,8]}\n`);
  await until(async () => (await rowsOf('orders')).length === 2);
  expect(await rowsOf('orders')).toMatchObject([
    { id: BigInt(LARGE), _kafka_schema_id: 1 },
    { tags: [7, 8], _kafka_schema_id: 2 },
  ]);
  expect(await flotilla('schemas diff orders-value')).toMatch(/^\+.*"tags"/m);
});

test('import keeps ids, references, deletions and levels, from a URL or a file, and can be repeated', async () => {
  const money = file('money.proto', 'syntax = "proto3"; message Money { int64 cents = 1; }');
  const price = file('price.proto', 'syntax = "proto3"; import "money.proto"; message Price { Money net = 1; }');
  await flotilla(`schemas register ${money} --subject z-money`);
  await flotilla(`schemas register ${price} --subject a-price --reference money.proto=z-money`);
  await flotilla('schemas delete orders-value 1 --yes');
  await flotilla('schemas config a-price --compatibility full');
  const exported = await flotilla('schemas export');
  for (const source of [`--from ${cluster.registryUrls()[0]}`, `--from-file ${file('export.json', exported)}`]) {
    const other = await otherCluster();
    expect(await flotilla(`schemas import ${source}`, other)).toBe('Imported 4 versions of 3 subjects\n');
    expect(await flotilla(`schemas import ${source}`, other)).toContain('4 were here already');
    expect(await flotilla('schemas export', other)).toBe(exported);
    expect(await http(other).register('new', '"int"')).toMatchObject({ id: 5 });
  }
});

test('import replays a _schemas topic, and refuses an id that means another schema here', async () => {
  const schema = (subject: string, version: number, id: number, type: string | null) => ({
    key: JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 }),
    value: type && JSON.stringify({ subject, version, id, schema: `"${type}"`, deleted: false }),
  });
  const config = { key: '{"keytype":"CONFIG","subject":"a"}', value: '{"compatibilityGroup":"major","alias":null}' };
  const other = await otherCluster();
  for (const at of [cluster, other]) {
    await flotilla('topics create _schemas', at);
    const kafka = new Kafka({ brokers: at.bootstrap, logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    const messages = [schema('a', 1, 2, 'int'), schema('b', 1, 40, 'long'), schema('b', 1, 40, null)];
    await producer.send({
      topic: '_schemas',
      messages: [{ key: '{"keytype":"NOOP"}', value: null }, config, ...messages],
    });
    await producer.disconnect();
  }
  await expect(flotilla('schemas import --from-topic _schemas')).rejects.toThrow('id 2, which means another schema');
  expect(await flotilla('schemas import --from-topic _schemas --json', other)).toContain(
    'subject a is copied without compatibilityGroup, which',
  );
  expect(await flotillaJson(other, 'schemas', 'list')).toMatchObject([{ subject: 'a', id: 2 }]);
  expect(await http(other).register('new', '"long"')).toMatchObject({ id: 41 });
});

test('commands take the Protobuf message from a flag or the topic, and decode nothing by a guess', async () => {
  const text = 'syntax = "proto3"; message Address { string street = 1; } message Sale { string id = 1; }';
  await flotilla(`schemas register ${file('sales.proto', text)} --topic sales`);
  const { id } = await flotillaJson<{ id: number }>(cluster, 'schemas', 'show', 'sales-value');
  const unindexed = `\0\0\0\0${String.fromCharCode(id)}\n\x03s-1`;
  await flotilla('topics create sales');
  await produce('sales --schema sales-value --message Sale', '{"id":"s-0"}\n');
  expect(await flotilla('consume sales --decode')).toContain('{"id":"s-0"}');
  await produce('sales --input whole', unindexed);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  expect(await flotilla('consume sales --decode')).toContain('{"@unknown":{"1":[{"bytes":"cy0x"}]}}');
  expect(stderr.mock.calls.join()).toContain('Set --message or the topic config iceberg.schema.message');
  expect(await flotilla('consume sales --message Sale')).toContain('{"id":"s-1"}');
  await flotilla('topics alter sales iceberg.schema.message=Sale');
  await produce('sales --schema sales-value', '{"id":"s-2"}\n');
  expect(await flotilla('consume sales --decode')).toContain('{"id":"s-1"}\n{"id":"s-2"}');

  await flotilla('topics create bare --config iceberg.schema.subject=orders-value');
  await produce('bare --input whole', unindexed);
  expect(await flotilla('consume bare --message Sale')).toContain(unindexed);
});

test('with schema.registry.url, commands read that registry and do not change it', async () => {
  const other = await otherCluster({ 'schema.registry.url': cluster.registryUrls()[0]! });
  await flotilla('topics create prices', other);
  await produce('prices --schema a-price', `{"net":{"cents":${LARGE}}}\n`, other);
  expect(await flotilla('consume prices --limit 1 --decode', other)).toContain(LARGE);
  await expect(flotilla('schemas delete a-price --yes', other)).rejects.toThrow('Make the change there');
});

test('a restored cluster has the schemas of its point, gives out no later id, and sets later rows aside', async () => {
  const exported = await flotilla('schemas export');
  const { point } = await flotillaJson<{ point: { number: number } }>(cluster, 'backup', 'now');
  const stock = { name: 'stock', type: { type: 'map', values: 'int' }, default: {} };
  const { id: lost } = await http(cluster).register('orders-value', order(stock));
  await produce('orders --schema orders-value', '{"id":3,"stock":{"a":1}}\n');
  await until(async () => (await rowsOf('orders')).length === 3);
  await cluster.stopBroker(1);

  const other = await otherCluster(PROPERTIES);
  await flotilla(`restore --from ${bucket} --point ${point.number} --replication-factor 1 --take-over`, other);
  expect(await flotilla('schemas export', other)).toBe(exported);
  expect(await flotilla('consume orders --limit 1 --decode', other)).toContain(LARGE);
  expect((await http(other).register('orders-value', order())).id).toBe(1);
  expect((await http(other).register('new', avroRecord('New', {}))).id).toBeGreaterThan(lost);
  await produce('orders --schema orders-value', '{"id":4}\n', other);
  await expect.poll(() => rowsOf('orders'), { timeout: 30_000 }).toMatchObject([{}, { id: 2 }, { id: 4 }]);
  expect(await rowsOf('orders__superseded')).toMatchObject([{ id: 3, stock: [{ value: 1 }], _kafka_schema_id: lost }]);
});
