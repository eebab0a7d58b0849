import { beforeEach, describe, expect, it, vi } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../test/simulation/simulated-object-store.ts';
import { type ObjectStore, ObjectStoreError } from '../std/object-store.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import type { LoadedTable } from './catalog.ts';
import { type CatalogTable, type ExportTableOptions, openExportTable } from './catalog-table.ts';
import type { DataFile } from './data-file.ts';
import { FolderCatalog } from './folder-catalog.ts';
import { readManifestPaths } from './manifest.ts';
import { manifestsOf } from './snapshot-writer.ts';
import type { TableChange } from './table-change.ts';
import { currentSchema, refIdOf, snapshotOf } from './table-metadata.ts';

const OPTIONS: ExportTableOptions = {
  namespace: ['kafka'],
  name: 'events',
  columns: [
    { id: 1, name: 'offset', required: true, type: 'long' },
    { id: 2, name: 'timestamp', required: true, type: 'timestamptz' },
    { id: 3, name: 'value', required: false, type: 'binary' },
  ],
  partitioning: { transform: 'day', column: 'timestamp' },
  properties: { owner: 'data' },
  watermark: { prefix: 'flotilla.', tag: 'flotilla' },
  timeoutMs: 120_000,
};

let time: SimulatedTime;
let bucket: SimulatedBucket;
let exporters: number;

beforeEach(() => {
  time = new SimulatedTime();
  bucket = new SimulatedBucket(time, { seed: 1 });
  exporters = 0;
});

function machine() {
  return { clock: time, timers: time, random: new SeededRandom(++exporters) };
}

function catalog(): FolderCatalog {
  return new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment: machine() });
}

function open(options: Partial<ExportTableOptions> = {}): Promise<CatalogTable> {
  return time.settle(openExportTable(catalog(), { ...OPTIONS, ...options }, machine()));
}

/** Wraps a store so that its responses are lost while `cable.isCut`. */
function through(cable: { isCut: boolean }, store: ObjectStore): ObjectStore {
  return new Proxy(store, {
    get(target, name: keyof ObjectStore) {
      if (name === 'location') return target.location;
      return async (...args: never[]) => {
        const answer = await (target[name] as (...args: never[]) => Promise<unknown>)(...args);
        if (cable.isCut) throw new ObjectStoreError('unavailable', 'The cable is cut');
        return answer;
      };
    },
  });
}

/** A file of 10 rows. Only its name matters. */
function file(name: string): DataFile {
  const key = `lake/kafka/events/data/${name}.parquet`;
  const path = `${bucket.location}/${key}`;
  bucket.change(key, new Uint8Array(500));
  const bound = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);
  const column = { sizeBytes: 80, valueCount: 10, nullCount: 0, lowerBound: bound, upperBound: bound };
  return {
    path,
    sizeBytes: 500,
    recordCount: 10,
    partition: [20_000],
    columns: new Map([[1, column]]),
    splitOffsets: [4],
  };
}

function append(table: CatalogTable, next: number, files = [file(`to-${next}`)]): Promise<string> {
  return time.settle(table.append({ files, watermark: new Map([['next-offsets', String(next)]]) }));
}

async function load(): Promise<LoadedTable> {
  const table = await time.settle(catalog().load(OPTIONS));
  return table!;
}

/** The sorted names of the data files that a reader would open. */
async function rowsOf(table: LoadedTable): Promise<string[]> {
  const names: string[] = [];
  for (const manifest of (await time.settle(manifestsOf(table)))!) {
    const content = await time.settle(table.files.read(manifest.manifest_path));
    for (const { status, data_file } of [...readManifestPaths(content!)].flat()) {
      if (status !== 2) names.push(/to-(.*)\.parquet/.exec(data_file.file_path)![1]!);
    }
  }
  return names.sort();
}

/** Changes the table as another engine would. */
async function meddle(change: (table: LoadedTable) => TableChange['updates']): Promise<void> {
  const table = await load();
  const outcome = await time.settle(catalog().commit(table, { requirements: [], updates: change(table) }));
  expect(outcome).toBeTypeOf('object');
}

