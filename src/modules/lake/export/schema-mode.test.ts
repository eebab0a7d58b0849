/** Which schema reads a record, from the topic's configs to the rows, rejects and replays. */
import avsc from 'avsc';
import { expect, onTestFinished, test } from 'vitest';
import { DirectCatalog } from '../../../../test/fakes/direct-catalog.ts';
import { FAKE_TOPIC, fakeRecordSource } from '../../../../test/fakes/fake-record-source.ts';
import { ownFiles } from '../../../../test/support/own-files.ts';
import { avroRecord } from '../../../../test/support/schema-helpers.ts';
import { RegistryClient, type VersionJson } from '../../../admin-api/registry-client.ts';
import { resolveTopicSettings } from '../../../broker/config/topic-config.ts';
import type { Row } from '../../../parquet/parquet-reader.ts';
import { withFraming } from '../../../schemas/record-framing.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import type { SchemaType } from '../../../std/schema-source.ts';
import { InlineEncoder } from './encoding/inline-encoder.ts';
import { Lake } from './lake.ts';

const BARE = { 'iceberg.schema.subject': 'sales' };
const SHOP = 'syntax = "proto3"; package shop; message Address { string street = 1; } message Order { string id = 1; }';
const ORDER = Buffer.from('\x0a\x03o-1');
const sale = (fields: Record<string, unknown>) => avroRecord('Sale', fields);
const avro = (schema: object, value: object) => avsc.Type.forSchema(schema as avsc.Schema).toBuffer(value);
const envelope = (fields: object[], payload: object) =>
  Buffer.from(JSON.stringify({ schema: { type: 'struct', fields }, payload }));

function setUp(configs: Record<string, string> = {}, { hasRegistry = true } = {}) {
  const vendor = new DirectCatalog({});
  const catalog = vendor.connect();
  const records: { key: Uint8Array | null; value: Uint8Array | null }[] = [];
  const versions: VersionJson[] = [];
  const all = new Map(Object.entries({ 'iceberg.mode': 'schema', ...configs }));
  const cluster: { hasDebeziumTypes?: boolean } = {};
  const registry = new RegistryClient(async ({ path }) => {
    const [, kind, subject, id, version] = path.split('?')[0]!.split('/');
    const own = versions.filter((each) => each.subject === subject);
    const ofSubject = version ? own.at((Number(version) || 0) - 1) : own.map((each) => each.version);
    const found = kind === 'schemas' ? versions[Number(id) - 1] : ofSubject;
    return { status: found ? 200 : 404, body: JSON.stringify(found ?? { error_code: 40_403 }) };
  });
  const lake = new Lake({
    ownership: { clusterId: 'cluster', refusal: () => undefined, predecessor: () => undefined },
    namespace: ['kafka'],
    catalog,
    encoder: new InlineEncoder(),
    registry: hasRegistry ? registry : undefined,
    environment: vendor.machine,
    log: SILENT_LOG,
    topics() {
      const { icebergExport } = resolveTopicSettings(all, new Map(), { fileValues: new Map() });
      return [{ ...FAKE_TOPIC, partitionCount: 1, settings: { ...icebergExport, ...cluster } }];
    },
    source: () => fakeRecordSource(records),
    examineWarehouse: async () => {},
  });
  onTestFinished(() => lake.stop());

  /** The row of the last record, or the reason why it is a reject. */
  async function last(): Promise<unknown> {
    const rows: Row[] = [];
    for (const name of ['orders', 'orders__rejects'])
      for await (const { content } of ownFiles(catalog, { namespace: ['kafka'], name })) rows.push(...content.rows());
    expect(rows).toHaveLength(records.length);
    const row = rows.find((each) => (each._kafka_offset ?? each.offset) === records.length - 1)!;
    return JSON.parse(JSON.stringify(row.reason ?? row), (_, cell) =>
      cell?.type === 'Buffer' ? Buffer.from(cell.data).toString() : cell,
    );
  }

  async function set(name: string, value: string): Promise<void> {
    all.set(name, value);
    await vendor.time.runFor(11_000);
  }

  return {
    cluster,
    set,
    register(schema: object | string, schemaType: SchemaType = 'AVRO', subject = 'sales'): number {
      const version = versions.filter((each) => each.subject === subject).length + 1;
      const text = typeof schema === 'string' ? schema : JSON.stringify(schema);
      return versions.push({ schema: text, schemaType, subject, version, id: versions.length + 1 });
    },
    async send(value: Uint8Array | null, key: Uint8Array | null = null): Promise<unknown> {
      if (records.push({ key, value }) === 1) lake.start();
      await vendor.time.runFor(21_000);
      return last();
    },
    /** The last record must be a reject that names the config. */
    async replayWith(name: string, value: string): Promise<unknown> {
      expect(await last()).toEqual(expect.stringContaining(name));
      await set(name, value);
      await vendor.time.settle(lake.exporterOf('orders')!.replay());
      expect(await vendor.time.settle(lake.exporterOf('orders')!.verify())).toMatchObject([
        { duplicates: 0, missing: 0 },
      ]);
      return last();
    },
  };
}

