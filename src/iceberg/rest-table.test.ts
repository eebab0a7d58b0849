import { beforeEach, describe, expect, it, vi } from 'vitest';
import { VENDORS } from '../../test/fakes/catalog-habits.ts';
import { DirectCatalog } from '../../test/fakes/direct-catalog.ts';
import { OtherEngine } from '../../test/support/other-engine.ts';
import type { Catalog, LoadedTable } from './catalog.ts';
import { CatalogMaintenance } from './catalog-maintenance.ts';
import { type CatalogTable, type ExportTableOptions, openExportTable } from './catalog-table.ts';
import type { DataFile } from './data-file.ts';
import { readManifest } from './manifest.ts';
import { countRows } from './row-count.ts';
import { manifestsOf } from './snapshot-writer.ts';
import type { Update } from './table-change.ts';
import { refIdOf, type TableMetadata } from './table-metadata.ts';

const OPTIONS: ExportTableOptions = {
  namespace: ['kafka'],
  name: 'events',
  columns: [
    { id: 1, name: 'timestamp', required: true, type: 'timestamptz' },
    { id: 2, name: 'email', required: false, type: 'string' },
  ],
  partitioning: { transform: 'day', column: 'timestamp' },
  properties: {},
  watermark: { prefix: 'flotilla.', tag: 'flotilla' },
  timeoutMs: 30_000,
};

let vendor: DirectCatalog;
let paths: string[];
beforeEach(() => {
  vendor = new DirectCatalog({});
  paths = [];
});

const settle = <T>(promise: Promise<T>): Promise<T> => vendor.time.settle(promise);
const stored = (): TableMetadata => vendor.server.tables.get('kafka/events')!;
const load = async (): Promise<LoadedTable> => (await vendor.connect().load(OPTIONS, 'refs'))!;
const engine = (): OtherEngine => new OtherEngine(vendor.connect(), OPTIONS, vendor.machine);
const has = (path: string): boolean => vendor.store.objects.has(path.slice('s3://lake/'.length));

function open(options: Partial<ExportTableOptions> = {}, catalog: Catalog = vendor.connect()): Promise<CatalogTable> {
  return settle(openExportTable(catalog, { ...OPTIONS, ...options }, vendor.machine));
}

function maintenance(catalog: Catalog = vendor.connect()): CatalogMaintenance {
  return new CatalogMaintenance(catalog, { ...OPTIONS, snapshotAgeMaxMs: -1, graceMs: 0 }, vendor.machine);
}

async function upload(table: CatalogTable, recordCount = 1): Promise<DataFile> {
  const path = `${table.dataLocation}/data/${paths.length}.parquet`;
  paths.push(path);
  await table.files.create(path, [new Uint8Array(9)]);
  const bound = new Uint8Array(8);
  const metrics = { sizeBytes: 4, valueCount: 1, nullCount: 0, lowerBound: bound, upperBound: bound };
  const columns = new Map([1, 2].map((id) => [id, metrics]));
  return { path, sizeBytes: 9, recordCount, partition: [0], columns, splitOffsets: [4] };
}

async function append(table: CatalogTable, next: number): Promise<string> {
  return table.append({ files: [await upload(table)], watermark: new Map([['next', `${next}`]]) });
}

/** A table with one append for each number up to `last`. */
async function filled(last: number, options: Partial<ExportTableOptions> = {}): Promise<CatalogTable> {
  const table = await open(options);
  for (let next = 1; next <= last; next++) await settle(append(table, next));
  return table;
}

async function merge(table: CatalogTable, by = maintenance()): Promise<string> {
  const [rewrite] = await by.planRewrites({ targetBytes: 10_000, filesMin: 2, isReadable: () => true });
  return by.rewrite([{ rewrite: rewrite!, file: await upload(table, rewrite!.files.length) }]);
}

async function change(update: Update): Promise<void> {
  await vendor.connect().commit(await load(), { requirements: [], updates: [update] });
}