describe('openExportTable()', () => {
  it('creates the table, and finds it and its watermark the next time', async () => {
    const table = await open();
    expect(table.watermark).toBeUndefined();
    expect(table.location).toBe('s3://simulated/lake/kafka/events');
    expect(await append(table, 10)).toBe('appended');

    const again = await open();
    expect(again.watermark).toEqual(new Map([['next-offsets', '10']]));
    expect(again.schema.fields.map(({ name }) => name)).toEqual(['offset', 'timestamp', 'value']);
    expect((await load()).metadata.properties).toMatchObject({ owner: 'data', 'flotilla.next-offsets': '10' });
  });

  it('creates the table once despite concurrent attempts and lost responses', async () => {
    bucket.faults.lostAnswers = 0.5;
    const tables = await time.settle(Promise.all([1, 2, 3].map(() => openExportTable(catalog(), OPTIONS, machine()))));
    const uuids = new Set<string>();
    for (const table of tables) {
      await append(table, 10);
      uuids.add((await load()).metadata['table-uuid']);
    }
    expect(uuids.size).toBe(1);
  });

  it('does not commit a file whose stored size is wrong', async () => {
    const table = await open();
    await expect(append(table, 10, [{ ...file('cut'), sizeBytes: 900 }])).rejects.toThrow('500 bytes, but 900 were');
    expect((await open()).watermark).toBeUndefined();
  });

  it('explains why an existing table is incompatible', async () => {
    await open({ columns: [{ ...OPTIONS.columns[0]!, type: 'string' }, OPTIONS.columns[1]!] });
    await expect(open()).rejects.toThrow(
      'Table kafka.events: Column offset has type string but must be long: rename or drop it',
    );
  });

  it('adds its partition spec to a table that has another one', async () => {
    await open({ partitioning: undefined });
    const table = await open();
    await append(table, 10);
    const { metadata } = await load();
    expect(metadata['partition-specs'].map(({ fields }) => fields.map(({ name }) => name))).toEqual([
      [],
      ['timestamp_day'],
    ]);
    expect((await time.settle(manifestsOf(await load())))![0]!.partition_spec_id).toBe(1);
  });
});

