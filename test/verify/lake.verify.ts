/** Exports while a broker, the S3 server and the catalog crash. Third-party engines read and compact the tables. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CatalogMaintenance } from '../../src/iceberg/catalog-maintenance.ts';
import { openExportTable } from '../../src/iceberg/catalog-table.ts';
import { FolderCatalog } from '../../src/iceberg/folder-catalog.ts';
import { initialColumns } from '../../src/modules/lake/export/encoding/initial-columns.ts';
import { InlineEncoder } from '../../src/modules/lake/export/encoding/inline-encoder.ts';
import { TableMaintainer } from '../../src/modules/lake/export/table-maintainer.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { BreakableBucket, BUCKET } from './breakable-bucket.ts';
import { countRows, ExportingCluster, pause } from './exporting-cluster.ts';
import { type ReferenceCatalog, startReferenceCatalog } from './iceberg-programs.ts';
import { VERSITYGW_KEYS } from './versitygw.ts';

const READERS = ['duckdb', 'pyiceberg', 'clickhouse'] as const;

let folder: string;
let bucket: BreakableBucket;
let catalog: ReferenceCatalog | undefined;
let cluster: ExportingCluster;
let releasePorts = () => {};

const awsVariables = () => ({
  AWS_ENDPOINT_URL: bucket.endpoint,
  AWS_ACCESS_KEY_ID: VERSITYGW_KEYS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: VERSITYGW_KEYS.secretAccessKey,
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
});
const bucketProperties = () => [
  `s3.endpoint=${bucket.endpoint}`,
  `s3.access-key-id=${VERSITYGW_KEYS.accessKeyId}`,
  `s3.secret-access-key=${VERSITYGW_KEYS.secretAccessKey}`,
];
const read = (engine: (typeof READERS)[number] | 'spark', place: string, env: NodeJS.ProcessEnv = {}) =>
  countRows('iceberg-python', engine, { place, env: place.startsWith('/') ? env : { ...awsVariables(), ...env } });
/** Runs the statements in Spark, then counts the rows. */
const spark = (place: string, ...statements: readonly string[]) =>
  read('spark', place, { SPARK_STATEMENTS: JSON.stringify(statements) });
const compact = (place: string) => {
  const tables = cluster.topics.map((topic) => `table => 'kafka.${topic}', options => map('rewrite-all', 'true')`);
  return spark(place, ...tables.map((table) => `CALL lake.system.rewrite_data_files(${table})`));
};

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-lake-'));
  cluster = new ExportingCluster(folder);
  const claim = await claimPorts(1);
  releasePorts = claim.release;
  bucket = await BreakableBucket.start(claim.ports[0]!);
});

afterEach(async () => {
  await cluster.stop();
  await catalog?.stop();
  catalog = undefined;
  await bucket.close();
  releasePorts();
  rmSync(folder, { recursive: true });
}, 120_000);

async function killBucket(): Promise<void> {
  await bucket.stopServer();
  await pause(5000);
  await bucket.startServer();
  await pause(2000);
}

/** Runs the exporter's hourly file merge. Returns the number of new files. */
async function mergeSmallFiles(place: string, topic: string): Promise<number> {
  const store = await FolderObjectStore.open(place);
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nodeClock.wallMs() };
  const machine = { clock, timers: nodeTimers, random: nodeRandom };
  const catalog = new FolderCatalog({ store, warehouse: '', environment: machine });
  const common = { namespace: ['kafka'], name: topic, watermark: { prefix: 'flotilla.', tag: 'flotilla' } };
  const options = { ...common, timeoutMs: 60_000, snapshotAgeMaxMs: 1e9, graceMs: 1e9 };
  const partitioning = { transform: 'day', column: 'timestamp' } as const;
  const columns = { columns: initialColumns('raw'), partitioning, properties: {} };
  const table = await openExportTable(catalog, { ...options, ...columns }, machine);
  const maintenance = new CatalogMaintenance(catalog, options, machine);
  const backupLeader = new TableMaintainer({
    table,
    maintenance,
    encoder: new InlineEncoder(),
    clock,
    random: nodeRandom,
  });
  const files = () => new Set(readdirSync(join(place, `kafka/${topic}/data`), { recursive: true }).map(String));
  const before = files();
  for (let round = 0; round < 5; round++) {
    nowMs += round < 2 ? 3_600_000 : 0;
    await backupLeader.keep();
  }
  return [...files()].filter((name) => name.endsWith('.parquet') && !before.has(name)).length;
}

