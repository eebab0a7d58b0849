import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { type SimulatedMachineTime, SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../../../test/simulation/simulated-object-store.ts';
import { OtherEngine } from '../../../../test/support/other-engine.ts';
import { ownFiles } from '../../../../test/support/own-files.ts';
import { filterBatch } from '../../../broker/partition/compaction/filter-batch.ts';
import type { TableIdentifier } from '../../../iceberg/catalog.ts';
import { CatalogMaintenance } from '../../../iceberg/catalog-maintenance.ts';
import { openExportTable } from '../../../iceberg/catalog-table.ts';
import { REPLACE_PROPERTY } from '../../../iceberg/column-replacement.ts';
import { FolderCatalog } from '../../../iceberg/folder-catalog.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { currentSchema } from '../../../iceberg/table-metadata.ts';
import type { Field } from '../../../iceberg/table-schema.ts';
import { RecordBatch, writeBatchHeader } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import type { Row } from '../../../parquet/parquet-reader.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { Semaphore } from '../../../std/semaphore.ts';
import { firstTermOf } from '../../../std/term-era.ts';
import { columnPrefix, initialColumns, rejectsColumns } from './encoding/initial-columns.ts';
import { InlineEncoder } from './encoding/inline-encoder.ts';
import { type NextOffset, WATERMARK_PREFIX } from './export-watermark.ts';
import { countTableRows, liveFiles } from './live-files.ts';
import { TableExporter } from './table-exporter.ts';
import { type PartitionPosition, type RecordSource, type RestoredFrom, TopicCursor } from './topic-cursor.ts';
import type { ExportSettings, TableKind, TableOwnership } from './topic-tables.ts';

const DAY_MS = 86_400_000;
const IDENTIFIER = { namespace: ['kafka'], name: 'orders' };
const REJECTS = { namespace: ['kafka'], name: 'orders__rejects' };
/** A table whose `_kafka_rest` was dropped rejects values that do not fit. */
const STRICT = { 'flotilla-columns': '[{"id":999,"name":"_kafka_rest"}]' };

function supersededOf(kind: TableKind): TableIdentifier {
  const { namespace, name } = kind === 'rejects' ? REJECTS : IDENTIFIER;
  return { namespace, name: `${name}__superseded` };
}

/** An in-memory topic that records its exported offsets. */
class Topic implements RecordSource {
  readonly topic = 'orders';
  topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';
  readonly partitions: { start: number; end: number; batches: { base: number; bytes: Uint8Array }[] }[] = [];
  noted = new Map<number, number>();
  readonly #recoveredAt = new Map<number, number>();
  hasLeaders = true;
  isDeleted = false;
  valueAt = (partition: number, offset: number): string => `${partition}/${offset}`;

  constructor(partitions: number) {
    for (let i = 0; i < partitions; i++) this.partitions.push({ start: 0, end: 0, batches: [] });
  }

  /** Adds offsets without records, as a transaction marker or an aborted transaction does. */
  pass(partition: number, offsets: number): void {
    const log = this.partitions[partition]!;
    const bytes = encodeRecordBatch([{ timestamp: -1, key: Buffer.alloc(4), value: null }]);
    const header = { isControl: true, baseTimestamp: -1, maxTimestamp: -1, recordCount: 1 };
    writeBatchHeader(bytes, { ...header, baseOffset: log.end, lastOffsetDelta: offsets - 1 });
    log.batches.push({ base: log.end, bytes });
    log.end += offsets;
  }

  write(partition: number, records: number, timestampMs = 10 * DAY_MS): void {
    const log = this.partitions[partition]!;
    const values = Array.from({ length: records }, (_, index) => this.valueAt(partition, log.end + index));
    const headers = [{ key: 'trace', value: Buffer.from(`${partition}`) }];
    const bytes = encodeRecordBatch(
      values.map((value) => ({ timestamp: timestampMs, key: Buffer.from('key'), value: Buffer.from(value), headers })),
    );
    const header = new DataView(bytes.buffer, bytes.byteOffset);
    header.setBigInt64(0, BigInt(log.end));
    header.setInt32(12, this.#epochOf(partition));
    log.batches.push({ base: log.end, bytes });
    log.end += records;
  }

  #epochOf(partition: number): number {
    return this.#recoveredAt.has(partition) ? firstTermOf(1) : 0;
  }

  /** Drops the records from `end` on, and starts a new epoch. */
  recover(partition: number, end: number): void {
    const log = this.partitions[partition]!;
    Object.assign(log, { end, batches: log.batches.filter(({ base }) => base < end) });
    this.#recoveredAt.set(partition, end);
  }

  /** Removes records as compaction does. */
  async remove(partition: number, offsets: readonly number[]): Promise<void> {
    const log = this.partitions[partition]!;
    const keeps = (_: Uint8Array, offset: number): boolean => !offsets.includes(offset);
    const kept = await Promise.all(log.batches.map(({ bytes }) => filterBatch(bytes, 0, keeps, () => undefined, 2)));
    log.batches = log.batches.flatMap(({ base }, at) => (kept[at] === undefined ? [] : [{ base, bytes: kept[at] }]));
  }

  async exists(): Promise<boolean> {
    return !this.isDeleted;
  }

  nameOf = () => undefined;
  restoredFrom = (): RestoredFrom | undefined => undefined;

  async positions(): Promise<readonly PartitionPosition[]> {
    const positions = this.partitions.map(({ start, end }, partition) => ({
      partition,
      logStartOffset: start,
      endOffset: end,
      epoch: this.#epochOf(partition),
      exportedOffset: this.noted.get(partition),
    }));
    return this.hasLeaders ? positions : positions.slice(1);
  }

  /** By partition: where the records of a lost cluster end. */
  restoredTo: readonly number[] = [];

  async keptUpTo(next: ReadonlyMap<number, NextOffset>): Promise<ReadonlyMap<number, number>> {
    const keptOf = (partition: number, { offset, epoch }: NextOffset): number => {
      const recoveredAt = this.#recoveredAt.get(partition);
      if (recoveredAt === undefined || epoch > 0) return offset;
      return Math.min(offset, epoch < 0 ? this.partitions[partition]!.end : recoveredAt);
    };
    const known = [...next].filter(([partition]) => partition < this.partitions.length);
    return new Map(known.map(([partition, position]) => [partition, keptOf(partition, position)]));
  }

  async ownSince(): Promise<ReadonlyMap<number, number>> {
    return new Map(this.partitions.map((_, partition) => [partition, this.restoredTo[partition] ?? 0]));
  }

  async read(partition: number, from: number): Promise<Uint8Array | undefined> {
    const { start, batches } = this.partitions[partition]!;
    const batch = from < start ? undefined : batches.find(({ bytes }) => RecordBatch.at(bytes, 0)!.lastOffset >= from);
    return batch?.bytes;
  }

  async noteExported(next: ReadonlyMap<number, number>): Promise<void> {
    this.noted = new Map([...this.noted, ...next]);
  }
}

/** Load it up front, because an import takes real time and the tests run on virtual time. */
beforeAll(() => import('./foreign-parquet.ts'));

let time: SimulatedTime;
let bucket: SimulatedBucket;
let random: SeededRandom;
let topic: Topic;
let settings: ExportSettings;
/** For a new table. */
let properties: Record<string, string>;
let predecessor: ReturnType<TableOwnership['predecessor']>;
let exporters: TableExporter[];
let machines: SimulatedMachineTime[];
/** The number of files in the table that was read last. */
let fileCount = 0;

beforeEach(() => {
  time = new SimulatedTime();
  bucket = new SimulatedBucket(time);
  random = new SeededRandom(1);
  topic = new Topic(3);
  settings = { mode: 'raw', partitionSpec: 'day', commitIntervalMs: 10_000, isPaused: false };
  properties = {};
  exporters = [];
  machines = [];
  predecessor = undefined;
});
afterEach(() => {
  for (const exporter of exporters) exporter.stop();
});

function start(clusterId = 'cluster'): TableExporter {
  const machine = time.machine();
  const environment = { clock: machine, timers: machine, random: random.fork() };
  const store = bucket.connect(machine);
  const catalog = new FolderCatalog({ store, warehouse: 'lake', environment });
  const exporter = new TableExporter({
    ...environment,
    ownership: { clusterId, refusal: () => undefined, predecessor: () => predecessor },
    source: topic,
    partitionCount: () => topic.partitions.length,
    settings: () => settings,
    openTable: async (kind) => {
      const isRejects = kind === 'rejects';
      const identifier = isRejects ? REJECTS : IDENTIFIER;
      const { mode } = settings;
      const watermark = { prefix: WATERMARK_PREFIX, tag: 'flotilla' };
      const table = await openExportTable(
        catalog,
        {
          ...identifier,
          columns: isRejects ? rejectsColumns() : initialColumns(mode),
          partitioning: isRejects ? undefined : { transform: 'day', column: `${columnPrefix(mode)}timestamp` },
          properties: isRejects ? {} : properties,
          watermark,
          timeoutMs: 20_000,
        },
        environment,
      );
      const maintenance = new CatalogMaintenance(
        catalog,
        { ...identifier, watermark, snapshotAgeMaxMs: DAY_MS, graceMs: 600_000, timeoutMs: 20_000 },
        environment,
      );
      return { table, maintenance };
    },
    openSuperseded: (kind, columns) =>
      openExportTable(
        catalog,
        {
          ...supersededOf(kind),
          columns: columns.filter(({ required }) => required),
          firstColumns: columns,
          partitioning: undefined,
          properties: {},
          watermark: { prefix: WATERMARK_PREFIX, tag: 'flotilla' },
          timeoutMs: 20_000,
        },
        environment,
      ),
    readFiles: (kind) => liveFiles(catalog, kind === 'rejects' ? REJECTS : IDENTIFIER, environment),
    hasTable: async (kind) => (await catalog.load(kind === 'rejects' ? REJECTS : IDENTIFIER)) !== undefined,
    countRows: (kind) => countTableRows(catalog, kind === 'rejects' ? REJECTS : IDENTIFIER),
    encoder: new InlineEncoder(),
    gate: new Semaphore(2),
    log: SILENT_LOG,
  });
  exporters.push(exporter);
  machines.push(machine);
  void exporter.run();
  return exporter;
}

async function rowsOf(identifier: TableIdentifier): Promise<Row[]> {
  const environment = { clock: time.machine(), random: random.fork() };
  const catalog = new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment });
  const rows: Row[] = [];
  fileCount = 0;
  const read = async (): Promise<void> => {
    for await (const { content } of ownFiles(catalog, identifier)) {
      fileCount++;
      rows.push(...content.rows());
    }
  };
  await time.settle(read());
  return rows;
}