describe('CatalogTable', () => {
  it('stores the watermark in the snapshot, the tag and the properties, and updates the totals', async () => {
    const table = await open();
    await append(table, 10);
    await append(table, 30, [file('to-20'), file('to-30')]);
    const { metadata } = await load();
    expect(refIdOf(metadata, 'flotilla')).toBe(refIdOf(metadata, 'main'));
    expect(snapshotOf(metadata, 'main')!.summary).toEqual({
      operation: 'append',
      'added-data-files': '2',
      'added-records': '20',
      'added-files-size': '1000',
      'changed-partition-count': '1',
      'flotilla-rows': '30-0',
      'flotilla.next-offsets': '30',
      'total-records': '30',
      'total-data-files': '3',
      'total-files-size': '1500',
      'total-delete-files': '0',
      'total-position-deletes': '0',
      'total-equality-deletes': '0',
    });
    expect(await rowsOf(await load())).toEqual(['10', '20', '30']);
  });

  it('moves the watermark without rows', async () => {
    const table = await open();
    expect(await append(table, 5, [])).toBe('appended');
    expect((await open()).watermark).toEqual(new Map([['next-offsets', '5']]));
    expect(await rowsOf(await load())).toEqual([]);
  });

  it('lets only one of two exporters append from the same watermark', async () => {
    const old = await open();
    const young = await open();
    expect(await append(young, 10)).toBe('appended');
    expect(await append(old, 9)).toBe('overtaken');
    expect(old.watermark).toEqual(new Map([['next-offsets', '10']]));
    expect(await append(old, 20)).toBe('appended');
    expect(await rowsOf(await load())).toEqual(['10', '20']);
  });

  it('is overtaken by an append that it first sees while it adds its partition spec', async () => {
    await open({ partitioning: undefined });
    const stale = await load();
    const own = catalog();
    const late = await time.settle(openExportTable(own, OPTIONS, machine()));
    await append(await open(), 10);
    vi.spyOn(own, 'load').mockResolvedValueOnce(stale);
    await time.settle(late.refresh());
    expect(await append(late, 10, [file('to-10-again')])).toBe('overtaken');
    expect(await rowsOf(await load())).toEqual(['10']);
  });

  it('notices a rollback that it first sees while it adds its partition spec', async () => {
    const first = await open({ partitioning: undefined });
    await append(first, 10, []);
    const earlier = refIdOf((await load()).metadata, 'main')!;
    await append(first, 20, []);
    const stale = await load();
    const own = catalog();
    const late = await time.settle(openExportTable(own, OPTIONS, machine()));
    await meddle(() => [{ action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': earlier }]);
    vi.spyOn(own, 'load').mockResolvedValueOnce(stale);
    await time.settle(late.refresh());
    await expect(append(late, 30)).rejects.toMatchObject({ kind: 'rolledBack' });
  });

  it('is overtaken if an uncommitted file was deleted', async () => {
    const table = await open();
    const files = [file('to-10'), file('to-20')];
    bucket.change('lake/kafka/events/data/to-20.parquet', undefined);
    expect(await append(table, 20, files)).toBe('overtaken');
    expect(table.watermark).toBeUndefined();
    expect(await rowsOf(await load())).toEqual([]);
  });

  it('recognizes its own append even if another exporter has appended since', async () => {
    const cable = { isCut: false };
    const environment = machine();
    const own = new FolderCatalog({ store: through(cable, bucket.connect()), warehouse: 'lake', environment });
    const table = await time.settle(openExportTable(own, OPTIONS, environment));
    const other = await open();
    bucket.onCall = (_, key) => {
      cable.isCut ||= key.endsWith('/v2.metadata.json');
    };
    const answer = table.append({ files: [file('to-10')], watermark: new Map([['next-offsets', '10']]) });
    await time.runUntilTrue(() => cable.isCut);
    await time.runFor(1000);
    bucket.onCall = () => undefined;
    await time.settle(other.refresh());
    expect(await append(other, 20)).toBe('appended');
    cable.isCut = false;
    expect(await time.settle(answer)).toBe('appended');
    expect(await rowsOf(await load())).toEqual(['10', '20']);
    expect(await append(table, 11)).toBe('overtaken');
  });

  it('resumes after other engines rewrote the table, and without its tag', async () => {
    const table = await open();
    await append(table, 10);
    await meddle(({ metadata }) => {
      const last = snapshotOf(metadata, 'main')!;
      const id = 7079666215543616283n;
      const snapshot = { ...last, 'snapshot-id': id, 'parent-snapshot-id': last['snapshot-id'], 'sequence-number': 2 };
      return [
        { action: 'add-snapshot', snapshot: { ...snapshot, summary: { operation: 'replace' } } },
        { action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': id },
      ];
    });
    expect(await append(table, 20)).toBe('appended');
    expect(snapshotOf((await load()).metadata, 'main')!['parent-snapshot-id']).toBe(7079666215543616283n);

    await meddle(({ metadata }) => {
      const main = refIdOf(metadata, 'main')!;
      return [{ action: 'set-snapshot-ref', 'ref-name': 'flotilla', type: 'tag', 'snapshot-id': main }];
    });
    const { metadata } = await load();
    expect(Object.keys(metadata.refs!)).toEqual(['main', 'flotilla']);
    expect((await open()).watermark).toEqual(new Map([['next-offsets', '20']]));
  });

  it('rejects a table that was rolled back past the last append', async () => {
    const table = await open();
    await append(table, 10);
    const before = refIdOf((await load()).metadata, 'main')!;
    await append(table, 20);
    await meddle(() => [{ action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': before }]);
    await expect(append(table, 30)).rejects.toMatchObject({ kind: 'rolledBack' });
    await expect(open()).rejects.toMatchObject({ kind: 'rolledBack' });
  });

  it('reports a dropped table, an unavailable store and denied access', async () => {
    const table = await open();
    await append(table, 10);
    bucket.faults.unavailable = true;
    await expect(append(table, 20)).rejects.toMatchObject({ kind: 'unavailable' });
    Object.assign(bucket.faults, { unavailable: false, denied: true });
    await expect(append(table, 20)).rejects.toMatchObject({ kind: 'denied' });
    bucket.faults.denied = false;
    for (const key of bucket.keys()) bucket.change(key, undefined);
    await expect(append(table, 20)).rejects.toMatchObject({ kind: 'gone' });
  });

  it('keeps writing to renamed columns', async () => {
    const table = await open();
    await meddle(({ metadata }) => {
      const schema = currentSchema(metadata);
      const fields = schema.fields.map((field) => ({ ...field, name: `${field.name} of Kafka` }));
      return [
        { action: 'add-schema', schema: { ...schema, fields }, 'last-column-id': 3 },
        { action: 'set-current-schema', 'schema-id': -1 },
      ];
    });
    expect(await append(table, 10)).toBe('appended');
    expect(table.schema.fields).toEqual(OPTIONS.columns);
    expect(currentSchema((await load()).metadata).fields[0]!.name).toBe('offset of Kafka');
    expect((await open()).schema.fields).toEqual(OPTIONS.columns);
  });

  it('adds columns and widens types, and leaves matching columns unchanged', async () => {
    const table = await open({ columns: [...OPTIONS.columns, { id: 4, name: 'count', required: false, type: 'int' }] });
    const columns = [
      { name: 'count', type: 'long' },
      { name: 'price', type: 'double' },
    ] as const;
    await time.settle(table.changeColumns(columns));
    await time.settle(table.changeColumns([...columns, { name: 'price', type: 'string' }]));
    const { metadata } = await load();
    expect(metadata.schemas).toHaveLength(2);
    expect(currentSchema(metadata).fields.slice(3)).toEqual([
      { id: 4, name: 'count', required: false, type: 'long' },
      { id: 5, name: 'price', required: false, type: 'double' },
    ]);
    expect(table.schema).toEqual(currentSchema(metadata));
  });
});
