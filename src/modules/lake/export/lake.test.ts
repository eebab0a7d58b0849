import { describe, expect, it, vi } from 'vitest';
import { type CatalogHabits, VENDORS } from '../../../../test/fakes/catalog-habits.ts';
import { DirectCatalog } from '../../../../test/fakes/direct-catalog.ts';
import { fakeRecordSource as sourceOf, FAKE_TOPIC as TOPIC } from '../../../../test/fakes/fake-record-source.ts';
import { ownFiles } from '../../../../test/support/own-files.ts';
import { avroRecord } from '../../../../test/support/schema-helpers.ts';
import { RegistryClient } from '../../../admin-api/registry-client.ts';
import { resolveTopicSettings } from '../../../broker/config/topic-config.ts';
import { currentSchema } from '../../../iceberg/table-metadata.ts';
import type { Row } from '../../../parquet/parquet-reader.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { InlineEncoder } from './encoding/inline-encoder.ts';
import type { ExportedTopic } from './lake.ts';
import { Lake } from './lake.ts';

const INTERVAL_MS = 300_000;
const HOUR_MS = 3_600_000;

it.each(Object.entries<CatalogHabits>(VENDORS))('exports to a catalog with the habits of %s', async (_, habits) => {
  const properties = { ...habits.properties, 'history.expire.max-snapshot-age-ms': '60000' };
  const vendor = new DirectCatalog({ ...habits, properties });
  const { time, server, store } = vendor;
  const values: string[] = [];
  const warn = vi.fn();
  const start = (): Lake => {
    const partitionSpec = habits.rejectsTransforms ? 'none' : 'day';
    const settings = {
      mode: 'json',
      partitionSpec,
      commitIntervalMs: INTERVAL_MS,
      isPaused: false,
    } as const;
    const lake = new Lake({
      ownership: { clusterId: 'cluster', refusal: () => undefined, predecessor: () => undefined },
      namespace: ['kafka'],
      catalog: vendor.connect(),
      encoder: new InlineEncoder(),
      environment: vendor.machine,
      log: { ...SILENT_LOG, warn },
      topics: () => [{ ...TOPIC, partitionCount: 1, settings }],
      source: () => sourceOf(values),
      examineWarehouse: async () => {},
    });
    lake.start();
    return lake;
  };
  const send = async (count: number, fields: object): Promise<void> => {
    for (let i = 0; i < count; i++) {
      values.push(JSON.stringify({ id: values.length, ...fields }));
      await time.runFor(INTERVAL_MS);
    }
  };
  const readFiles = async (): Promise<Row[][]> => {
    const files: Row[][] = [];
    const table = { namespace: ['kafka'], name: 'orders' };
    for await (const { content } of ownFiles(vendor.connect(), table)) files.push([...content.rows()]);
    return files;
  };

  const deposed = start();
  await send(4, { tax: 20 });
  const lake = start();
  await send(6, { amount: 2.5, tax: 0.5 });
  await deposed.stop();
  await time.runFor(HOUR_MS);
  // This commit lets the merge's snapshot expire, and the small files with it.
  values.push('not JSON');
  await time.runFor(2 * HOUR_MS);

  const [merged, ...others] = await readFiles();
  expect(others).toEqual([]);
  const rows = merged!.map(({ id, amount, tax }) => `${id} ${amount} ${tax}`).sort();
  expect(rows).toEqual(Array.from({ length: 10 }, (_, id) => `${id} ${id < 4 ? 'null 20' : '2.5 0.5'}`));
  const { refs, snapshots } = server.tables.get('kafka/orders')!;
  // A tag would stop the maintenance of S3 Tables.
  expect(Object.keys(refs!)).toEqual(['main']);
  if (!habits.hidesHistory) expect(snapshots).toHaveLength(1);
  const stored = [...store.objects.keys()].filter((key) => key.startsWith('kafka/orders/data/'));
  expect(stored.length > 10).toBe(Boolean(habits.keepsFiles || habits.hidesHistory));
  const warnings = new Set(warn.mock.calls.map(([, message]) => message).filter((text) => !/dead-letter/.test(text)));
  expect([...warnings]).toEqual(habits.keepsFiles ? ['The files of expired snapshots may not be deleted'] : []);

  const exporter = lake.exporterOf('orders')!;
  expect(await time.settle(exporter.replay())).toEqual({ replayed: 0, rejects: 1 });
  await send(3, {});
  expect(await time.settle(exporter.verify())).toMatchObject([{ duplicates: 0, missing: 0 }]);
  await time.settle(exporter.rewind({ 0: 12 }, true));
  await time.runFor(INTERVAL_MS);
  expect(await time.settle(exporter.verify())).toMatchObject([{ duplicates: 2, missing: 0 }]);
  expect((await readFiles()).flat()).toHaveLength(15);
  await lake.stop();
});

