/** The schema registry's HTTP API on three brokers, with kafkajs's registry client and with plain requests. */
import { COMPATIBILITY, SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { registryHttp } from '../support/registry-http.ts';
import { avroRecord } from '../support/schema-helpers.ts';

let cluster: InspectedCluster;
const at = (id: number) => registryHttp(cluster.registryUrls()[id - 1]!);

beforeAll(async () => {
  cluster = await InspectedCluster.start(3);
});
afterAll(async () => {
  await cluster.close();
  expect(cluster.failures).toEqual([]);
});

describe('@kafkajs/confluent-schema-registry', () => {
  const clientAt = (id: number) => new SchemaRegistry({ host: cluster.registryUrls()[id - 1]! });
  const money = avroRecord('Money', { cents: 'long' }, { namespace: 'shop' });
  const order = avroRecord('Order', { total: 'shop.Money' }, { namespace: 'shop' });

  test.each([
    [SchemaType.AVRO, 'shop.Money', money, order],
    [
      SchemaType.PROTOBUF,
      'money.proto',
      'syntax = "proto3"; package shop; message Money { int32 cents = 1; }',
      'syntax = "proto3"; package shop; import "money.proto"; message Order { Money total = 1; }',
    ],
    [
      SchemaType.JSON,
      'https://example.com/money',
      { $id: 'https://example.com/money', type: 'object', properties: { cents: { type: 'integer' } } },
      { type: 'object', properties: { total: { $ref: 'https://example.com/money' } } },
    ],
  ])('decodes at one broker the %s with a reference that was registered at another', async (type, name, ...texts) => {
    const [inner, outer] = texts.map((each) => (typeof each === 'string' ? each : JSON.stringify(each)));
    const writer = clientAt(1);
    await writer.register({ type, schema: inner } as never, { subject: `money-${type}` });
    const references = [{ name, subject: `money-${type}`, version: 1 }];
    const { id } = await writer.register({ type, schema: outer, references } as never, { subject: `order-${type}` });
    const decoded = await clientAt(2).decode(await writer.encode(id, { total: { cents: 1250 } }));
    expect(decoded.total.cents).toBe(1250);
    expect(await clientAt(3).getLatestSchemaId(`order-${type}`)).toBe(id);
  });

  test('sets the level of a new subject, and is told which field breaks it', async () => {
    const register = (fields: Record<string, unknown>) =>
      clientAt(1).register(
        { type: SchemaType.AVRO, schema: JSON.stringify(avroRecord('User', fields, { namespace: 'shop' })) },
        { compatibility: COMPATIBILITY.FULL },
      );
    await register({ name: 'string', age: 'int' });
    await expect(register({ name: 'string' })).rejects.toThrow(/\(FULL\).*age.*version 1/);
  });
});

test.each([
  ['NONE', [true, true, true, true]],
  ['BACKWARD', [true, false, true, false]],
  ['BACKWARD_TRANSITIVE', [true, false, false, false]],
  ['FORWARD', [false, true, true, false]],
  ['FORWARD_TRANSITIVE', [false, true, false, false]],
  ['FULL', [false, false, true, false]],
  ['FULL_TRANSITIVE', [false, false, false, false]],
])('%s admits the schemas that it should', async (level, expected) => {
  const { call, register } = at(1);
  const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields });
  const [a, b] = [
    { name: 'a', type: 'int' },
    { name: 'b', type: 'int' },
  ];
  const old = (type: string, fallback: unknown) => ({ name: 'old', type, default: fallback });
  const candidates = [record(), record(a, b), record(a, old('string', '')), record({ ...a, type: 'string' })];
  const admitted = [];
  for (const [number, candidate] of candidates.entries()) {
    const subject = `${level}-${number}`;
    await call('PUT', `/config/${subject}`, { compatibility: level });
    await register(subject, record(a, old('int', 0)));
    await register(subject, record(a));
    admitted.push((await register(subject, candidate)).error !== 40901);
  }
  expect(admitted).toEqual(expected);
});

test('a soft deletion keeps the id readable, and a permanent one does not free it', async () => {
  const { call, get, register } = at(2);
  const schema = avroRecord('Deleted', { a: 'int' });
  const { id } = await register('deleted', schema);
  expect(await call('DELETE', '/subjects/deleted?permanent=true')).toEqual({ error: 40405 });
  expect(await call('DELETE', '/subjects/deleted')).toEqual([1]);
  expect(await call('DELETE', '/subjects/deleted')).toEqual({ error: 40404 });
  expect(await get('/subjects')).not.toContain('deleted');
  expect(await get('/subjects?deleted=true')).toContain('deleted');
  expect(await get('/subjects/deleted/versions/latest')).toEqual({ error: 40401 });
  expect(JSON.parse((await get(`/schemas/ids/${id}`)).schema)).toEqual(schema);
  expect(await call('DELETE', '/subjects/deleted?permanent=true')).toEqual([1]);
  expect(await get(`/schemas/ids/${id}`)).toEqual({ error: 40403 });
  expect(await register('deleted', avroRecord('Other', {}))).toMatchObject({ id: id + 1, version: 1 });
});