/** Offsets in the table, by partition, in order. */
async function offsets(): Promise<number[][]> {
  const found: number[][] = topic.partitions.map(() => []);
  for (const { partition, offset, value } of await rowsOf(IDENTIFIER)) {
    expect(Buffer.from(value as Uint8Array).toString()).toBe(`${partition}/${offset}`);
    found[Number(partition)]!.push(Number(offset));
  }
  return found.map((each) => each.sort((a, b) => a - b));
}

/** Renames as another engine would. New records then get a new column with the old name. */
function renameColumn(from: string, to: string): Promise<void> {
  return alterTable((fields) => fields.map((field) => (field.name === from ? { ...field, name: to } : field)));
}

function dropColumn(name: string): Promise<void> {
  return alterTable((fields) => fields.filter((field) => field.name !== name));
}

async function alterTable(alter: (fields: readonly Field[]) => Field[]): Promise<void> {
  const environment = { clock: time.machine(), random: random.fork() };
  const catalog = new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment });
  const table = (await time.settle(catalog.load(IDENTIFIER)))!;
  const schema = currentSchema(table.metadata);
  const fields = alter(schema.fields);
  const outcome = await time.settle(
    catalog.commit(table, {
      requirements: [],
      updates: [
        {
          action: 'add-schema',
          schema: { ...schema, fields },
          'last-column-id': Math.max(...fields.map(({ id }) => id)),
        },
        { action: 'set-current-schema', 'schema-id': -1 },
      ],
    }),
  );
  expect(typeof outcome).toBe('object');
}

function otherEngine(identifier: TableIdentifier): OtherEngine {
  const machine = time.machine();
  const environment = { clock: machine, timers: machine, random: random.fork() };
  const catalog = new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment });
  return new OtherEngine(catalog, identifier, environment);
}

async function pathsOf(identifier: TableIdentifier): Promise<string[]> {
  const environment = { clock: time.machine(), random: random.fork() };
  const catalog = new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment });
  const paths: string[] = [];
  const read = async () => {
    for await (const { path } of ownFiles(catalog, identifier)) paths.push(path);
  };
  await time.settle(read());
  return paths;
}

async function underFaults(rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (let partition = 0; partition < 3; partition++) topic.write(partition, 1 + random.below(5));
    const { faults } = bucket;
    faults.lostAnswers = random.below(2) * 0.3;
    faults.failedWrites = random.below(2) * 0.3;
    faults.lateWrites = random.below(2) * 0.3;
    // The deposed exporter keeps running.
    if (random.chance(0.5)) start();
    if (random.chance(0.4)) exporters.shift()?.stop();
    await time.runFor(random.below(15_000));
  }
  Object.assign(bucket.faults, { lostAnswers: 0, failedWrites: 0, lateWrites: 0 });
  start();
  await time.runFor(120_000);
}

/** Writes records, and stops the exporter between its dead-letter commit and its main commit. */
async function endBetweenTables(exporter: TableExporter, records: number): Promise<void> {
  bucket.onStored = (key) => {
    if (/orders__rejects\/metadata\/v\d+\.metadata/.test(key)) bucket.faults.denied = true;
  };
  topic.write(0, records);
  await time.runFor(25_000);
  expect(bucket.faults.denied).toBe(true);
  exporter.stop();
  bucket.onStored = () => undefined;
  bucket.faults.denied = false;
}

/** The rows of a raw or dead-letter table, as `PARTITION/OFFSET=VALUE`. */
async function valuesOf(identifier: TableIdentifier): Promise<string[]> {
  return (await rowsOf(identifier))
    .map(({ partition, offset, value }) => `${partition}/${offset}=${text(value)}`)
    .sort();
}

async function drop(prefix: string): Promise<void> {
  const store = bucket.connect();
  const { objects } = await time.settle(store.list(prefix));
  await time.settle(store.remove(objects.map(({ key }) => key)));
}

async function exportOnce(clusterId?: string): Promise<void> {
  const exporter = start(clusterId);
  await time.runFor(25_000);
  exporter.stop();
  await time.runFor(5_000);
}

async function verifyAfterExport(clusterId?: string) {
  const exporter = start(clusterId);
  await time.runFor(35_000);
  expect(exporter.status.problem).toBeUndefined();
  return time.settle(exporter.verify());
}

function createAgain(valueAt: Topic['valueAt']): void {
  topic = Object.assign(new Topic(1), { topicId: 'BAAAAAAAAAAAAAAAAAAAAQ', valueAt });
}

const CLEAN = { duplicates: 0, missing: 0 };
const text = (value: unknown): string => Buffer.from(value as Uint8Array).toString();
const REASON = 'n is a string, the column is long';
const upTo = (count: number, from = 0): number[] => Array.from({ length: count - from }, (_, index) => from + index);

