import { describe, expect, it, vi } from 'vitest';
import { MapObjectStore } from '../../test/fakes/map-object-store.ts';
import { OtherEngine } from '../../test/support/other-engine.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import type { LoadedTable } from './catalog.ts';
import { CatalogMaintenance } from './catalog-maintenance.ts';
import { type CatalogTable, openExportTable } from './catalog-table.ts';
import type { DataFile } from './data-file.ts';
import { FolderCatalog } from './folder-catalog.ts';
import { readManifestPaths } from './manifest.ts';
import type { FileRewrite } from './rewrite-files.ts';
import { mainChange, manifestsOf, manifestsOfSnapshot, writeSnapshot } from './snapshot-writer.ts';
import type { Update } from './table-change.ts';
import { refIdOf, type Snapshot, snapshotOf } from './table-metadata.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const PLACE = {
  namespace: ['kafka'],
  name: 'events',
  watermark: { prefix: 'flotilla.', tag: 'flotilla' },
  timeoutMs: 30_000,
};
const REWRITES = { targetBytes: 100_000, filesMin: 3, isReadable: () => true };

/** An in-memory table. Each file has one row for each number in its name. */
class Lake {
  nowMs = 1_700_000_000_000;
  readonly random: SeededRandom;
  readonly store = new MapObjectStore('s3://lake', () => this.nowMs);
  readonly catalog: FolderCatalog;
  readonly maintenance: CatalogMaintenance;
  table!: CatalogTable;
  /** Paths of live files, by manifest. */
  readonly #paths = new Map<string, string[]>();
  #rows = 0;
  readonly soon = vi.fn(queueMicrotask);

  private constructor(seed: number) {
    this.random = new SeededRandom(seed);
    const machine = this.#machine();
    this.catalog = new FolderCatalog({ store: this.store, warehouse: '', environment: machine });
    this.maintenance = new CatalogMaintenance(
      this.catalog,
      { ...PLACE, snapshotAgeMaxMs: DAY_MS, graceMs: HOUR_MS },
      machine,
    );
  }

  static async open(seed = 1): Promise<Lake> {
    const lake = new Lake(seed);
    const column = { id: 1, name: 'timestamp', required: true, type: 'timestamptz' } as const;
    const options = {
      ...PLACE,
      columns: [column],
      partitioning: { transform: 'day', column: 'timestamp' },
      properties: {},
    } as const;
    lake.table = await openExportTable(lake.catalog, options, lake.#machine());
    return lake;
  }

  get engine(): OtherEngine {
    return new OtherEngine(this.catalog, PLACE, this.#machine());
  }

  #machine() {
    const timers = {
      after: (_: number, callback: () => void) => {
        queueMicrotask(callback);
        return { cancel: () => {} };
      },
      soon: this.soon,
    };
    return { clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs }, timers, random: this.random };
  }

  async file(rows: readonly number[], day = 0): Promise<DataFile> {
    const path = `${this.table.location}/data/${rows.join('-')}.parquet`;
    await this.table.files.create(path, [new Uint8Array(1000 * rows.length)]);
    const recordCount = rows.length;
    return {
      path,
      sizeBytes: 1000 * recordCount,
      recordCount,
      partition: [day],
      columns: new Map(),
      splitOffsets: [4],
    };
  }

  async append(day = 0): Promise<void> {
    const row = ++this.#rows;
    const files = [await this.file([row], day)];
    expect(await this.table.append({ files, watermark: new Map([['next', String(row)]]) })).toBe('appended');
    this.nowMs += 60_000;
  }

  async load(): Promise<LoadedTable> {
    return (await this.catalog.load(PLACE))!;
  }

  async change(updates: readonly Update[]): Promise<void> {
    expect(await this.catalog.commit(await this.load(), { requirements: [], updates })).toBeTypeOf('object');
  }