test('a version that another schema refers to cannot be deleted', async () => {
  expect(await at(1).call('DELETE', '/subjects/money-AVRO/versions/1')).toEqual({ error: 42206 });
  const { id } = await at(1).get('/subjects/order-AVRO/versions/1');
  expect(await at(1).get('/subjects/money-AVRO/versions/1/referencedby')).toEqual([id]);
});

test('READONLY rejects new schemas but finds known ones, and only IMPORT takes an id', async () => {
  const { call, register } = at(3);
  const { id } = await register('modes', '"int"');
  await call('PUT', '/mode/modes', { mode: 'READONLY' });
  expect(await register('modes', '"long"')).toEqual({ error: 42205 });
  expect(await register('modes', '"int"')).toMatchObject({ id });
  expect(await register('imported', '"bytes"', { id: 5_000 })).toEqual({ error: 42205 });
  await call('PUT', '/mode/imported', { mode: 'IMPORT' });
  expect(await register('imported', '"bytes"', { id: 5_000, version: 7 })).toMatchObject({ id: 5_000, version: 7 });
  expect(await register('imported', '"double"', { id: 5_000 })).toEqual({ error: 42205 });
  expect(await register('after-import', '"float"')).toMatchObject({ id: 5_001 });
});

test('bad input gets its error code', async () => {
  const { call, get, register } = at(1);
  const nested = (open: string, inner: string, close: string) => open.repeat(20_000) + inner + close.repeat(20_000);
  const [json, proto] = [{ schemaType: 'JSON' }, { schemaType: 'PROTOBUF' }];
  const refusals = {
    tooLarge: await register('bad', avroRecord('R', {}, { doc: 'x'.repeat(2 ** 21) })),
    metadata: await register('bad', '"int"', { metadata: { properties: { a: 'x'.repeat(2 ** 15) } } }),
    deepAvro: await register('bad', nested('{"type":"array","items":', '"int"', '}')),
    deepJson: await register('bad', nested('{"not":', '{}', '}'), json),
    deepProto: await register('bad', nested('message M {', '', '}'), proto),
    circularJson: await register('bad', { $ref: '#/$defs/a', $defs: { a: { $ref: '#' } } }, json),
    selfReference: await register('bad', '"int"', { references: [{ name: 'a', subject: 'bad', version: 1 }] }),
    url: await register('bad', { $ref: `${cluster.registryUrls()[1]}/schemas/ids/1/schema` }, json),
    notJson: await call('POST', '/subjects/bad/versions', '{'),
    version: await get('/subjects/modes/versions/0'),
    level: await call('PUT', '/config', { compatibility: 'SIDEWAYS' }),
    route: await get('/nothing'),
  };
  expect(Object.fromEntries(Object.entries(refusals).map(([name, { error }]) => [name, error]))).toEqual({
    tooLarge: 42209,
    metadata: 42209,
    deepAvro: 42201,
    deepJson: 42201,
    deepProto: 42201,
    circularJson: 42201,
    selfReference: 42201,
    url: 42201,
    notJson: 400,
    version: 42202,
    level: 42203,
    route: 404,
  });
  expect(await get('/subjects?deleted=true')).not.toContain('bad');
});

test('a web page of another site cannot use the registry', async () => {
  const page = registryHttp(cluster.registryUrls()[0]!, { origin: 'https://example.com' });
  expect(await page.register('from-page', '"int"')).toEqual({ error: 40301 });
});

test('concurrent registrations at all brokers give one id to each schema', async () => {
  const schemas = Array.from({ length: 10 }, (_, number) => avroRecord('Shared', {}, { doc: `${number}` }));
  const [first, ...others] = await Promise.all(
    cluster.ids.map((id) => Promise.all(schemas.map(async (schema) => (await at(id).register('shared', schema)).id))),
  );
  expect(new Set(first).size).toBe(10);
  expect(others).toEqual([first, first]);
  expect(await at(1).get('/subjects/shared/versions')).toHaveLength(10);
});

test('the metrics count schemas, their bytes and responses', async () => {
  const ids = new Set((await at(1).get('/schemas?deleted=true')).map(({ id }: { id: number }) => id));
  expect((await cluster.metric(1, 'schema_registry_schemas')).get('')).toBe(ids.size);
  expect((await cluster.metric(1, 'schema_registry_bytes')).get('')).toBeGreaterThan(128 * ids.size);
  expect((await cluster.metric(1, 'schema_registry_responses_total')).get('status="403"')).toBe(1);
});

test('without a quorum, known schemas are served, and an unknown id is not called missing', async () => {
  const { get, register } = at(1);
  const { id } = await register('quorum', '"string"');
  await Promise.all([cluster.stopBroker(2), cluster.stopBroker(3)]);
  const [known, again, unknown, added] = await Promise.all([
    get(`/schemas/ids/${id}`),
    register('quorum', '"string"'),
    get(`/schemas/ids/${id + 1}`),
    register('quorum', '"bytes"'),
  ]);
  expect([known.schema, again.id, unknown, added]).toEqual(['"string"', id, { error: 50003 }, { error: 50003 }]);
});