describe('TableExporter', () => {
  it('exports existing and new records, with one commit per interval', async () => {
    const exporter = start();
    await time.runFor(2_000);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 0, rows: 0, missing: 0 });
    topic.write(0, 5);
    topic.write(2, 3, 11 * DAY_MS);
    await expect(time.settle(exporter.verify())).rejects.toThrow('Nothing has been exported yet');
    await time.runFor(12_000);
    expect(await offsets()).toEqual([upTo(5), [], upTo(3)]);
    expect(exporter.status).toMatchObject({ state: 'running', lagRecords: 0, lagMs: 0 });
    topic.write(0, 1);
    topic.write(1, 2);
    await time.runFor(12_000);
    expect(await offsets()).toEqual([upTo(6), upTo(2), upTo(3)]);
    expect(topic.noted).toEqual(
      new Map([
        [0, 6],
        [1, 2],
        [2, 3],
      ]),
    );
    expect(exporter.counters).toMatchObject({ rows: 11, commits: 2, cyclesFailed: 0 });
  });

  it('does not count offsets without a committed record as missing', async () => {
    const exporter = start();
    for (let i = 0; i < 3; i++) {
      topic.write(0, 2);
      topic.pass(0, 1 + i);
      await time.runFor(12_000);
    }
    expect(await offsets()).toEqual([[0, 1, 3, 4, 7, 8], [], []]);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 12, rows: 6, empty: 6, missing: 0, deleted: 0, duplicates: 0, gaps: [] });
    await time.runFor(2 * 3_600_000);
    expect(exporter.counters).toMatchObject({ duplicates: 0, missing: 0 });
  });

  it.each([0, 4, 5, 6])('exports what compaction has left of a topic that starts at offset %i', async (from) => {
    for (const records of [2, 1, 6, 2, 1]) topic.write(0, records);
    await topic.remove(0, [0, 2, 3, 5, 8, 9, 10]);
    topic.partitions[0]!.start = from;
    const exporter = start();
    await time.runFor(2 * 3_600_000);
    const left = [1, 4, 6, 7, 11].filter((offset) => offset >= from);
    expect(await offsets()).toEqual([left, [], []]);
    const [verified] = await time.settle(exporter.verify());
    const empty = 12 - from - left.length;
    expect(verified).toMatchObject({ rows: left.length, rejects: 0, empty, missing: 0, deleted: 0, duplicates: 0 });
    expect(exporter.counters).toMatchObject({ cyclesFailed: 0, duplicates: 0, missing: 0 });
  });

  it('counts only real duplicates after exporting a topic again that was compacted since', async () => {
    for (const records of [3, 1, 1]) topic.write(0, records);
    const exporter = start();
    await time.runFor(12_000);
    await topic.remove(0, [1, 3]);
    await time.settle(exporter.rewind('earliest', true));
    await time.runFor(3_700_000);
    expect(await offsets()).toEqual([[0, 0, 1, 2, 2, 3, 4, 4], [], []]);
    expect(exporter.counters).toMatchObject({ duplicates: 3, missing: 0 });
    expect((await time.settle(exporter.verify()))[0]).toMatchObject({ rows: 8, empty: 0, duplicates: 3, missing: 0 });
  });

  it('does not count the offsets of an undecodable batch as missing', async () => {
    topic.write(0, 5);
    const compression = { codec: 1, compress: () => Buffer.from('no gzip') } as const;
    const bytes = encodeRecordBatch(
      upTo(5).map((timestamp) => ({ timestamp })),
      { compression, leaderEpoch: 1 },
    );
    Object.assign(topic.partitions[0]!.batches[0]!, { bytes });
    const exporter = start();
    await time.runFor(12_000);
    const counts = { rows: 0, rejects: 1, empty: 4, missing: 0 };
    expect((await time.settle(exporter.verify()))[0]).toMatchObject(counts);
    await time.settle(exporter.replay());
    expect((await time.settle(exporter.verify()))[0]).toMatchObject(counts);
  });

  it('replays a compacted batch that an older version rejected as a whole', async () => {
    topic.write(0, 5);
    await topic.remove(0, [1, 2]);
    const { bytes: value } = topic.partitions[0]!.batches[0]!;
    const reject = { partition: 0, offset: 0, timestampMs: 0, reason: 'Unreadable', key: null, headers: null, value };
    const { take } = TopicCursor.prototype;
    vi.spyOn(TopicCursor.prototype, 'take').mockImplementation(function (this: TopicCursor, ...given) {
      return take.apply(this, given).finally(() => this.withoutRows.clear());
    });
    vi.spyOn(InlineEncoder.prototype, 'encode').mockResolvedValue({
      kind: 'files',
      files: [],
      rejects: [reject],
      skipped: 0,
      unreadable: [],
    });
    const exporter = start();
    await time.runFor(12_000);
    vi.restoreAllMocks();
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 3, rejects: 0 });
    expect((await time.settle(exporter.verify()))[0]).toMatchObject({ rows: 3, rejects: 0, empty: 2, missing: 0 });
  });

  it('exports each record once despite lost responses and competing exporters', async () => {
    await underFaults(40);
    expect(await offsets()).toEqual(topic.partitions.map(({ end }) => upTo(end)));
  });

  it('writes each record to the table, or to the dead-letter table with a reason', async () => {
    settings = { ...settings, mode: 'json' };
    // New fields appear while several exporters run, and some values fit no column.
    topic.valueAt = (partition, offset) =>
      offset % 7 === 3 ? `{"n":"${offset}","${partition}":1}` : `{"n":${offset},"f${offset % 11}":true}`;
    topic.write(0, 1);
    start();
    await time.runFor(5_000);
    await dropColumn('_kafka_rest');
    await underFaults(25);
    const rows = (await rowsOf(IDENTIFIER)).map((row) => `${row._kafka_partition}/${row._kafka_offset} ${row.n}`);
    const rejects = (await rowsOf(REJECTS)).map((row) => `${row.partition}/${row.offset} ${text(row.reason)}`);
    const expected = topic.partitions.flatMap(({ end }, partition) =>
      upTo(end).map((offset) => `${partition}/${offset} ${offset % 7 === 3 ? REASON : offset}`),
    );
    expect([...rows, ...rejects].sort()).toEqual(expected.sort());
  });

  it('encodes records again if another engine replaced or dropped a column since the last commit', async () => {
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => `{"amount":${offset},"email":"a"}`;
    topic.write(0, 1);
    const exporter = start();
    await time.runFor(5_000);
    await dropColumn('email');
    await alterTable((fields) =>
      fields.map((each) => (each.name === 'amount' ? { ...each, id: 99, type: 'string' } : each)),
    );
    topic.write(0, 1);
    await time.runFor(25_000);
    const row = (await rowsOf(IDENTIFIER)).find(({ _kafka_offset }) => _kafka_offset === 1)!;
    expect([row.amount, row.email, exporter.status.omittedFields]).toEqual([Buffer.from('1'), undefined, ['email']]);
  });

  it('keeps the columns that another exporter added when a deposed one merges files', async () => {
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => `{"f${offset}":1}`;
    topic.write(0, 1);
    start();
    await time.runFor(5_000);
    // The first exporter sees no further records, as on a broker that is cut off.
    const { valueAt } = topic;
    topic = Object.assign(new Topic(3), { valueAt });
    const next = start();
    topic.write(0, 1);
    for (let commit = 0; commit < 10; commit++) {
      topic.write(0, 1);
      await time.runFor(11_000);
    }
    next.stop();
    await time.runFor(3_700_000);
    const rows = await rowsOf(IDENTIFIER);
    expect([fileCount, rows.map((row) => row[`f${row._kafka_offset}`])]).toEqual([1, Array(11).fill(1)]);
  });

  it('reports its dead letters, also after a restart, and that it is rejecting for an hour', async () => {
    settings = { ...settings, mode: 'json' };
    topic.write(0, 3);
    const first = start();
    await time.runFor(5_000);
    expect(first.status).toMatchObject({ deadLetters: 3, isRejecting: true });
    await time.runFor(3_600_000);
    expect(first.status).toMatchObject({ deadLetters: 3, isRejecting: false });
    first.stop();
    topic.write(0, 2);
    const second = start();
    await time.runFor(5_000);
    expect(second.status).toMatchObject({ deadLetters: 5, isRejecting: true });
  });

  it("keeps the retention of the table's main branch", async () => {
    topic.write(0, 1);
    start();
    await time.runFor(5_000);
    const environment = { clock: time.machine(), random: random.fork() };
    const catalog = new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment });
    const table = (await time.settle(catalog.load(IDENTIFIER)))!;
    const retention = { 'max-snapshot-age-ms': 30 * DAY_MS, 'min-snapshots-to-keep': 1_000 };
    const update = {
      ...table.metadata.refs!.main!,
      ...retention,
      action: 'set-snapshot-ref',
      'ref-name': 'main',
    } as const;
    await time.settle(catalog.commit(table, { requirements: [], updates: [update] }));
    topic.write(0, 1);
    await time.runFor(15_000);
    expect(await offsets()).toEqual([[0, 1], [], []]);
    expect((await time.settle(catalog.load(IDENTIFIER)))!.metadata.refs!.main).toMatchObject(retention);
  });

  it('replays each reject once after the cause is fixed, even if interrupted', async () => {
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => (offset % 4 === 3 ? `{"n":{"x":${offset}}}` : `{"n":${offset}}`);
    topic.write(0, 3);
    start();
    await time.runFor(15_000);
    await dropColumn('_kafka_rest');
    for (let partition = 0; partition < 3; partition++) topic.write(partition, 20);
    await time.runFor(25_000);
    const total = topic.partitions.reduce((sum, { end }) => sum + end, 0);
    const counts = async () => [(await rowsOf(IDENTIFIER)).length, (await rowsOf(REJECTS)).length];
    const [fitting, rejected] = await counts();
    expect([fitting! + rejected!, rejected! > 10]).toEqual([total, true]);
    // The new column will be a string, which accepts any value.
    await renameColumn('n', 'old_n');
    bucket.faults.failedWrites = 0.4;
    for (let attempt = 0; attempt < 6; attempt++) {
      const exporter = start();
      exporter.replay().catch(() => undefined);
      await time.runFor(random.below(20_000));
      exporter.stop();
    }
    bucket.faults.failedWrites = 0;
    const last = start();
    await time.runFor(60_000);
    await time.settle(last.replay());
    expect(await counts()).toEqual([total, 0]);
    const rows = await rowsOf(IDENTIFIER);
    expect(new Set(rows.map((row) => `${row._kafka_partition}/${row._kafka_offset}`)).size).toBe(total);
    for (const { _kafka_headers, _kafka_partition } of rows) {
      expect(_kafka_headers).toEqual([{ key: Buffer.from('trace'), value: Buffer.from(`${_kafka_partition}`) }]);
    }
  });

  it('takes over the table of a lost cluster and sets aside rows beyond the backup, even if interrupted', async () => {
    settings = { ...settings, mode: 'json' };
    const isReject = (offset: number): boolean => offset % 5 === 3;
    const valuesOf = (by: string) => (_: number, offset: number) => (isReject(offset) ? by : `{"by":"${by}"}`);
    topic.valueAt = valuesOf('old');
    const lost = start('old');
    for (let round = 0; round < 20; round++) {
      for (const partition of [0, 1, 2]) if (partition < 2 || round < 7) topic.write(partition, 1);
      await time.runFor(random.below(12_000));
    }
    await time.runFor(20_000);
    lost.stop();
    const ends = topic.partitions.map(({ end }) => end);
    topic.restoredTo = [11, 20, 0];
    for (const [partition, log] of topic.partitions.entries()) {
      log.end = topic.restoredTo[partition]!;
      log.batches.splice(log.end);
    }
    topic.noted = new Map([[0, 5]]);
    topic.valueAt = valuesOf('new');
    for (const partition of [0, 1, 2]) for (let i = 0; i < 6; i++) topic.write(partition, 1);

    predecessor = { clusterId: 'old', isTakenOver: false };
    const copy = start('heir');
    await time.runFor(2_000);
    expect(copy.status.problem).toContain('flotilla backup take-over');
    copy.stop();
    predecessor = { clusterId: 'old', isTakenOver: true };
    for (let attempt = 0; attempt < 12; attempt++) {
      bucket.faults.lostAnswers = random.below(2) * 0.2;
      start('heir');
      await time.runFor(random.below(1_500));
      machines.at(-1)!.kill();
    }
    bucket.faults.lostAnswers = 0;
    const heir = start('heir');
    await time.runFor(60_000);

    const found = async ({ namespace, name }: TableIdentifier, suffix = ''): Promise<string[]> =>
      (await rowsOf({ namespace, name: name + suffix })).map((row) => {
        const by = row.by ?? row.value;
        return `${row._kafka_partition ?? row.partition}/${row._kafka_offset ?? row.offset} ${text(by)}`;
      });
    const all = (of: (partition: number) => number[], by: (partition: number, offset: number) => string): string[] =>
      [0, 1, 2].flatMap((partition) =>
        of(partition).map((offset) => `${partition}/${offset} ${by(partition, offset)}`),
      );
    const writer = (partition: number, offset: number) => (offset < topic.restoredTo[partition]! ? 'old' : 'new');
    expect([...(await found(IDENTIFIER)), ...(await found(REJECTS))].sort()).toEqual(
      all((partition) => upTo(topic.partitions[partition]!.end), writer).sort(),
    );
    expect([...(await found(IDENTIFIER, '__superseded')), ...(await found(REJECTS, '__superseded'))].sort()).toEqual(
      all(
        (partition) => upTo(ends[partition]!, topic.restoredTo[partition]),
        () => 'old',
      ).sort(),
    );
    for (const each of await time.settle(heir.verify()))
      expect(each).toMatchObject({ duplicates: 0, missing: 0, deleted: 0 });
  });

  it('does not replay rejects beyond the watermark, which the next exporter would duplicate', async () => {
    properties = STRICT;
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => (offset % 2 === 1 ? `{"n":{"x":${offset}}}` : `{"${offset === 0 ? 'n' : 'm'}":1}`);
    topic.write(0, 1);
    const first = start();
    await time.runFor(5_000);
    bucket.onStored = (key, content) => {
      const hasRejects = Buffer.from(content).includes('"total-records":"3"');
      if (key.includes('orders__rejects/metadata/v') && hasRejects) bucket.faults.denied = true;
    };
    topic.write(0, 6);
    await time.runFor(15_000);
    expect(bucket.faults.denied).toBe(true);
    first.stop();
    bucket.onStored = () => undefined;
    bucket.faults.denied = false;
    await renameColumn('n', 'old_n');
    settings = { ...settings, isPaused: true };
    const exporter = start();
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 0, rejects: 3 });
    settings = { ...settings, isPaused: false };
    exporter.trigger();
    await time.runFor(15_000);
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 3, rejects: 0 });
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 7, rows: 7, rejects: 0, duplicates: 0, missing: 0 });
  });

  it('replays many files of rejects with a few commits, and reads a few manifests for each', async () => {
    properties = STRICT;
    const files = 60;
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => (offset === 0 ? '{"n":1}' : '{"n":{"x":1}}');
    const exporter = start();
    for (let file = 0; file <= files; file++) {
      topic.write(0, 1);
      await time.runFor(15_000);
    }
    await renameColumn('n', 'old_n');
    let [reads, commits] = [0, 0];
    bucket.onCall = (operation, key) => {
      if (operation === 'read' && key.endsWith('.avro')) reads++;
      if (operation === 'create' && key.endsWith('.metadata.json')) commits++;
    };
    expect(await time.settle(exporter.replay())).toEqual({ replayed: files, rejects: 0 });
    expect(reads / files).toBeLessThan(12);
    expect(commits).toBeLessThan(10);
  });

  it('replays a merged file with the rejects of two topics of the same name', async () => {
    properties = STRICT;
    settings = { ...settings, mode: 'json' };
    for (const id of [0, 1]) {
      exporters.at(-1)?.stop();
      topic.isDeleted = true;
      topic = new Topic(1);
      topic.topicId = `${id}AAAAAAAAAAAAAAAAAAAAA`;
      topic.valueAt = (_, offset) => (offset === 0 ? '{"n":1}' : '{"n":{"x":1}}');
      start();
      for (let offset = 0; offset < 6; offset++) {
        topic.write(0, 1);
        await time.runFor(15_000);
      }
    }
    await renameColumn('n', 'old_n');
    const exporter = exporters.at(-1)!;
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 10, rejects: 0 });
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ rows: 12, rejects: 0, duplicates: 0, missing: 0 });
  });

  it('deletes files that it could not append', async () => {
    const exporter = start();
    bucket.faults.failedWrites = 0.3;
    for (let round = 0; round < 15; round++) {
      // One file per day, and some of the writes fail.
      for (let day = 10; day < 15; day++) topic.write(0, 1, day * DAY_MS);
      await time.runFor(15_000);
    }
    bucket.faults.failedWrites = 0;
    await time.runFor(60_000);
    expect(await offsets()).toEqual([upTo(75), [], []]);
    expect(exporter.counters.cyclesFailed).toBeGreaterThan(5);
    expect(bucket.keys().filter((key) => key.startsWith('lake/kafka/orders/data/'))).toHaveLength(fileCount);
  });

  it('keeps the files of an append with an unknown outcome', async () => {
    topic.write(0, 1);
    const exporter = start();
    await time.runFor(15_000);
    const { faults } = bucket;
    bucket.onCall = (operation, key) => {
      faults.unavailable = faults.lostAnswers === 1;
      if (operation === 'create' && key.endsWith('.metadata.json')) faults.lostAnswers = 1;
    };
    topic.write(0, 3);
    while (exporter.counters.cyclesFailed === 0) await time.runFor(100);
    bucket.onCall = () => undefined;
    Object.assign(faults, { unavailable: false, lostAnswers: 0 });
    exporter.stop();
    await time.runFor(5_000);
    expect(await offsets()).toEqual([upTo(4), [], []]);
  });

  it("accounts for rejects from before the first main commit after the topic's records were deleted", async () => {
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => (offset % 2 === 0 ? 'no JSON' : `{"n":${offset}}`);
    topic.write(0, 6);
    bucket.onStored = (key, content) => {
      const hasRejects = Buffer.from(content).includes('"total-records":"3"');
      if (key.includes('orders__rejects/metadata/v') && hasRejects) bucket.faults.denied = true;
    };
    const first = start();
    await time.runFor(5_000);
    expect([bucket.faults.denied, first.counters.rows]).toEqual([true, 0]);
    first.stop();
    bucket.onStored = () => undefined;
    bucket.faults.denied = false;
    topic.partitions[0]!.start = 4;
    topic.write(0, 2);
    const exporter = start();
    await time.runFor(5_000);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ first: 0, next: 8, rows: 2, rejects: 4, lost: 2, duplicates: 0, missing: 0 });
  });

  it('has few files and no duplicates after hours of low traffic', async () => {
    settings = { ...settings, commitIntervalMs: 60_000 };
    const exporter = start();
    for (let minute = 0; minute < 4 * 60; minute++) {
      topic.write(minute % 3, 1, time.wallMs());
      await time.runFor(60_000);
    }
    await time.runFor(2 * 60 * 60_000);
    expect(await offsets()).toEqual(topic.partitions.map(({ end }) => upTo(end)));
    expect(fileCount).toBeLessThan(20);
    expect(exporter.counters).toMatchObject({ cyclesFailed: 0, duplicates: 0, missing: 0 });
  });

  it('runs again at once if triggered during a cycle', async () => {
    settings = { ...settings, commitIntervalMs: 3_600_000 };
    topic.write(0, 4);
    const exporter = start();
    await time.runFor(5_000);
    const noteExported = topic.noteExported.bind(topic);
    topic.noteExported = async (next) => {
      if (next.get(0) === 6) {
        topic.noteExported = noteExported;
        topic.write(0, 1);
        exporter.trigger();
      }
      await noteExported(next);
    };
    topic.write(0, 2);
    exporter.trigger();
    await time.runFor(5_000);
    expect(await offsets()).toEqual([upTo(7), [], []]);
  });

  it('reports records that were deleted before their export, and resumes after them', async () => {
    topic.write(0, 4);
    const exporter = start();
    await time.runFor(5_000);
    settings = { ...settings, isPaused: true };
    await time.runFor(10_000);
    expect(exporter.status.state).toBe('paused');
    topic.write(0, 3);
    topic.write(0, 2);
    topic.partitions[0]!.start = 7;
    settings = { ...settings, isPaused: false };
    await time.runFor(12_000);
    expect(await offsets()).toEqual([[...upTo(4), 7, 8], [], []]);
    expect(exporter.counters.lostRecords).toBe(3);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toEqual({
      partition: 0,
      first: 0,
      next: 9,
      rows: 6,
      rejects: 0,
      lost: 3,
      empty: 0,
      deleted: 0,
      earlier: 0,
      duplicates: 0,
      missing: 0,
      perhapsDeleted: 0,
      gaps: [],
    });
  });

  it('rewinds to other offsets, and reports the effect', async () => {
    topic.write(0, 4);
    topic.write(1, 2);
    const exporter = start();
    await time.runFor(5_000);
    const meaning = { repeated: 3, skipped: 0 };
    expect(await time.settle(exporter.rewind({ 0: 1 }, false))).toEqual(meaning);
    await time.runFor(15_000);
    expect(await offsets()).toEqual([upTo(4), upTo(2), []]);
    expect(await time.settle(exporter.rewind({ 0: 1 }, true))).toEqual(meaning);
    await time.runFor(15_000);
    expect(await offsets()).toEqual([[0, 1, 1, 2, 2, 3, 3], upTo(2), []]);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ rows: 7, duplicates: 3, missing: 0 });
    expect(exporter.counters.duplicates).toBe(3);
    await time.settle(exporter.verify());
    expect(exporter.counters.duplicates).toBe(6);
    // Skipped records that are exported later are neither duplicated nor lost.
    topic.write(2, 3);
    expect(await time.settle(exporter.rewind('latest', true))).toEqual({ repeated: 0, skipped: 3 });
    expect(await time.settle(exporter.rewind({ 2: 1 }, true))).toEqual({ repeated: 0, skipped: 0 });
    await time.runFor(15_000);
    expect((await time.settle(exporter.verify()))[2]).toMatchObject({ rows: 2, lost: 1, duplicates: 0, missing: 0 });
    await expect(time.settle(exporter.rewind({ 0: 5 }, true))).rejects.toThrow('Partition 0 has offsets from 0 to 4');
    await expect(time.settle(exporter.rewind({ 7: 0 }, true))).rejects.toThrow('no partition 7');
  });

  it('distinguishes rows deleted by other engines from missing records', async () => {
    for (const records of [4, 3, 5]) {
      topic.write(0, records);
      if (exporters.length === 0) start();
      await time.runFor(12_000);
    }
    const [exporter] = exporters;
    const verified = async () => (await time.settle(exporter!.verify()))[0];
    const engine = otherEngine(IDENTIFIER);
    const [newest, , oldest] = await pathsOf(IDENTIFIER);
    await time.settle(engine.deletePositions(oldest!, [1, 2]));
    await time.settle(engine.deleteOffsets([5, 6, 99]));
    await time.settle(engine.deleteOffsets([7], 11));
    expect(await verified()).toMatchObject({ rows: 8, deleted: 4, duplicates: 0, missing: 0 });
    // Equality deletes do not apply to later rows.
    topic.write(0, 100);
    await time.runFor(12_000);
    expect(await verified()).toMatchObject({ rows: 108, deleted: 4, duplicates: 0, missing: 0 });
    // An engine drops a file whose rows are all deleted, and the export continues.
    await time.settle(engine.replace(newest!, []));
    topic.write(0, 1);
    await time.runFor(3_700_000);
    expect(await verified()).toMatchObject({
      rows: 104,
      deleted: 9,
      duplicates: 0,
      missing: 0,
      gaps: [
        { from: 1, to: 3 },
        { from: 5, to: 12 },
      ],
    });
    expect(exporter!.counters).toMatchObject({ duplicates: 0, missing: 0 });
    // Deleting duplicates does not change the other counts.
    await time.settle(exporter!.rewind({ 0: 111 }, true));
    await time.runFor(15_000);
    expect(await verified()).toMatchObject({ rows: 106, deleted: 9, duplicates: 2, missing: 0 });
    await time.settle(engine.deletePositions((await pathsOf(IDENTIFIER))[0]!, [0, 1]));
    expect(await verified()).toMatchObject({ rows: 104, deleted: 9, duplicates: 0, missing: 0 });
  });

  it('merges small files only where that brings no deleted rows back', async () => {
    topic.write(0, 5);
    start();
    await time.runFor(12_000);
    for (let i = 0; i < 8; i++) {
      topic.write(0, 1);
      await time.runFor(12_000);
    }
    const before = await pathsOf(IDENTIFIER);
    await time.settle(otherEngine(IDENTIFIER).deletePositions(before.at(-1)!, [0]));
    for (let i = 0; i < 10; i++) {
      topic.write(0, 1);
      await time.runFor(12_000);
    }
    await time.runFor(2 * 3_600_000);
    const after = await pathsOf(IDENTIFIER);
    expect(after).toEqual(expect.arrayContaining(before));
    expect(after).toHaveLength(before.length + 1);
    expect((await time.settle(exporters[0]!.verify()))[0]).toMatchObject({ rows: 22, deleted: 1, missing: 0 });
  });

  it('does not replay deleted rejects', async () => {
    properties = STRICT;
    settings = { ...settings, mode: 'json' };
    topic.valueAt = (_, offset) => (offset > 0 ? `{"n":{"x":${offset}}}` : '{"n":1}');
    topic.write(0, 1);
    const exporter = start();
    await time.runFor(12_000);
    topic.write(0, 5);
    await time.runFor(12_000);
    const [path] = await pathsOf(REJECTS);
    await time.settle(otherEngine(REJECTS).deletePositions(path!, [0, 3]));
    await renameColumn('n', 'old_n');
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 3, rejects: 0 });
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 0, rejects: 0 });
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ rows: 4, rejects: 0, deleted: 2, duplicates: 0, missing: 0 });
  });

  it('does not mistake a dropped table for a new one', async () => {
    topic.write(0, 4);
    start();
    await time.runFor(5_000);
    exporters.pop()!.stop();
    const store = bucket.connect();
    const { objects } = await time.settle(store.list('lake/'));
    await time.settle(store.remove(objects.map(({ key }) => key)));
    const exporter = start();
    await time.runFor(5_000);
    expect(exporter.status.problem).toContain('rewind orders --to earliest --yes');
    await time.settle(exporter.rewind('earliest', true));
    await time.runFor(60_000);
    expect(await offsets()).toEqual([upTo(4), [], []]);
  });

  it('reports its lag while paused, failing or restarting', async () => {
    topic.write(0, 4);
    const exporter = start();
    await time.runFor(5_000);
    expect(exporter.status.completeUntilMs).toBeGreaterThan(time.wallMs() - 10_000);
    settings = { ...settings, isPaused: true };
    await time.runFor(60_000);
    expect(exporter.status).toMatchObject({ lagRecords: 0, lagMs: 0 });
    expect(exporter.status.completeUntilMs).toBeGreaterThan(time.wallMs() - 20_000);
    topic.write(1, 5);
    await time.runFor(600_000);
    expect(exporter.status.lagRecords).toBe(5);
    expect(exporter.status.lagMs).toBeGreaterThan(599_000);
    settings = { ...settings, isPaused: false };
    bucket.faults.failedWrites = 1;
    topic.write(1, 2);
    topic.write(0, 1);
    topic.partitions[1]!.start = 5;
    await time.runFor(600_000);
    expect(exporter.status).toMatchObject({ state: 'failing', lagRecords: 3 });
    expect(exporter.status.lagMs).toBeGreaterThan(1_199_000);
    expect(exporter.counters.lostRecords).toBe(5);
    exporter.stop();
    const next = start();
    await time.runFor(5_000);
    expect(next.status.lagMs).toBeGreaterThan(1_200_000);
    bucket.faults.failedWrites = 0;
    await time.runFor(60_000);
    expect(next.status).toMatchObject({ state: 'running', lagRecords: 0, lagMs: 0 });
  });

  it('begins with the oldest records once all partitions have leaders, and counts none of them as lost', async () => {
    topic.write(0, 4);
    topic.write(0, 4);
    topic.partitions[0]!.start = 4;
    topic.hasLeaders = false;
    const exporter = start();
    await time.runFor(5_000);
    expect(exporter.status).toMatchObject({ state: 'failing', problem: 'Some partitions have no leader' });
    topic.hasLeaders = true;
    await time.runFor(35_000);
    expect(await offsets()).toEqual([upTo(8, 4), [], []]);
    expect(exporter.counters.lostRecords).toBe(0);
  });

  it('yields to a recreated topic even if it still sees the deleted one', async () => {
    topic.write(0, 4);
    const exporter = start();
    await time.runFor(5_000);
    const deleted = topic;
    deleted.isDeleted = true;
    topic = new Topic(3);
    topic.topicId = 'BAAAAAAAAAAAAAAAAAAAAQ';
    topic.write(0, 2);
    const current = start();
    await time.runFor(5_000);
    deleted.write(0, 1);
    const created = topic;
    topic = deleted;
    const late = start();
    topic = created;
    await time.runFor(60_000);
    expect(await offsets()).toEqual([[0, 0, 1, 1, 2, 3], [], []]);
    for (const { status } of [exporter, late])
      expect(status.problem).toContain("this broker's metadata is not up to date yet");
    expect(current.status.problem).toBeUndefined();
  });

  it('does not count rows of earlier topics with the same name as duplicates', async () => {
    for (const [id, count] of [4, 9, 6].entries()) {
      topic = new Topic(id === 0 ? 4 : 3);
      topic.topicId = `${id}AAAAAAAAAAAAAAAAAAAAA`;
      topic.write(0, count);
      topic.write(topic.partitions.length - 1, 2);
      const exporter = start();
      await time.runFor(5_000);
      if (id === 1) {
        await time.settle(exporter.rewind('latest', true));
        topic.write(0, 1);
        await time.runFor(15_000);
      }
      exporter.stop();
      topic.isDeleted = true;
    }
    topic.isDeleted = false;
    const exporter = start();
    await time.runFor(3_700_000);
    expect(exporter.counters).toMatchObject({ duplicates: 0, missing: 0 });
    const verified = await time.settle(exporter.verify());
    expect(verified.map(({ rows, earlier }) => [rows, earlier])).toEqual([
      [20, 14],
      [0, 0],
      [4, 2],
      [2, 2],
    ]);
    expect(exporter.counters).toMatchObject({ duplicates: 0, missing: 0 });
    await time.settle(exporter.rewind({ 0: 4 }, true));
    await time.runFor(15_000);
    const [again] = await time.settle(exporter.verify());
    expect(again).toMatchObject({ rows: 22, duplicates: 2, missing: 0 });
  });

  it('begins a run without a metadata quorum', async () => {
    settings = { ...settings, mode: 'json' };
    Object.assign(topic, { exists: async () => undefined });
    topic.write(0, 3);
    const exporter = start();
    await time.runFor(5_000);
    expect(exporter.status).toMatchObject({ state: 'running', lagRecords: 0, deadLetters: 3 });
  });

  it('writes nothing to verify a recreated topic, and keeps counting the earlier dead letters', async () => {
    settings = { ...settings, mode: 'json' };
    topic.write(0, 3);
    start();
    await time.runFor(5_000);
    exporters[0]!.stop();
    topic = Object.assign(new Topic(3), { topicId: 'BAAAAAAAAAAAAAAAAAAAAQ' });
    settings = { ...settings, isPaused: true };
    const stored: string[] = [];
    bucket.onStored = (key) => stored.push(key);
    await time.settle(start().verify());
    expect(stored).toEqual([]);
    exporters[1]!.stop();
    settings = { ...settings, isPaused: false };
    const exporter = start();
    await time.runFor(5_000);
    expect(exporter.status.deadLetters).toBe(3);
  });

  it('verifies a recreated topic that has no records yet', async () => {
    topic.write(0, 4);
    const deleted = start();
    await time.runFor(5_000);
    deleted.stop();
    topic = new Topic(3);
    topic.topicId = 'BAAAAAAAAAAAAAAAAAAAAQ';
    const exporter = start();
    await time.runFor(5_000);
    expect((await time.settle(exporter.verify()))[0]).toMatchObject({ rows: 4, earlier: 4, duplicates: 0 });
  });

  it.each([
    ['opens its dead-letter table', /orders__rejects\/metadata\/v1/, /orders\/metadata\/v/],
    ['commits rejects', /orders__rejects\/data/, /orders\/metadata\/v/],
    ["opens its dead-letter table between the successor's commits", /orders\/metadata\/v2/, /rejects\/metadata\/v3/],
  ])("finds no duplicates if a deleted topic's exporter wakes up and %s", async (_, freezesAt, wakesAt) => {
    settings = { ...settings, mode: 'json' };
    for (const [id, lastKey] of [freezesAt, wakesAt].entries()) {
      topic.isDeleted = true;
      topic = new Topic(1);
      topic.topicId = `${id}AAAAAAAAAAAAAAAAAAAAA`;
      topic.valueAt = (_, offset) => (offset % 2 === 0 ? `no JSON ${id}` : `{"n":${offset}}`);
      topic.write(0, 6);
      bucket.onStored = (key) => lastKey.test(key) && machines[id]!.pause();
      start();
      await time.runFor(5_000);
      expect(machines[id]!.state).toBe('paused');
    }
    bucket.onStored = () => undefined;
    machines[0]!.resume();
    await time.runFor(5_000);
    const exporter = start();
    await time.runFor(15_000);
    expect(await time.settle(exporter.verify())).toMatchObject([{ next: 6, rows: 3, duplicates: 0, missing: 0 }]);
  });

  it('does not count rejects of a deleted topic as duplicates', async () => {
    settings = { ...settings, mode: 'json' };
    // The second topic's exporter stops between its two commits.
    for (const [id, count] of [9, 6].entries()) {
      topic = new Topic(1);
      topic.topicId = `${id}AAAAAAAAAAAAAAAAAAAAA`;
      topic.valueAt = (_, offset) => (offset % 2 === 0 ? 'no JSON' : `{"n":${offset}}`);
      topic.write(0, 2);
      const exporter = start();
      await time.runFor(5_000);
      topic.write(0, count);
      if (id === 1) {
        bucket.onStored = (key) => {
          if (/orders__rejects\/metadata\/v\d+\.metadata/.test(key)) bucket.faults.denied = true;
        };
      }
      await time.runFor(15_000);
      exporter.stop();
      topic.isDeleted = true;
    }
    expect(bucket.faults.denied).toBe(true);
    bucket.onStored = () => undefined;
    bucket.faults.denied = false;
    const written = topic.partitions[0]!.end;
    topic = new Topic(1);
    topic.topicId = 'BAAAAAAAAAAAAAAAAAAAAQ';
    topic.valueAt = (_, offset) => `{"n":${offset}}`;
    topic.write(0, written);
    const exporter = start();
    await time.runFor(15_000);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 8, rows: 5 + 1 + 8, rejects: 6 + 1 + 3, duplicates: 0, missing: 0 });
    await time.runFor(3_700_000);
    expect(exporter.counters).toMatchObject({ duplicates: 0, missing: 0 });
  });

  it.each([
    ['other records', (_: number, offset: number) => (offset === 3 ? 'no JSON either' : `{"n":${offset}}`), 11],
    ['some of the same records', (_: number, offset: number) => (offset % 3 === 0 ? 'no JSON' : `{"n":${offset}}`), 8],
  ])("exports a new topic with %s at the offsets of an earlier one's rejects", async (_, valueAt, rows) => {
    settings = { ...settings, mode: 'json' };
    topic = new Topic(1);
    topic.valueAt = () => 'no JSON';
    topic.write(0, 12);
    const earlier = start();
    await time.runFor(5_000);
    earlier.stop();
    createAgain(valueAt);
    topic.write(0, 2);
    const first = start();
    await time.runFor(5_000);
    await endBetweenTables(first, 4);
    topic.write(0, 6);
    const exporter = start();
    await time.runFor(15_000);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 12, rows, rejects: 24 - rows, duplicates: 0, missing: 0 });
  });

  it('sets aside pending rejects that a recovery lost, and exports the new records at their offsets', async () => {
    settings = { ...settings, mode: 'json' };
    topic = new Topic(1);
    topic.valueAt = () => 'no JSON';
    topic.write(0, 2);
    const first = start();
    await time.runFor(5_000);
    await endBetweenTables(first, 4);
    topic.recover(0, 2);
    topic.valueAt = (_, offset) => `{"n":${offset}}`;
    topic.write(0, 6);
    const exporter = start();
    await time.runFor(15_000);
    const [verified] = await time.settle(exporter.verify());
    expect(verified).toMatchObject({ next: 8, rows: 6, rejects: 2, duplicates: 0, missing: 0 });
    expect((await rowsOf(supersededOf('rejects'))).map(({ offset }) => Number(offset))).toEqual(upTo(6, 2));
  });

  it('does not write to the table of another cluster, or to one that is ahead of the topic', async () => {
    topic.write(0, 4);
    start().stop();
    start();
    await time.runFor(5_000);
    exporters.pop()!.stop();
    const stranger = start('another');
    await time.runFor(5_000);
    expect(stranger.status.problem).toContain('belongs to cluster cluster');
    stranger.stop();
    topic.partitions[0]!.end = 2;
    const restored = start();
    await time.runFor(5_000);
    expect(restored.status.problem).toContain('ends at offset 2');
  });
});

