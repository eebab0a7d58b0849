/** Exports to a folder while the exporter is killed, and checks that DuckDB finds every record. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { countRows, ExportingCluster } from './exporting-cluster.ts';

let folder: string;
let cluster: ExportingCluster;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-lake-folder-'));
  cluster = new ExportingCluster(folder);
});

afterEach(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

test('DuckDB reads a folder', async () => {
  const place = join(folder, 'lake');
  await cluster.start(`iceberg.warehouse=${place}`);
  cluster.amountOf = (id) => id;
  await cluster.sendDuring(() => cluster.killExporter());
  const [, , integers] = (await cluster.expected()).fields!;
  // The first fraction replaces the column.
  cluster.amountOf = (id) => id + 0.5;
  await cluster.sendDuring(async () => {});
  const env = { JSON_CONDITION: `amount = id + if(id < ${integers}, 0, 0.5)` };
  const all = await cluster.expected();
  expect(await countRows('duckdb-python', 'duckdb', { place, env })).toEqual(all);
});
