import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { openExportTable } from '../../../iceberg/catalog-table.ts';
import { FolderCatalog } from '../../../iceberg/folder-catalog.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { initialColumns } from './encoding/initial-columns.ts';
import { WATERMARK_PREFIX } from './export-watermark.ts';
import { liveFiles } from './live-files.ts';
import { slicesOfRejects } from './replay-rejects.ts';
import { verifyTable } from './verify-table.ts';

async function emptyTable() {
  const store = new MapObjectStore('s3://bucket');
  const machine = new SimulatedTime().machine();
  const timers = { soon: vi.fn(queueMicrotask), after: () => ({ cancel() {} }) };
  const environment = { clock: machine, timers, random: new SeededRandom(1) };
  const catalog = new FolderCatalog({ store, warehouse: 'lake', environment });
  const identifier = { namespace: ['kafka'], name: 'orders' };
  const watermark = { prefix: WATERMARK_PREFIX, tag: 'flotilla' };
  const columns = initialColumns('raw');
  const options = { ...identifier, columns, partitioning: undefined, properties: {}, watermark, timeoutMs: 1_000 };
  const table = await openExportTable(catalog, options, environment);
  return { table, catalog, identifier, environment };
}

it('liveFiles() reads the files of another engine, one row group at a time', async () => {
  const { table, catalog, identifier, environment } = await emptyTable();
  // Two partitions with 250 records each, in Snappy and pages of version 2.
  const content = readFileSync(new URL('../../../../test/fixtures/other-engine.parquet', import.meta.url));
  const path = `${table.location}/data/part-00000.snappy.parquet`;
  await table.files.create(path, [content]);
  const facts = { sizeBytes: content.length, recordCount: 500, partition: [], columns: new Map(), splitOffsets: [] };
  await table.append({ files: [{ path, ...facts }], watermark: new Map([['topic-id', 'a']]) });

  const none = liveFiles(catalog, { ...identifier, name: 'none' }, environment);
  const next = new Map([0, 1].map((partition) => [partition, { offset: 251, epoch: 1 }]));
  const identity = { clusterId: '', topicId: '', exporterId: '', earlier: [], earlierRejects: [] };
  const exported = { ...identity, first: new Map(), next, lost: [], completeUntilMs: 0 };
  const rows = liveFiles(catalog, identifier, environment);
  const verified = await verifyTable(exported, { rows, rejects: none, countRemoved: async () => 0 });
  expect(verified.map(({ rows, missing, gaps }) => ({ rows, missing, gaps }))).toEqual(
    new Array(2).fill({ rows: 250, missing: 1, gaps: [{ from: 250, to: 251 }] }),
  );
  for await (const file of liveFiles(catalog, identifier, environment)) {
    const slices = await slicesOfRejects(file);
    expect(slices).toHaveLength(500);
    expect(slices[251]).toMatchObject({ partition: 1, from: 1, to: 2 });
    expect(Buffer.from(slices[251]!.batches[0]!).includes('{"n":251}')).toBe(true);
  }
});

it('liveFiles() yields to the event loop within a large manifest', async () => {
  const { table, catalog, identifier, environment } = await emptyTable();
  const facts = { sizeBytes: 0, recordCount: 1, partition: [], columns: new Map(), splitOffsets: [] };
  const files = Array.from({ length: 500 }, (_, i) => ({ ...facts, path: `${table.location}/data/${i}.parquet` }));
  for (const { path } of files) await table.files.create(path, []);
  await table.append({ files, watermark: new Map([['topic-id', 'a']]) });
  environment.timers.soon.mockClear();
  const paths: string[] = [];
  for await (const { path } of liveFiles(catalog, identifier, environment)) paths.push(path);
  expect(paths).toEqual(files.map(({ path }) => path));
  expect(environment.timers.soon.mock.calls.length).toBeGreaterThanOrEqual(4);
});
