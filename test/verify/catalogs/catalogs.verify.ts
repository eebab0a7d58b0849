/** Three brokers export to each real catalog, and DuckDB and pyiceberg read the metadata file that it names. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseBrokerConfig } from '../../../src/broker/config/parse-broker-config.ts';
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import { CatalogMaintenance } from '../../../src/iceberg/catalog-maintenance.ts';
import { type ExportTableOptions, openExportTable } from '../../../src/iceberg/catalog-table.ts';
import { isUnavailable } from '../../../src/iceberg/table-error.ts';
import { initialColumns } from '../../../src/modules/lake/export/encoding/initial-columns.ts';
import { InlineEncoder } from '../../../src/modules/lake/export/encoding/inline-encoder.ts';
import { newFilePath } from '../../../src/modules/lake/export/own-file.ts';
import { nodeRandom } from '../../../src/node/node-random.ts';
import { nodeClock, nodeTimers } from '../../../src/node/node-time.ts';
import { openCatalog } from '../../../src/server/node/open-catalog.ts';
import { pairsOf } from '../../support/cluster-layout.ts';
import { countRows, ExportingCluster, pause } from '../exporting-cluster.ts';
import { AWS_KEYS, type BrokerProperties, REAL_CATALOGS } from './real-catalogs.ts';

const machine = { clock: nodeClock, timers: nodeTimers, random: nodeRandom };
const TABLE: ExportTableOptions = {
  namespace: ['kafka'],
  name: 'plain',
  columns: initialColumns('raw'),
  partitioning: { transform: 'day', column: 'timestamp' },
  properties: {},
  watermark: { prefix: 'flotilla.', tag: 'flotilla' },
  timeoutMs: 30_000,
};

function connect(properties: BrokerProperties): Promise<Catalog> {
  const lines = ['node.id=1', 'controller.quorum.voters=1@127.0.0.1:9192', 'log.dirs=/data', ...pairsOf(properties)];
  const { config } = parseBrokerConfig(lines.join('\n'));
  return openCatalog(config, config['iceberg.catalog.uri']!, { environment: {} });
}

/** Exactly-once rests on the catalog's accepting only one of several concurrent commits. */
async function race(properties: BrokerProperties): Promise<void> {
  const options = { ...TABLE, name: 'raced' };
  // The exporters then have to add their spec.
  await openExportTable(await connect(properties), { ...options, partitioning: undefined }, machine);
  const open = async () => openExportTable(await connect(properties), options, machine);
  const tables = [await open(), await open(), await open()];
  for (let round = 0; round < 20; round++) {
    const appends = tables.map((table, i) =>
      table.append({ files: [], watermark: new Map([['by', `${round}/${i}`]]) }),
    );
    const outcomes = await Promise.all(
      appends.map((each) => each.catch((error) => expect(error).toSatisfy(isUnavailable))),
    );
    expect(
      outcomes.filter((outcome) => outcome === 'appended'),
      `round ${round}`,
    ).toHaveLength(1);
    for (const table of tables) {
      await table.refresh();
      expect(table.watermark?.get('by')).toBe(`${round}/${outcomes.indexOf('appended')}`);
    }
  }
}

/** An exporter pauses before a table's first commit, and resumes after another one has written. */
async function appendLate(properties: BrokerProperties): Promise<void> {
  const open = async () => openExportTable(await connect(properties), { ...TABLE, name: 'late' }, machine);
  const [late, other] = [await open(), await open()];
  const request = (by: string) => ({ files: [], watermark: new Map([['by', by]]) });
  expect(await other.append(request('other'))).toBe('appended');
  await late.append(request('late')).catch((error) => expect(error).toSatisfy(isUnavailable));
  await other.refresh();
  expect(other.watermark?.get('by')).toBe('other');
}

/** Does now what a broker does after hours. */
async function mergeAndExpire(catalog: Catalog): Promise<void> {
  const table = await openExportTable(catalog, TABLE, machine);
  const maintenance = new CatalogMaintenance(catalog, { ...TABLE, snapshotAgeMaxMs: 0, graceMs: 0 }, machine);
  const rewrite = (await maintenance.planRewrites({ targetBytes: 2 ** 27, filesMin: 2, isReadable: () => true }))[0]!;
  const contents = await Promise.all(rewrite.files.map(async ({ path }) => (await table.files.read(path))!));
  const { content, ...facts } = await new InlineEncoder().merge(table.schema, contents);
  const file = { ...facts, path: newFilePath(table.dataLocation, nodeRandom) };
  await table.files.create(file.path, content);
  expect(await maintenance.rewrite([{ rewrite, file }])).toBe('replaced');
  await maintenance.maintain();
  await maintenance.maintain();
  expect((await catalog.load(TABLE, 'all'))!.metadata.snapshots).toHaveLength(1);
}

test.each(Object.entries(REAL_CATALOGS))('%s', async (vendor, start) => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-catalog-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const properties = await start(folder);
  await appendLate(properties);
  // The manual warns that SeaweedFS accepts conflicting commits, and rejects the list of expired files.
  if (vendor === 'SeaweedFS') await expect(race(properties)).rejects.toThrow(/length of 1 but got [23]/);
  else await race(properties);

  const catalog = await connect(properties);
  const cluster = new ExportingCluster(folder);
  onTestFinished(() => cluster.stop());
  await cluster.start(...pairsOf(properties));
  await cluster.sendDuring(() => cluster.killExporter());
  await cluster.expected();
  if (vendor === 'SeaweedFS') await expect(mergeAndExpire(catalog)).rejects.toThrow(/expired-.*\.json: 403/);
  else await mergeAndExpire(catalog);
  await cluster.sendDuring(() => pause(2000));
  const expected = await cluster.expected();

  const files: Record<string, string> = {};
  for (const name of cluster.topics) {
    files[name] = (await catalog.load({ ...TABLE, name }, 'refs'))!.metadataLocation;
    const partitions: unknown = JSON.parse(await cluster.flotilla('lake', 'verify', name, '--json'));
    expect(partitions).toMatchObject(Array(3).fill({ duplicates: 0, missing: 0 }));
  }
  const env = { ...AWS_KEYS, AWS_ENDPOINT_URL: properties['s3.endpoint'], METADATA_FILES: JSON.stringify(files) };
  for (const engine of ['duckdb', 'pyiceberg']) {
    expect(await countRows('iceberg-python', engine, { place: files.plain!, env }), engine).toEqual(expected);
  }
});
