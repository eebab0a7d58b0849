import { expect, it } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../test/simulation/simulated-object-store.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import { CatalogMaintenance } from './catalog-maintenance.ts';
import { type CatalogTable, openExportTable } from './catalog-table.ts';
import type { DataFile } from './data-file.ts';
import { FolderCatalog } from './folder-catalog.ts';
import { readManifestPaths } from './manifest.ts';
import type { FileRewrite } from './rewrite-files.ts';
import { manifestsOf } from './snapshot-writer.ts';
import { TableError } from './table-error.ts';

const PLACE = {
  namespace: ['kafka'],
  name: 'events',
  watermark: { prefix: 'flotilla.', tag: 'flotilla' },
  timeoutMs: 4_000,
};
const COLUMNS = [{ id: 1, name: 'offset', required: true, type: 'long' }] as const;
const ROWS = 40;

/** Two concurrent exporters and maintenance on a faulty store. A file's name lists its rows. */
class SharedTable {
  readonly #time = new SimulatedTime();
  readonly #bucket: SimulatedBucket;
  readonly #random: SeededRandom;
  #running = 2;

  constructor(seed: number) {
    this.#bucket = new SimulatedBucket(this.#time, { seed });
    this.#random = new SeededRandom(seed);
  }

  async run(): Promise<void> {
    const tables = [await this.#open(), await this.#open()];
    const { faults } = this.#bucket;
    Object.assign(faults, { failedWrites: 0.1, lostAnswers: 0.1, lateWrites: 0.1 });
    this.#hideCommits();
    const all = Promise.all([...tables.map((table) => this.#export(table)), this.#maintain(tables[0]!)]);
    await this.#time.settle(all, 48 * 3_600_000);
    this.#bucket.onCall = () => undefined;
    // Let the requests in flight finish.
    await this.#time.drain();
    Object.assign(faults, { unavailable: false, failedWrites: 0, lostAnswers: 0, lateWrites: 0 });
  }

  async rows(): Promise<number[]> {
    const table = (await this.#time.settle(this.#catalog().load(PLACE)))!;
    const rows: number[] = [];
    for (const manifest of (await this.#time.settle(manifestsOf(table)))!) {
      const content = (await this.#time.settle(table.files.read(manifest.manifest_path)))!;
      for (const { status, data_file } of [...readManifestPaths(content)].flat()) {
        if (status === 2) continue;
        expect(await this.#time.settle(table.files.read(data_file.file_path)), data_file.file_path).toBeDefined();
        rows.push(...rowsIn(data_file.file_path));
      }
    }
    return rows.sort((a, b) => a - b);
  }

  #machine() {
    return { clock: this.#time, timers: this.#time, random: this.#random.fork() };
  }

  #catalog(): FolderCatalog {
    return new FolderCatalog({ store: this.#bucket.connect(), warehouse: 'lake', environment: this.#machine() });
  }

  #open(): Promise<CatalogTable> {
    const options = { ...PLACE, columns: COLUMNS, partitioning: undefined, properties: {} };
    return this.#time.settle(openExportTable(this.#catalog(), options, this.#machine()));
  }

  async #export(table: CatalogTable): Promise<void> {
    for (;;) {
      const next = Number(table.watermark?.get('next') ?? 0) + 1;
      if (next > ROWS) break;
      const file = await this.#upload(table, [next]);
      try {
        const outcome = await table.append({ files: [file], watermark: new Map([['next', String(next)]]) });
        if (outcome === 'overtaken') await table.files.remove([file.path]).catch(() => {});
      } catch (error) {
        expect(error).toMatchObject({ kind: 'unavailable' });
        await this.#insist(() => table.refresh());
      }
      await this.#sleep(60_000);
    }
    this.#running--;
  }

  async #maintain(table: CatalogTable): Promise<void> {
    const options = { ...PLACE, snapshotAgeMaxMs: 300_000, graceMs: 120_000 };
    const maintenance = new CatalogMaintenance(this.#catalog(), options, this.#machine());
    while (this.#running > 0) {
      await this.#sleep(120_000);
      try {
        await maintenance.maintain();
        const plan = await maintenance.planRewrites({ targetBytes: 100_000, filesMin: 4, isReadable: () => true });
        const finished = [];
        for (const rewrite of plan) finished.push({ rewrite, file: await this.#merge(table, rewrite) });
        if (finished.length === 0 || (await maintenance.rewrite(finished)) === 'replaced') continue;
        await table.files.remove(finished.map(({ file }) => file.path));
      } catch (error) {
        if (!(error instanceof TableError) || error.kind !== 'unavailable') throw error;
      }
    }
  }

  #merge(table: CatalogTable, { files }: FileRewrite): Promise<DataFile> {
    return this.#upload(
      table,
      files.flatMap(({ path }) => rowsIn(path)),
    );
  }

  async #upload(table: CatalogTable, rows: readonly number[]): Promise<DataFile> {
    const path = `${table.location}/data/${rows.join('-')}_${this.#random.uint32()}.parquet`;
    const recordCount = rows.length;
    await this.#insist(() => table.files.create(path, [new Uint8Array(100 * recordCount)]));
    return { path, sizeBytes: 100 * recordCount, recordCount, partition: [], columns: new Map(), splitOffsets: [4] };
  }

  /** Makes the store unavailable for seconds after some successful commits. */
  #hideCommits(): void {
    const { faults } = this.#bucket;
    this.#bucket.onCall = (operation, key) => {
      if (operation !== 'create' || !key.endsWith('.metadata.json') || this.#random.next() > 0.2) return;
      faults.lostAnswers = 1;
      this.#time.after(0, () => Object.assign(faults, { lostAnswers: 0.1, unavailable: true }));
      this.#time.after(this.#random.next() * 6_000, () => Object.assign(faults, { unavailable: false }));
    };
  }

  async #insist(call: () => Promise<void>): Promise<void> {
    while (
      !(await call().then(
        () => true,
        () => false,
      ))
    ) {
      await this.#sleep(2_000);
    }
  }

  #sleep(maxMs: number): Promise<void> {
    return new Promise((resolve) => this.#time.after(this.#random.next() * maxMs, resolve));
  }
}

function rowsIn(path: string): number[] {
  return /data\/([\d-]+)_/.exec(path)![1]!.split('-').map(Number);
}

it('a table has each row once despite store faults, two exporters and maintenance', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const table = new SharedTable(seed);
    await table.run();
    expect(await table.rows(), `seed ${seed}`).toEqual(Array.from({ length: ROWS }, (_, i) => i + 1));
  }
});