function rollBackTo(index: number): Promise<void> {
  const id = stored().snapshots![index]!['snapshot-id'];
  return change({ action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': id });
}

function expireAll(): Promise<void> {
  const ids = stored().snapshots!.map((snapshot) => snapshot['snapshot-id']);
  return change({ action: 'remove-snapshots', 'snapshot-ids': ids.filter((id) => id !== refIdOf(stored(), 'main')) });
}

/** Its first commit succeeds, but a proxy sends it again after `between`. */
function behindProxy(between: () => Promise<unknown>): Catalog {
  const catalog = vendor.connect();
  vi.spyOn(catalog, 'commit').mockImplementationOnce(async (table, request) => {
    await catalog.commit(table, request);
    await between();
    return catalog.commit(table, request);
  });
  return catalog;
}

describe('a table without the tag', () => {
  it('keeps its watermark and its count of deleted rows when all exported snapshots have expired', async () => {
    await filled(3);
    for (const path of paths.slice(1)) await settle(engine().replace(path, []));
    await expireAll();
    const table = await open();
    expect(table.watermark?.get('next')).toBe('3');
    expect(await settle(append(table, 4))).toBe('appended');
    expect(countRows(await load(), (await manifestsOf(await load()))!)).toMatchObject({ rows: 2, removed: 2 });
  });

  it('reveals a rollback after the undone snapshot has expired', async () => {
    await filled(3);
    await rollBackTo(1);
    await expireAll();
    await expect(open()).rejects.toThrow('Roll it forward, or unset its properties flotilla.*');
    await change({ action: 'remove-properties', removals: ['flotilla.snapshot-id'] });
    expect((await open()).watermark?.get('next')).toBe('2');
  });

  it("reveals a rollback of another exporter's append", async () => {
    const table = await filled(1);
    await settle(append(await open(), 2));
    await rollBackTo(0);
    await expect(settle(append(table, 2))).rejects.toMatchObject({ kind: 'rolledBack' });
  });

  it('is neither merged nor expired while it is rolled back', async () => {
    const table = await filled(3);
    await rollBackTo(1);
    await expect(settle(merge(table))).rejects.toMatchObject({ kind: 'rolledBack' });
    await expect(settle(maintenance().maintain())).rejects.toMatchObject({ kind: 'rolledBack' });
  });

  it('fences a deposed exporter after the property was unset', async () => {
    const deposed = await open();
    await filled(1);
    await change({ action: 'remove-properties', removals: ['flotilla.snapshot-id'] });
    expect(await settle(append(deposed, 1))).toBe('overtaken');
  });

  it('moves the tag once an older broker has created it', async () => {
    const table = await filled(1);
    const older = await open({}, Object.assign(vendor.connect(), { createsTag: true }));
    await settle(append(older, 2));
    expect([await settle(append(table, 2)), await settle(append(table, 3))]).toEqual(['overtaken', 'appended']);
    expect(refIdOf(stored(), 'flotilla')).toBe(refIdOf(stored(), 'main'));
    expect(await settle(append(older, 3))).toBe('overtaken');
  });
});

describe('a table without history', () => {
  beforeEach(() => {
    vendor.server.habits = VENDORS.Nessie;
  });

  it('does not give up the files of a first append that a later one hides', async () => {
    const other = await open();
    const table = await open(
      {},
      behindProxy(() => other.refresh().then(() => append(other, 2))),
    );
    await expect(settle(append(table, 1))).rejects.toThrow('The outcome of an append to table kafka.events is unknown');
  });

  it('does not let a late first append replace the rows of other exporters', async () => {
    const late = await open();
    await filled(2);
    await expect(settle(append(late, 9))).rejects.toThrow('The outcome of an append to table kafka.events is unknown');
    expect((await open()).watermark?.get('next')).toBe('2');
  });

  it('does not give up the file of a merge that a later append hides', async () => {
    const table = await filled(2);
    const merged = merge(table, maintenance(behindProxy(() => append(table, 3))));
    await expect(settle(merged)).rejects.toThrow('The outcome of a commit to table kafka.events is unknown');
  });

  it('resumes from the earlier watermark a minute after its branch was reset', async () => {
    const table = await filled(1);
    const earlier = stored();
    await settle(append(table, 2));
    vendor.server.tables.set('kafka/events', earlier);
    await expect(settle(append(table, 3))).rejects.toThrow('stale state');
    await vendor.time.runFor(60_000);
    await settle(table.refresh());
    expect(table.watermark?.get('next')).toBe('1');
    expect(await settle(append(table, 2))).toBe('appended');
  });
});

describe('a new table', () => {
  it('takes its first rows although it has a property that was copied from a table in Nessie', async () => {
    const table = await open({ properties: { 'nessie.commit.id': 'c0ffee' } });
    expect(await settle(append(table, 1))).toBe('appended');
  });

  it("has format version 2 whatever the catalog's default", async () => {
    vendor.server.habits = { properties: { 'format-version': '3' } };
    await open();
    expect(stored()['format-version']).toBe(2);
  });

  it("is in the namespace's location, or else in the warehouse, if the catalog does not choose", async () => {
    vendor.server.habits = VENDORS.Glue;
    await expect(open({}, vendor.connect({ root: '' }))).rejects.toThrow('or set iceberg.warehouse');
    expect((await open({}, vendor.connect({ root: 's3://lake/all' }))).location).toBe('s3://lake/all/kafka/events');
    vendor.server.namespaceProperties = { location: 's3://lake/kafka.db/' };
    expect((await open({ name: 'other' })).location).toBe('s3://lake/kafka.db/other');
  });

  it.each([
    ['S3 Tables', 'catalog', 'iceberg.table=NAMESPACE.NAME'],
    ['Unity', 'all-apis', 'iceberg.partition.spec=none'],
    ['Polaris', 'catalog', 'invalid_scope: The scope is invalid. iceberg.catalog.scope is catalog'],
  ] as const)('that %s rejects names the setting to change', async (name, scope, advice) => {
    vendor.server.habits = VENDORS[name];
    await expect(open({ name: 'my-Orders.v1' }, vendor.connect({ scope }))).rejects.toThrow(advice);
  });
});

describe('the settings of a table', () => {
  it('keep their default spec, and get ours again if it was removed before its first use', async () => {
    await open({ partitioning: undefined });
    const before = stored();
    const table = await open();
    await settle(table.append({ files: [], watermark: new Map([['next', '0']]) }));
    expect(stored()['partition-specs']).toHaveLength(2);
    vendor.server.tables.set('kafka/events', { ...stored(), 'partition-specs': before['partition-specs'] });
    await settle(append(table, 1));
    expect(stored()).toMatchObject({ 'default-spec-id': 0, 'partition-specs': [{ 'spec-id': 0 }, { 'spec-id': 1 }] });
  });

  it.each([
    [{ default: 'counts' }, [1, 2], []],
    [{ 'column.email': 'none' }, [1], [1]],
    [{ default: 'truncate(4)' }, [1, 2], [1]],
    [{ default: 'none', 'column.email': 'truncate(8)' }, [2], [2]],
  ])('limit column metrics to %o', async (modes, counted, bounded) => {
    const entries = Object.entries(modes).map(([key, mode]) => [`write.metadata.metrics.${key}`, mode]);
    const table = await filled(2, { properties: Object.fromEntries(entries) });
    await settle(merge(table));
    const found: unknown[] = [];
    for (const { manifest_path } of (await manifestsOf(await load()))!) {
      const blocks = readManifest((await table.files.read(manifest_path))!, stored()['partition-specs'][0]!);
      for (const { data_file: file } of [...blocks].flat()) {
        found.push([[...file.value_counts!.keys()], [...file.lower_bounds!.keys()]]);
      }
    }
    expect(found).toEqual(paths.map(() => [counted, bounded]));
  });

  it('put data files in write.data.path, where they also expire', async () => {
    await settle(merge(await filled(2, { properties: { 'write.data.path': 's3://lake/hot/' } })));
    await settle(append(await open(), 3));
    for (let i = 0; i < 2; i++) await settle(maintenance().maintain());
    expect(paths.filter(has)).toEqual([2, 3].map((n) => `s3://lake/hot/${stored()['table-uuid']}/data/${n}.parquet`));
  });

  it.each([
    ['true', [false, true, true]],
    ['FALSE', [true, true, true]],
  ])('with gc.enabled=%s limit what a list of expired files can delete', async (isEnabled, remains) => {
    const table = await open();
    const files = ['events/old', 'events2/live', 'events/../live'].map((name) => `s3://lake/kafka/${name}`);
    const list = `${table.location}/metadata/list.json`;
    await table.files.create(list, [Buffer.from(JSON.stringify({ expiredMs: 0, files }))]);
    await change({ action: 'set-properties', updates: { 'flotilla-expired-files': list, 'gc.enabled': isEnabled } });
    const remove = vi.spyOn(vendor.store, 'remove');
    await settle(maintenance().maintain());
    const removed = remove.mock.calls.flat(2).map((key) => `s3://lake/${key}`);
    expect(files.map((file) => !removed.includes(file))).toEqual(remains);
  });
});

it('computes the origins of columns again only when columns change', async () => {
  const table = await open();
  const { origins } = table;
  await settle(append(table, 1));
  expect(table.origins).toBe(origins);
  await settle(table.changeColumns([{ name: 'a_b', field: 'a.b', type: 'long' }]));
  expect([...table.origins.fields.values()]).toEqual(['a.b']);
});