test.each([
  ['with a prefix', {}, withFraming(1, ORDER)],
  ['without a prefix', BARE, ORDER],
])('Protobuf %s and without indexes is a reject until the topic names its message', async (_, configs, value) => {
  const { register, send, replayWith } = setUp(configs);
  register(SHOP, 'PROTOBUF');
  expect(await send(value)).toContain('one of shop.Address, shop.Order');
  expect(await replayWith('iceberg.schema.message', 'Ordre')).toContain('There is no message Ordre');
  expect(await replayWith('iceberg.schema.message', 'Order')).toMatchObject({ id: 'o-1' });
  expect(await send(withFraming(1, Buffer.of(0, ...ORDER)))).toMatchObject({ street: 'o-1' });
});

test.each([
  { net: 'long', discount: 'long' },
  { tax: 'long', net: 'long' },
  { net: 'long', tax: { type: 'long', logicalType: 'timestamp-millis' } },
])('Avro without a prefix is a reject once %j reads it differently, until a version is pinned', async (fields) => {
  const { register, send, replayWith } = setUp(BARE);
  const [first, value] = [sale({ net: 'long', tax: 'long' }), { net: 100, tax: 19 }];
  register(first);
  expect(await send(avro(first, value))).toMatchObject(value);
  register(sale(fields));
  expect(await send(avro(first, value))).toContain('Versions 1 and 2');
  expect(await replayWith('iceberg.schema.version', '1')).toMatchObject(value);
});

test('Avro without a prefix needs no pin while the versions that read it agree', async () => {
  const { register, send } = setUp(BARE);
  const schemas = [sale({ net: 'int' }), sale({ net: 'long' }), sale({ net: 'long', note: ['null', 'string'] })];
  for (const schema of schemas) register(schema);
  expect(await send(avro(schemas[0]!, { net: 1 }))).toMatchObject({ net: 1, _kafka_schema_id: 2 });
  expect(await send(avro(schemas[2]!, { net: 2, note: 'a' }))).toMatchObject({ net: 2, note: 'a' });
  expect(await send(withFraming(1, avro(schemas[0]!, { net: 3 })))).toMatchObject({ net: 3, _kafka_schema_id: 1 });
});

test("Avro that starts like a prefix is never read with another subject's schema, nor by a guess", async () => {
  const { register, send, replayWith } = setUp(BARE);
  register('"string"', 'AVRO', 'other');
  register(sale({ name: 'string' }));
  const schema = sale({ a: 'int', b: 'int', c: 'int', d: 'int', e: 'int', note: 'string' });
  register(schema);
  const value = (e: number) => avro(schema, { a: 0, b: 0, c: 0, d: 0, e, note: 'x' });
  expect(await send(value(-1))).toMatchObject({ e: -1, note: 'x' });
  expect(await send(value(1))).toContain('both with and without a prefix');
  expect(await replayWith('iceberg.schema.version', '2')).toMatchObject({ e: 1, note: 'x' });
  await send(withFraming(1, Buffer.of(2, 121, 0)));
  expect(await replayWith('iceberg.schema.subject', '')).toContain('cannot be read with schema 1');
});

