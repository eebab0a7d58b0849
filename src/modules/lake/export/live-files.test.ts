import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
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

it('liveFiles() reads the files of another engine, one row group at a time', async () => {
  const store = new MapObjectStore('s3://bucket');
  const machine = new SimulatedTime().machine();
  const timers = { soon: queueMicrotask, after: () => ({ cancel() {} }) };
  const environment = { clock: machine, timers, random: new SeededRandom(1) };
  const catalog = new FolderCatalog({ store, warehouse: 'lake', environment });
  const identifier = { namespace: ['kafka'], name: 'orders' };
  const watermark = { prefix: WATERMARK_PREFIX, tag: 'flotilla' };
  const columns = initialColumns('raw');
  const options = { ...identifier, columns, partitioning: undefined, properties: {}, watermark, timeoutMs: 1_000 };
  const table = await openExportTable(catalog, options, environment);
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