describe('A long column that gets a fraction', () => {
  const LARGE = 2n ** 53n + 1n;
  const commit = FolderCatalog.prototype.commit;
  const catalog = (): FolderCatalog =>
    new FolderCatalog({ store: bucket.connect(), warehouse: 'lake', environment: { clock: time.machine(), random } });
  let exporter: TableExporter;

  beforeEach(() => {
    settings = { ...settings, mode: 'json' };
    properties = { [REPLACE_PROPERTY]: 'true' };
  });
  afterEach(() => vi.restoreAllMocks());

  async function send(...values: (number | bigint)[]): Promise<void> {
    for (const value of values) {
      topic.valueAt = () => `{"a.b":${value}}`;
      topic.write(0, 1);
    }
    exporter = exporters.at(-1) ?? start();
    await time.runFor(25_000);
  }

  /** Finds the column by its id, as engines do. */
  async function valuesIn(column: string, identifier: TableIdentifier = IDENTIFIER): Promise<unknown[]> {
    const values: unknown[] = [];
    const read = async (): Promise<void> => {
      const { id } = currentSchema((await catalog().load(identifier))!.metadata).fields.find(
        ({ name }) => name === column,
      )!;
      for await (const { content } of ownFiles(catalog(), identifier))
        if (content.leaf(id) !== undefined) values.push(...content.rows().flatMap((row) => row[column] ?? []));
    };
    await time.settle(read());
    return values.sort();
  }

  async function setBranch(name: string, id?: number | bigint): Promise<void> {
    const table = (await time.settle(catalog().load(IDENTIFIER)))!;
    const ref = {
      'ref-name': name,
      type: 'branch',
      'snapshot-id': id ?? table.metadata['current-snapshot-id']!,
    } as const;
    await time.settle(catalog().commit(table, { requirements: [], updates: [{ action: 'set-snapshot-ref', ...ref }] }));
  }

  async function replaceFile(facts: { path?: string; sizeBytes?: number }): Promise<void> {
    const [path] = await pathsOf(IDENTIFIER);
    const { files } = (await time.settle(catalog().load(IDENTIFIER)))!;
    const file = {
      path: path!,
      sizeBytes: 1,
      recordCount: 1,
      partition: [10],
      columns: new Map(),
      splitOffsets: [],
      ...facts,
    };
    if (file.path !== path) await time.settle(files.create(file.path, [(await time.settle(files.read(path!)))!]));
    await time.settle(otherEngine(IDENTIFIER).replace(path!, [file]));
  }

  function failReplacements(kind: 'unsupported' | 'denied'): void {
    vi.spyOn(FolderCatalog.prototype, 'commit').mockImplementation(function (this: FolderCatalog, table, change) {
      const isReplacement = ['schema', 'snapshot'].every((key) => change.updates.some((update) => key in update));
      return isReplacement ? Promise.reject(new TableError(kind, 'No')) : commit.call(this, table, change);
    });
  }

  it('has every value while several exporters run and commits fail', async () => {
    const numberAt = (offset: number, field: number): number => offset + (offset > 6 * field ? 0.5 : 0);
    topic.valueAt = (_, offset) =>
      JSON.stringify(Object.fromEntries(upTo(5).map((at) => [`f${at}`, numberAt(offset, at)])));
    topic.write(0, 1);
    await exportOnce();
    await underFaults(12);
    for (const field of upTo(5)) {
      const expected = topic.partitions.flatMap(({ end }) => upTo(end).map((offset) => numberAt(offset, field)));
      expect(await valuesIn(`f${field}`)).toEqual(expected.sort());
    }
  });

  it('is merged and rewound like any other', async () => {
    for (const value of [1, 2, 3, 4, 5, 6, 7, 8.5]) await send(value);
    await time.settle(exporter.rewind({ 0: 6 }, true));
    await time.runFor(3_700_000);
    expect(await pathsOf(IDENTIFIER)).toHaveLength(1);
    expect(await valuesIn('a_b')).toEqual([1, 2, 3, 4, 5, 6, 7, 7, 8.5, 8.5]);
    expect(exporter.status).toMatchObject({ splitFields: [], omittedFields: [] });
  });

  it('is replaced by a replay too', async () => {
    properties = { ...properties, ...STRICT };
    topic.valueAt = (_, offset) => (offset === 0 ? '{"a":20,"n":1}' : '{"a":12.5,"n":"x"}');
    for (const _ of upTo(2)) {
      topic.write(0, 1);
      await send();
    }
    await renameColumn('n', 'n_before');
    expect(await time.settle(exporter.replay())).toEqual({ replayed: 1, rejects: 0 });
    expect(await valuesIn('a')).toEqual([12.5, 20]);
  });

  it.each<[string, string, () => unknown]>([
    [
      'a user added the column',
      'fixed',
      () => alterTable((fields) => [...fields, { id: 99, name: 'a.b', required: false, type: 'long' }]),
    ],
    ['a file has a large integer', 'inexact', () => send(-LARGE)],
    ['the table is large', 'large', () => replaceFile({ sizeBytes: 2 ** 28 })],
    [
      'another engine wrote a file',
      'shared',
      () => replaceFile({ path: `${exporter.status.location}/data/0.parquet` }),
    ],
    ['rows were deleted', 'shared', () => time.settle(otherEngine(IDENTIFIER).deleteOffsets([0]))],
    ['the table has a branch', 'shared', () => setBranch('audit')],
    ['the catalog rejects the commit', 'failed', () => failReplacements('unsupported')],
    ['the commit keeps failing', 'failed', () => failReplacements('denied')],
  ])('gets a sibling if %s', async (_, reason, prepare) => {
    await send(20);
    await prepare();
    await send(12.5);
    await time.runFor(300_000);
    expect(exporter.status).toMatchObject({ state: 'running', splitFields: [{ field: 'a.b', reason }] });
    expect(await valuesIn('a_b__double')).toEqual([12.5]);
  });

  it.each([false, true])('does not round an integer of the same commit (in an earlier file: %s)', async (isSplit) => {
    await send(20);
    if (isSplit) vi.spyOn(InlineEncoder.prototype, 'encode').mockResolvedValueOnce({ kind: 'split' });
    await send(LARGE, 12.5);
    expect(await valuesIn('a_b')).toEqual([20, LARGE]);
  });

  it('encodes the earlier files of the same commit again', async () => {
    await send(20);
    vi.spyOn(InlineEncoder.prototype, 'encode').mockResolvedValueOnce({ kind: 'split' });
    await send(30, 12.5);
    expect(await valuesIn('a_b')).toEqual([12.5, 20, 30]);
  });

  it('keeps its type in a table of an earlier release', async () => {
    properties = {};
    for (const value of [20, 12.5]) await send(value);
    expect(exporter.status.splitFields).toEqual([{ field: 'a.b', columns: ['a_b', 'a_b__double'], reason: 'fixed' }]);
  });

  it('stops the export after a rollback to the unconverted files', async () => {
    await send(20);
    const { metadata } = (await time.settle(catalog().load(IDENTIFIER)))!;
    await send(12.5);
    await setBranch('main', metadata['current-snapshot-id']!);
    await send(1);
    expect(exporter.status.problem).toContain('before column a_b became a double');
  });

  it('is set aside after a recovery, beside rows from when it was a long', async () => {
    await send(20, 30);
    topic.recover(0, 1);
    await send();
    topic.valueAt = () => '{"a.b":12.5}';
    topic.write(1, 1);
    await send();
    topic.recover(1, 0);
    await send();
    expect(await valuesIn('a_b', supersededOf('records'))).toEqual([30]);
    expect(await valuesIn('a_b__double', supersededOf('records'))).toEqual([12.5]);
  });
});