describe('a table with a chosen name and layout', () => {
  const TABLE = { namespace: ['shop'], name: 'sales' };

  function setUp(schema?: object) {
    const vendor = new DirectCatalog({});
    const catalog = vendor.connect();
    const values: string[] = [];
    const topics = new Map<string, ExportedTopic>();
    const lake = new Lake({
      ownership: { clusterId: 'cluster', refusal: () => undefined, predecessor: () => undefined },
      namespace: ['kafka'],
      catalog,
      encoder: new InlineEncoder(),
      environment: vendor.machine,
      log: SILENT_LOG,
      registry: new RegistryClient(async () => ({
        status: 200,
        body: JSON.stringify({ schema: JSON.stringify(schema) }),
      })),
      topics: () => [...topics.values()],
      source: ({ topic, topicId }) => ({ ...sourceOf(values), topic, topicId }),
      examineWarehouse: async () => {},
    });
    lake.start();
    return {
      vendor,
      catalog,
      lake,
      /** Exports a record under these configs. Returns its row. */
      async send(configs: Record<string, string>, value: object | string, topic = TOPIC) {
        const all = new Map(Object.entries({ 'iceberg.mode': 'json', 'iceberg.table': 'shop.sales', ...configs }));
        const settings = resolveTopicSettings(all, new Map(), { fileValues: new Map() }).icebergExport;
        topics.set(topic.topicId, { ...topic, partitionCount: 1, settings });
        await vendor.time.runFor(1_000);
        values.push(typeof value === 'string' ? value : JSON.stringify(value));
        await vendor.time.runFor(60_000);
        const rows: Row[] = [];
        for await (const { content } of ownFiles(catalog, TABLE)) rows.push(...content.rows());
        expect(rows).toHaveLength(values.length);
        return rows.find((row) => row._kafka_offset === values.length - 1);
      },
      specs: () => vendor.server.tables.get('shop/sales')!['partition-specs'].map(({ fields }) => fields[0]?.name),
    };
  }

  it.each([
    ['date', 'day', 'date', { due: 3 }],
    ['date', 'hour', 'timestamp', { due: 3 * 86_400e6, due__date: 3 }],
    ['local-timestamp-millis', 'day', 'timestamp', { due: 3_000 }],
    ['timestamp-nanos', 'day', 'timestamptz', { due: 0, due__long: 3 }],
  ])('partitions an Avro %s by %s in a column of type %s', async (logicalType, unit, type, row) => {
    const { send, vendor, lake } = setUp(
      avroRecord('Bill', { due: { type: logicalType === 'date' ? 'int' : 'long', logicalType } }),
    );
    const three = '\0\0\0\0\x01\x06';
    // The second spec opens the table again.
    for (const spec of [unit, 'month'])
      expect(await send({ 'iceberg.mode': 'schema', 'iceberg.partition.spec': `${spec}(due)` }, three)).toMatchObject(
        row,
      );
    const metadata = vendor.server.tables.get('shop/sales')!;
    const columns = currentSchema(metadata).fields.filter(({ name }) => name.startsWith('due'));
    expect(columns.map(({ name }) => name)).toEqual(Object.keys(row));
    expect(columns[0]!.type).toBe(type);
    expect(metadata['partition-specs'][metadata['default-spec-id']]!.fields).toMatchObject([{ name: `due_${unit}` }]);
    await lake.stop();
  });

  it('is created with its partition column, even one whose name must change', async () => {
    const { send, specs } = setUp();
    expect(await send({ 'iceberg.partition.spec': 'hour("log.at")' }, { 'log.at': 5 })).toMatchObject({
      log_at: 5_000,
    });
    expect(specs()).toEqual(['log_at_hour']);
  });

  it('follows changed configs while the export is running', async () => {
    const { send, specs } = setUp();
    await send({}, { price: 2, at_day: 'Monday' });
    const configs = { 'iceberg.partition.spec': 'day(at)', 'iceberg.columns': 'price decimal(9,2)' };
    expect(await send(configs, { price: 3, at: 5 })).toMatchObject({ price: 3, price__decimal: 300, at: 5_000 });
    expect(specs()).toEqual(['_kafka_timestamp_day', 'at_day_2']);
  });

  it('goes on after another engine renames the partition column', async () => {
    const { send, specs, catalog } = setUp();
    const configs = { 'iceberg.partition.spec': 'day("log.at")' };
    await send(configs, { 'log.at': 5 });
    const table = (await catalog.load(TABLE, 'refs'))!;
    const schema = currentSchema(table.metadata);
    const fields = schema.fields.map((field) => (field.name === 'log_at' ? { ...field, name: 'logged' } : field));
    await catalog.commit(table, {
      requirements: [],
      updates: [
        {
          action: 'add-schema',
          schema: { ...schema, 'schema-id': 9, fields },
          'last-column-id': table.metadata['last-column-id'],
        },
        { action: 'set-current-schema', 'schema-id': -1 },
      ],
    });
    expect(await send(configs, { 'log.at': 6 })).toMatchObject({ logged: 6_000 });
    expect(specs()).toEqual(['log_at_day']);
  });

  it('is not taken from another topic', async () => {
    const { send, lake, vendor } = setUp();
    await send({}, { id: 1 });
    await vendor.time.runFor(HOUR_MS);
    await send({}, { id: 2 }, { topic: 'refunds', topicId: 'AAAAAAAAAAAAAAAAAAAAAg' });
    const { problem, lagMs } = lake.exporterOf('refunds')!.status;
    expect(problem).toContain('has the records of topic orders: set another iceberg.table');
    expect(lagMs).toBeLessThan(62_000);
  });
});