test('keys of every format are decoded if the topic asks for it, also on tombstones', async () => {
  const { register, send, set, replayWith } = setUp();
  const key = withFraming(register(sale({ id: 'string' })), Buffer.from('\x06o-1'));
  expect(await send(key, key)).not.toHaveProperty('_kafka_key_fields');
  await set('iceberg.key.decode', 'true');
  const deleted = { _kafka_key_fields: { id: 'o-1' }, _kafka_tombstone: true };
  expect(await send(null, key)).toMatchObject(deleted);
  expect(await send(key, null)).toMatchObject({ id: 'o-1' });
  const json = withFraming(
    register({ properties: { id: { type: 'string' } } }, 'JSON'),
    Buffer.from('{"id":"o-1","a":1}'),
  );
  expect(await send(json, json)).toMatchObject({
    _kafka_key_fields: { id: 'o-1' },
    id: 'o-1',
    _kafka_rest: '{"_kafka_key_fields":{"a":1},"a":1}',
  });
  await send(null, withFraming(register(SHOP, 'PROTOBUF'), ORDER));
  expect(await replayWith('iceberg.key.message', 'shop.Order')).toMatchObject(deleted);
  const clash = { field: '_kafka_key_fields', type: 'struct', fields: [{ field: 'id', type: 'string' }] };
  expect(await send(envelope([clash], { _kafka_key_fields: { id: 'b' } }), key)).toContain('needs the column');
  await send(key, Buffer.from('text'));
  expect(await replayWith('iceberg.key.decode', 'false')).toMatchObject({ id: 'o-1' });
});

test("Connect's JSON needs no registry, and its table follows its schemas", async () => {
  const { send } = setUp({ 'iceberg.key.decode': 'true' }, { hasRegistry: false });
  const id = (type: string) => ({ field: 'id', type });
  const first = envelope([id('int32')], { id: 1 });
  expect(await send(first, first)).toMatchObject({ id: 1, _kafka_key_fields: { id: 1 } });
  const lines = { field: 'lines', type: 'array', items: { type: 'struct', fields: [id('string')] } };
  const value = { id: 2 ** 40, lines: [{ id: 'a' }, null] };
  expect(await send(envelope([lines, id('int64')], value))).toMatchObject(value);
  expect(await send(null, envelope([id('int64')], { id: 2 ** 40 }))).toMatchObject({
    _kafka_key_fields: { id: 2 ** 40 },
  });
});

test.each([true, false])(
  "a table keeps its choice of Debezium's types (%s) until the topic changes it",
  async (isNew) => {
    const { register, send, set, cluster } = setUp();
    const schema = sale({
      at: { type: 'string', 'connect.name': 'io.debezium.time.ZonedTimestamp' },
      rate: ['null', avroRecord('io.debezium.data.VariableScaleDecimal', { scale: 'int', value: 'bytes' })],
    });
    const at = '1970-01-01T00:00:01Z';
    const value = withFraming(register(schema), avro(schema, { at, rate: { scale: 4, value: Buffer.of(0x30, 0x39) } }));
    const row = isNew ? { at: 1e6, rate: '1.2345' } : { at, rate: { scale: 4 } };
    if (!isNew) cluster.hasDebeziumTypes = false;
    expect(await send(value)).toMatchObject(row);
    delete cluster.hasDebeziumTypes;
    await set('iceberg.partition.spec', 'none');
    expect(await send(value)).toMatchObject(row);
    await set('iceberg.debezium.types', 'true');
    expect(await send(value)).toMatchObject(isNew ? row : { at__timestamptz: 1e6, rate__string: '1.2345' });
  },
);