test('a folder', async () => {
  const place = join(folder, 'lake');
  await cluster.start(`iceberg.warehouse=${place}`);
  await cluster.sendDuring(() => cluster.killExporter());
  const before = await cluster.expected();
  for (const engine of [...READERS, 'spark'] as const) expect(await read(engine, place), engine).toEqual(before);
  expect(await cluster.whilePaused(() => compact(place))).toEqual(before);
  await cluster.flotilla('topics', 'alter', 'typed', 'iceberg.partition.spec=hour(happened)');
  await cluster.sendDuring(() => pause(2000));
  const after = await cluster.expected();
  for (const engine of [...READERS, 'spark'] as const) expect(await read(engine, place), engine).toEqual(after);
  // As doubles, all values of this column would be equal. Some are in Spark's files by now.
  const printed = await cluster
    .flotilla('lake', 'verify', 'typed', '--unique', 'big', '--json')
    .catch(({ stdout }) => stdout);
  const [rows, , keys] = after.typed!;
  expect(JSON.parse(printed).unique).toMatchObject({ rows, withoutValue: 0, duplicates: rows! - keys! });
});

test("dead-letter records are replayed after their column's type changes", async () => {
  const place = join(folder, 'lake');
  await cluster.start(`iceberg.warehouse=${place}`);
  await cluster.sendDuring(() => pause(2000));
  await cluster.expected();
  const table = 'ALTER TABLE lake.kafka.fields';
  await cluster.whilePaused(() => spark(place, `${table} DROP COLUMN _kafka_rest`));
  // Each commit writes a dead-letter file, and the replay commits once per file.
  await cluster.flotilla('topics', 'alter', 'fields', 'iceberg.commit.interval.ms=100');
  cluster.amountOf = (id) => (id % 3 === 0 ? `about ${id}` : id);
  await cluster.sendDuring(() => pause(10_000));
  const all = await cluster.expected();
  const rejects = async () => {
    const partitions: { rejects: number }[] = JSON.parse(await cluster.flotilla('lake', 'verify', 'fields', '--json'));
    return partitions.reduce((sum, partition) => sum + partition.rejects, 0);
  };
  const rejected = await rejects();
  expect((await read('duckdb', place)).fields![0]).toBe(all.fields![0]! - rejected);
  const columns = [
    `${table} ADD COLUMN _kafka_rest string`,
    `${table} RENAME COLUMN amount TO amount_before`,
    `${table} ADD COLUMN amount string`,
  ];
  await cluster.whilePaused(() => spark(place, ...columns));

  const metadata = join(place, 'kafka/fields__rejects/metadata');
  const commits = () => readdirSync(metadata).filter((name) => name.endsWith('.metadata.json')).length;
  let replay: Promise<unknown> | undefined;
  let atKill = 0;
  await cluster.killExporter(async () => {
    const before = commits();
    replay = cluster.flotilla('lake', 'replay', 'fields').catch(() => {});
    while (commits() < before + 3) await pause(1);
    atKill = commits();
  });
  await replay;
  await vi.waitFor(() => cluster.flotilla('lake', 'replay', 'fields'), { timeout: 60_000, interval: 500 });
  expect(await rejects()).toBe(0);
  expect(commits()).toBeGreaterThan(atKill + 3);
  for (const engine of READERS) expect(await read(engine, place), engine).toEqual(all);
});