describe('A table whose topic lost exported records', () => {
  beforeEach(() => {
    topic = new Topic(2);
    topic.valueAt = () => 'old';
    for (const count of [2, 3]) for (const partition of [0, 1]) topic.write(partition, count);
  });

  it.each([
    ['another partition', { 0: 5 }, 0],
    ['that partition', { 1: 4 }, 1],
  ])('follows a recovery after a rewind of %s', async (_, to, twice) => {
    const exporter = start();
    await time.runFor(15_000);
    settings = { ...settings, isPaused: true };
    await time.settle(exporter.rewind(to, true));
    exporter.stop();
    settings = { ...settings, isPaused: false };
    topic.recover(1, 2);
    topic.valueAt = () => 'new';
    topic.write(1, 5);
    expect(await verifyAfterExport()).toMatchObject([CLEAN, { next: 7, duplicates: twice, missing: 0 }]);
    expect((await valuesOf(IDENTIFIER)).filter((value) => value.endsWith('new'))).toHaveLength(5);
  });

  it('follows a recovery before a rewind gives it another watermark', async () => {
    await exportOnce();
    topic.recover(1, 2);
    topic.write(1, 5);
    settings = { ...settings, isPaused: true };
    expect(await time.settle(start().rewind({ 1: 6 }, true))).toEqual({ repeated: 0, skipped: 4 });
    expect(await valuesOf(supersededOf('records'))).toEqual(['1/2=old', '1/3=old', '1/4=old']);
  });

  it('sets aside the rows of a partition that was added after the recovery point', async () => {
    await exportOnce('old');
    topic.partitions.pop();
    Object.assign(topic, { noted: new Map(), restoredTo: [5], valueAt: () => 'new' });
    predecessor = { clusterId: 'old', isTakenOver: true };
    topic.write(0, 1);
    expect(await verifyAfterExport('heir')).toMatchObject([{ ...CLEAN, rows: 6 }]);
    expect(await valuesOf(supersededOf('records'))).toEqual(upTo(5).map((offset) => `1/${offset}=old`));
    topic.partitions.push({ start: 0, end: 0, batches: [] });
    topic.write(1, 6);
    await time.runFor(25_000);
    expect((await valuesOf(IDENTIFIER)).slice(6)).toEqual(upTo(6).map((offset) => `1/${offset}=new`));
  });

  const restore = (original: Partial<RestoredFrom> = {}): void => {
    const restoredFrom = { clusterId: 'cluster', topicId: topic.topicId, lastEpoch: 0, ...original };
    Object.assign(topic, { topicId: 'restored', noted: new Map(), restoredTo: [5, 5], valueAt: () => 'new' });
    topic.restoredFrom = () => restoredFrom;
    topic.write(0, 1);
  };

  it('is continued by its restored topic', async () => {
    await exportOnce();
    restore();
    expect(await verifyAfterExport()).toMatchObject([
      { ...CLEAN, rows: 6 },
      { ...CLEAN, rows: 5 },
    ]);
  });

  it.each([
    ['another topic has written to it', { topicId: 'earlier' }],
    ['the topic is from another cluster', { clusterId: 'other' }],
    ['it has followed a later recovery', {}],
  ])('gets no rows of a restored topic if %s', async (reason, original) => {
    if (reason.includes('recovery')) {
      topic.recover(1, 2);
      topic.write(1, 3);
    }
    await exportOnce();
    restore(original);
    await exportOnce();
    expect(await rowsOf(IDENTIFIER)).toHaveLength(10);
  });

  it('keeps the rows of a partition that this broker does not know yet', async () => {
    await exportOnce();
    const added = topic.partitions.pop()!;
    topic.exists = async () => topic.partitions.push(added) > 0;
    await exportOnce();
    expect([(await rowsOf(IDENTIFIER)).length, await rowsOf(supersededOf('records'))]).toEqual([10, []]);
  });

  it('reports the deleted first records of a partition that restarted empty as lost', async () => {
    await exportOnce();
    topic.recover(0, 0);
    for (const count of [4, 2]) topic.write(0, count);
    topic.partitions[0]!.start = 4;
    expect(await verifyAfterExport()).toMatchObject([{ ...CLEAN, rows: 2, lost: 4 }, CLEAN]);
  });

  it('counts their rows as earlier ones where a topic of the same name had those offsets', async () => {
    await exportOnce();
    createAgain(() => 'second');
    for (const count of [2, 1]) topic.write(0, count);
    await exportOnce();
    topic.recover(0, 2);
    topic.valueAt = () => 'third';
    topic.write(0, 2);
    expect(await verifyAfterExport()).toMatchObject([{ ...CLEAN, next: 4, rows: 10, earlier: 6 }, CLEAN]);
  });
});