  /** Makes the manifest list claim that each manifest has this many more files. Returns their addresses. */
  async inflate(files: number): Promise<string[]> {
    const table = await this.load();
    const before = (await manifestsOf(table))!;
    const kept = before.map((manifest) => ({ ...manifest, existing_files_count: files }));
    const growth = { records: 0, dataFiles: 0, filesSize: 0 };
    const content = { id: 1, operation: 'replace', before, kept, added: [], growth, summary: {} } as const;
    await this.change(mainChange(table, await writeSnapshot(table, content, this.#machine())).updates);
    return before.map(({ manifest_path }) => manifest_path);
  }

  /** Returns a function that counts how many of the files have been read since. */
  watchReads(addresses: readonly string[]): () => number {
    const { mock } = vi.spyOn(this.store, 'read');
    return () => addresses.filter((address) => mock.calls.some(([key]) => address.endsWith(key))).length;
  }

  async merge(rewrite: FileRewrite) {
    const rows = rewrite.files.flatMap(({ path }) => rowsIn(path));
    return { rewrite, file: await this.file(rows, rewrite.partition[0] as number) };
  }

  /** Fails if a file of the snapshot is missing. */
  async rowsOf(snapshot: Snapshot): Promise<number[]> {
    const rows: number[] = [];
    for (const manifest of (await manifestsOfSnapshot(snapshot, this.table.files))!) {
      const key = manifest.manifest_path.replace('s3://lake/', '');
      const object = this.store.objects.get(key);
      if (object === undefined) throw new Error(`${key} is missing`);
      let paths = this.#paths.get(key);
      if (paths === undefined) {
        const entries = [...readManifestPaths(object.content)].flat().filter(({ status }) => status !== 2);
        paths = entries.map(({ data_file }) => data_file.file_path.replace('s3://lake/', ''));
        this.#paths.set(key, paths);
      }
      const missing = paths.find((path) => !this.store.objects.has(path));
      if (missing !== undefined) throw new Error(`${missing} is missing`);
      rows.push(...paths.flatMap(rowsIn));
    }
    return rows.sort((a, b) => a - b);
  }

  keys(folder: string): string[] {
    return [...this.store.objects.keys()].filter((key) => key.startsWith(`kafka/events/${folder}/`));
  }
}

function rowsIn(path: string): number[] {
  return /([\d-]+)\.parquet$/.exec(path)![1]!.split('-').map(Number);
}

function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1);
}

describe('CatalogMaintenance', () => {
  it('keeps every remaining snapshot readable, and leaves no orphan files', async () => {
    for (let seed = 1; seed <= 2; seed++) {
      const lake = await Lake.open(seed);
      const { random } = lake;
      const rows = new Map<unknown, number[]>();
      let planned: readonly FileRewrite[] = [];
      let tags = 0;
      let appended = 0;
      for (let step = 0; step < 120; step++) {
        const draw = random.next();
        if (draw < 0.6) {
          await lake.append(random.below(2));
          appended++;
        } else if (draw < 0.7) {
          const finished = await Promise.all(planned.map((rewrite) => lake.merge(rewrite)));
          if (finished.length > 0) await lake.maintenance.rewrite(finished);
          planned = await lake.maintenance.planRewrites(REWRITES);
        } else if (draw < 0.75) {
          const { metadata } = await lake.load();
          const id = random.pick(metadata.snapshots ?? [])?.['snapshot-id'];
          await lake.change([{ action: 'set-snapshot-ref', 'ref-name': `t${++tags}`, type: 'tag', 'snapshot-id': id }]);
        } else if (draw < 0.9) {
          lake.nowMs += random.below(DAY_MS / 2);
        } else {
          await lake.maintenance.maintain();
        }
        const { metadata } = await lake.load();
        const main = snapshotOf(metadata, 'main');
        if (main === undefined) {
          await lake.append();
          appended++;
          continue;
        }
        if (!rows.has(main['snapshot-id'])) rows.set(main['snapshot-id'], upTo(appended));
        if (step % 20 > 0) continue;
        for (const snapshot of metadata.snapshots!) {
          const wanted = rows.get(snapshot['snapshot-id']);
          if (wanted !== undefined) expect(await lake.rowsOf(snapshot), `seed ${seed}, step ${step}`).toEqual(wanted);
        }
      }
    }
  });

  it('deletes the files of expired snapshots after the grace period', async () => {
    const lake = await Lake.open();
    for (let i = 0; i < 20; i++) await lake.append();
    const plan = await lake.maintenance.planRewrites(REWRITES);
    expect(plan.map(({ files }) => files.length)).toEqual([20]);
    expect(await lake.maintenance.rewrite([await lake.merge(plan[0]!)])).toBe('replaced');
    await lake.append();
    lake.nowMs += 2 * DAY_MS;
    await lake.append();
    await lake.maintenance.maintain();
    const { metadata } = await lake.load();
    expect(metadata.snapshots).toHaveLength(1);
    expect(lake.keys('data')).toHaveLength(23);

    lake.nowMs += 2 * HOUR_MS;
    await lake.maintenance.maintain();
    expect(lake.keys('data')).toHaveLength(3);
    expect(await lake.rowsOf(metadata.snapshots![0]!)).toEqual(upTo(22));
    // A manifest list, manifests for the old and the new rows, and the list of expired files.
    expect(lake.keys('metadata').filter((key) => !/v\d+\.metadata|hint/.test(key))).toHaveLength(5);
  });

  it('merges manifests without losing the watermark', async () => {
    const lake = await Lake.open();
    for (let i = 0; i < 250; i++) {
      await lake.append(i % 3);
      if (i % 20 === 0) await lake.maintenance.maintain();
    }
    const main = snapshotOf((await lake.load()).metadata, 'main')!;
    expect((await manifestsOfSnapshot(main, lake.table.files))!.length).toBeLessThan(100);
    expect(await lake.rowsOf(main)).toEqual(upTo(250));
    await lake.maintenance.maintain();
    await lake.table.refresh();
    expect(lake.table.watermark).toEqual(new Map([['next', '250']]));
  });

  it('abandons a rewrite that would bring deleted rows back, and still merges newer files', async () => {
    const lake = await Lake.open();
    for (let i = 0; i < 4; i++) await lake.append();
    const [planned] = await lake.maintenance.planRewrites(REWRITES);
    const finished = await lake.merge(planned!);
    await lake.engine.deletePositions(planned!.files[0]!.path, [0], 0);
    expect(await lake.maintenance.rewrite([finished])).toBe('outdated');
    expect(await lake.maintenance.planRewrites(REWRITES)).toEqual([]);
    for (let i = 0; i < 3; i++) await lake.append();
    const [next] = await lake.maintenance.planRewrites(REWRITES);
    expect(next!.files.flatMap(({ path }) => rowsIn(path)).sort()).toEqual([5, 6, 7]);
    expect(await lake.maintenance.rewrite([await lake.merge(next!)])).toBe('replaced');
  });

  it('abandons a rewrite whose files another writer has replaced', async () => {
    const lake = await Lake.open();
    for (let i = 0; i < 4; i++) await lake.append();
    const [first] = await lake.maintenance.planRewrites(REWRITES);
    const finished = await lake.merge(first!);
    expect(await lake.maintenance.rewrite([finished])).toBe('replaced');
    expect(await lake.maintenance.rewrite([finished])).toBe('outdated');
    await expect(lake.maintenance.rewrite([{ ...finished, file: await lake.file([9]) }])).rejects.toThrow(
      'has 1 rows, and the files that it replaces have 4',
    );
  });

  it('follows the retention settings of the table and its branches', async () => {
    const lake = await Lake.open();
    await lake.append();
    const first = refIdOf((await lake.load()).metadata, 'main')!;
    await lake.change([
      { action: 'set-snapshot-ref', 'ref-name': 'audit', type: 'tag', 'snapshot-id': first },
      { action: 'set-properties', updates: { 'history.expire.min-snapshots-to-keep': '3' } },
    ]);
    for (let i = 0; i < 10; i++) await lake.append();
    lake.nowMs += 3 * DAY_MS;
    await lake.maintenance.maintain();
    const { metadata } = await lake.load();
    expect(metadata.snapshots!.map(({ summary }) => summary['flotilla.next'])).toEqual(['1', '9', '10', '11']);
    expect(metadata['snapshot-log']).toHaveLength(3);
  });

  it('keeps at least half an hour and 100 versions of metadata files', async () => {
    const lake = await Lake.open();
    for (let i = 0; i < 150; i++) await lake.append();
    lake.nowMs += DAY_MS;
    await lake.append();
    await lake.maintenance.maintain();
    expect(lake.keys('metadata').filter((key) => /v\d+\.metadata/.test(key)).length).toBe(100);
  });
});

it('does not report a merge as outdated if it may have committed in a snapshot that has expired', async () => {
  const lake = await Lake.open();
  for (let i = 0; i < 4; i++) await lake.append();
  const [rewrite] = await lake.maintenance.planRewrites(REWRITES);
  const merged = await lake.merge(rewrite!);
  const commit = lake.catalog.commit.bind(lake.catalog);
  lake.catalog.commit = async (table, change) => {
    lake.catalog.commit = commit;
    await commit(table, change);
    const { nowMs } = lake;
    await lake.append();
    lake.nowMs = nowMs;
    const older = (await lake.load()).metadata.snapshots!.slice(0, -1);
    await lake.change([{ action: 'remove-snapshots', 'snapshot-ids': older.map((each) => each['snapshot-id']) }]);
    return 'unknown';
  };
  await expect(lake.maintenance.rewrite([merged])).rejects.toThrow(
    'The outcome of a commit to table kafka.events is unknown',
  );
});

it('plans several merges for a partition whose small files do not fit into one', async () => {
  const lake = await Lake.open();
  const files = await Promise.all(upTo(250).map((row) => lake.file([row])));
  await lake.table.append({ files, watermark: new Map([['next', '250']]) });
  const plan = await lake.maintenance.planRewrites(REWRITES);
  expect(plan.map(({ files }) => files.length)).toEqual([100, 100, 50]);
  for (const rewrite of plan) expect(await lake.maintenance.rewrite([await lake.merge(rewrite)])).toBe('replaced');
  expect(await lake.rowsOf(snapshotOf((await lake.load()).metadata, 'main')!)).toEqual(upTo(250));
});

it('reads only the newest manifests of a large table to merge files, and keeps the others', async () => {
  const lake = await Lake.open();
  for (let day = 1; day <= 20; day++) await lake.append(day);
  const oldReads = lake.watchReads(await lake.inflate(20_000));
  for (let i = 0; i < 3; i++) await lake.append();
  const [rewrite] = await lake.maintenance.planRewrites(REWRITES);
  const finished = await lake.merge(rewrite!);
  expect(await lake.maintenance.rewrite([finished])).toBe('replaced');
  expect(oldReads()).toBe(5);
  expect(await lake.maintenance.rewrite([finished])).toBe('outdated');
  expect(oldReads()).toBe(10);
  expect(await lake.rowsOf(snapshotOf((await lake.load()).metadata, 'main')!)).toEqual(upTo(23));
});

it('does not move entries into a full manifest when it merges files', async () => {
  const lake = await Lake.open();
  await lake.append();
  await lake.inflate(20_000);
  for (let i = 0; i < 2; i++) await lake.append();
  const [rewrite] = await lake.maintenance.planRewrites(REWRITES);
  await lake.maintenance.rewrite([await lake.merge(rewrite!)]);
  const manifests = (await manifestsOf(await lake.load()))!;
  expect(manifests.map((manifest) => manifest.deleted_files_count)).toEqual([2, 1, 0]);
});

it('expires snapshots as fast as frequent commits add them', async () => {
  const lake = await Lake.open();
  await lake.append();
  const first = snapshotOf((await lake.load()).metadata, 'main')!;
  const added = upTo(700).map((id): Update => {
    const own = { 'snapshot-id': id, 'sequence-number': id + 1, 'manifest-list': `${first['manifest-list']}${id}` };
    return { action: 'add-snapshot', snapshot: { ...first, ...own } };
  });
  await lake.change([...added, { action: 'set-properties', updates: { 'history.expire.max-snapshot-age-ms': '1' } }]);
  lake.nowMs += HOUR_MS;
  await lake.maintenance.maintain();
  expect((await lake.load()).metadata.snapshots).toHaveLength(1);
});

it("keeps a tag's files at an expiry, and reads only the manifests that have changed since", async () => {
  const lake = await Lake.open();
  for (let day = 2; day <= 6; day++) await lake.append(day);
  const unchanged = (await manifestsOf(await lake.load()))!.map(({ manifest_path }) => manifest_path);
  for (let i = 0; i < 6; i++) await lake.append(i % 2);
  const tagged = snapshotOf((await lake.load()).metadata, 'main')!;
  await lake.change([
    { action: 'set-snapshot-ref', 'ref-name': 'a', type: 'tag', 'snapshot-id': tagged['snapshot-id'] },
  ]);
  for (const rewrite of await lake.maintenance.planRewrites(REWRITES)) {
    await lake.maintenance.rewrite([await lake.merge(rewrite)]);
  }
  await lake.append();
  const reads = lake.watchReads(unchanged);
  for (let i = 0; i < 2; i++) {
    lake.nowMs += 2 * DAY_MS;
    await lake.maintenance.maintain();
  }
  expect((await lake.load()).metadata.snapshots).toHaveLength(2);
  expect(reads()).toBe(0);
  expect(await lake.rowsOf(tagged)).toEqual(upTo(11));
});

it('yields to the event loop while an expiry reads a large manifest', async () => {
  const lake = await Lake.open();
  const files = await Promise.all(upTo(500).map((row) => lake.file([row])));
  await lake.table.append({ files, watermark: new Map([['next', '500']]) });
  await lake.maintenance.replaceRows(files[0]!.path, []);
  await lake.append();
  lake.nowMs += 2 * DAY_MS;
  lake.soon.mockClear();
  await lake.maintenance.maintain();
  expect(lake.soon.mock.calls.length).toBeGreaterThanOrEqual(4);
});