test('rows that Spark deletes by merge-on-read and copy-on-write', async () => {
  const place = join(folder, 'lake');
  await cluster.start(`iceberg.warehouse=${place}`);
  await cluster.sendDuring(() => pause(10_000));
  const all = await cluster.expected();
  const verified = async (topic: string) => {
    const partitions: Record<string, number>[] = JSON.parse(await cluster.flotilla('lake', 'verify', topic, '--json'));
    const sum = (key: string) => partitions.reduce((total, partition) => total + partition[key]!, 0);
    return { rows: sum('rows'), deleted: sum('deleted'), duplicates: sum('duplicates'), missing: sum('missing') };
  };
  const found = async (topic: string) => ({ topic, ...(await verified(topic)) });
  const left = { duplicates: 0, missing: 0 };
  const ways = Object.entries({
    plain: ['merge-on-read', 'offset'],
    fields: ['copy-on-write', '_kafka_offset'],
    typed: ['merge-on-read', '_kafka_offset'],
  });
  const deletes = ways.flatMap(([topic, [mode, offset]]) => [
    `ALTER TABLE lake.kafka.${topic} SET TBLPROPERTIES ('write.delete.mode'='${mode}')`,
    `DELETE FROM lake.kafka.${topic} WHERE \`${offset}\` IN (1, 3, 4)`,
  ]);
  const remaining = await cluster.whilePaused(() => spark(place, ...deletes));
  for (const topic of cluster.topics) {
    const rows = all[topic]![0]! - 9;
    expect(remaining[topic]![0]).toBe(rows);
    expect(await found(topic)).toEqual({ topic, rows, deleted: 9, ...left });
  }

  // The hourly merge must not bring deleted rows back.
  await cluster.sendDuring(() => pause(30_000));
  const later = await cluster.expected();
  expect(await cluster.whilePaused(() => mergeSmallFiles(place, 'plain'))).toBeGreaterThan(0);
  for (const engine of READERS) expect((await read(engine, place)).plain![0], engine).toBe(later.plain![0]! - 9);
  await cluster.whilePaused(() => compact(place));
  for (const topic of cluster.topics) {
    expect(await found(topic)).toEqual({ topic, rows: later[topic]![0]! - 9, deleted: 9, ...left });
  }
});

test('a bucket without a catalog', async () => {
  const place = `s3://${BUCKET}/tables`;
  await cluster.start(`iceberg.warehouse=${place}`, ...bucketProperties());
  await cluster.sendDuring(async () => {
    await cluster.killExporter();
    await killBucket();
  });
  const all = await cluster.expected();
  for (const engine of READERS) expect(await read(engine, place), engine).toEqual(all);
});

test('a REST catalog with a bucket', async () => {
  const properties = [
    `uri=jdbc:sqlite:${join(folder, 'catalog.db')}`,
    'io-impl=org.apache.iceberg.aws.s3.S3FileIO',
    `s3.endpoint=${bucket.endpoint}`,
    's3.path-style-access=true',
  ];
  catalog = await startReferenceCatalog(`s3://${BUCKET}/tables`, { properties, env: awsVariables() });
  const { uri } = catalog;
  await cluster.start(`iceberg.catalog.uri=${uri}`, ...bucketProperties());
  await cluster.sendDuring(async () => {
    await cluster.killExporter();
    await killBucket();
    await catalog!.kill();
    await pause(3000);
    await catalog!.start();
    await pause(2000);
  });
  const before = await cluster.expected();
  for (const engine of ['duckdb', 'pyiceberg', 'spark'] as const) {
    expect(await read(engine, uri), engine).toEqual(before);
  }
  await cluster.sendDuring(() => compact(uri));
  const after = await cluster.expected();
  for (const engine of ['duckdb', 'pyiceberg', 'spark'] as const) {
    expect(await read(engine, uri), engine).toEqual(after);
  }
});