describe('A table with rejects', () => {
  beforeEach(() => {
    settings = { ...settings, mode: 'json' };
    topic = new Topic(2);
    topic.valueAt = () => 'no JSON';
  });

  /** Returns a function that makes the partition readable again. */
  function withhold(withheld: number): () => void {
    const read = topic.read.bind(topic);
    topic.read = async (partition, from) => (partition === withheld ? undefined : read(partition, from));
    return () => {
      topic.read = read;
    };
  }

  it('resumes after its dead-letter table is dropped', async () => {
    topic.write(0, 3);
    const exporter = start();
    await time.runFor(15_000);
    await drop('lake/kafka/orders__rejects');
    topic.write(0, 1);
    await time.runFor(900_000);
    expect([exporter.status.state, await valuesOf(REJECTS)]).toEqual(['running', ['0/3=no JSON']]);
  });

  it('is recreated by a rewind after both tables were dropped', async () => {
    topic.write(0, 3);
    const exporter = start();
    await time.runFor(15_000);
    await drop('lake/kafka/orders');
    await time.settle(exporter.rewind('earliest', true));
    await time.runFor(15_000);
    expect(await time.settle(exporter.verify())).toMatchObject([{ ...CLEAN, rejects: 3 }, CLEAN]);
  });

  it('remembers pending rejects while another partition gets new ones', async () => {
    topic.write(0, 2);
    const first = start();
    await time.runFor(5_000);
    await endBetweenTables(first, 4);
    const release = withhold(0);
    topic.write(1, 1);
    await exportOnce();
    release();
    expect(await verifyAfterExport()).toMatchObject([
      { ...CLEAN, rejects: 6 },
      { ...CLEAN, rejects: 1 },
    ]);
  });

  it('notices a recovery that loses pending rejects while it waits for them', async () => {
    topic.write(0, 2);
    const first = start();
    await time.runFor(5_000);
    await endBetweenTables(first, 4);
    const release = withhold(0);
    const exporter = start();
    await time.runFor(25_000);
    topic.recover(0, 2);
    topic.valueAt = () => 'no JSON either';
    topic.write(0, 5);
    release();
    await time.runFor(25_000);
    expect(await time.settle(exporter.verify())).toMatchObject([{ ...CLEAN, rejects: 7 }, CLEAN]);
    expect(await valuesOf(supersededOf('rejects'))).toEqual(upTo(6, 2).map((offset) => `0/${offset}=no JSON`));
  });

  it('adds a reject to pending ones that end at the same offsets', async () => {
    properties = STRICT;
    topic.valueAt = (_, offset) => ['{"n":1,"d":"a"}', 'no JSON', '{"d":"text"}'][offset]!;
    topic.write(0, 1);
    const first = start();
    await time.runFor(5_000);
    withhold(1);
    topic.write(1, 1);
    await endBetweenTables(first, 2);
    await renameColumn('d', 'old_d');
    await renameColumn('n', 'd');
    expect(await verifyAfterExport()).toMatchObject([{ ...CLEAN, rows: 1, rejects: 2 }, CLEAN]);
  });

  it("reports deleted records as lost even if an earlier topic's rejects have their offsets", async () => {
    topic.write(0, 12);
    await exportOnce();
    createAgain((_, offset) => (offset === 3 ? 'no JSON' : `{"n":${offset}}`));
    topic.write(0, 2);
    const first = start();
    await time.runFor(5_000);
    await endBetweenTables(first, 4);
    topic.partitions[0]!.start = 6;
    topic.write(0, 1);
    expect(await verifyAfterExport()).toMatchObject([{ ...CLEAN, lost: 3 }]);
  });

  it.each(['a rewind', 'a new topic'])('finishes an interrupted replay before %s', async (next) => {
    properties = STRICT;
    topic.valueAt = (_, offset) => (offset === 0 ? '{"n":1}' : '{"n":{"x":1}}');
    topic.write(0, 1);
    await exportOnce();
    topic.write(0, 3);
    await exportOnce();
    await renameColumn('n', 'old_n');
    settings = { ...settings, isPaused: true };
    const exporter = start();
    bucket.onStored = (key, content) => {
      const isReplay = key.includes('orders/metadata/v') && Buffer.from(content).includes('flotilla.replayed');
      if (isReplay) bucket.faults.denied = true;
    };
    await expect(time.settle(exporter.replay())).rejects.toThrow('refused');
    bucket.onStored = () => undefined;
    bucket.faults.denied = false;
    if (next === 'a rewind') await time.settle(exporter.rewind({ 0: 4 }, true));
    exporter.stop();
    if (next === 'a new topic') {
      createAgain(() => '{"m":1}');
      topic.write(0, 1);
    }
    settings = { ...settings, isPaused: false };
    expect((await verifyAfterExport())[0]).toMatchObject({ ...CLEAN, rejects: 0 });
  });
});
