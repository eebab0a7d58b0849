/** Checks that each exported record is in its table once and unchanged, unless the table reports it as lost. */
import type { TopicImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import type { ColumnOrigin } from '../../../src/iceberg/column-origins.ts';
import { ORIGINS_PROPERTY } from '../../../src/iceberg/column-origins.ts';
import { currentSchema, type TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import type { LogRecord } from '../../../src/kafka-protocol/records.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { initialColumns } from '../../../src/modules/lake/export/encoding/initial-columns.ts';
import type { ExportWatermark } from '../../../src/modules/lake/export/export-watermark.ts';
import type { ParquetReader, Row } from '../../../src/parquet/parquet-reader.ts';
import { ownFiles } from '../../support/own-files.ts';
import { Violation } from '../raft-oracle.ts';
import { AppliedRecords } from './applied-records.ts';
import type { Coverage } from './coverage.ts';
import { FORMER_MIXED_FIELD } from './lake-operator.ts';
import type { LakePlan } from './lake-plan.ts';
import { identifierOf, rejectsOf } from './lake-plan.ts';
import { fieldsOf, hasChangingField, MIXED_FIELD } from './record-value.ts';
import { isUnreadable, TYPED } from './schemas/typed-records.ts';
import type { SimulatedLake } from './simulated-lake.ts';
import { checkPartition, statedPartitions, undeclaredRows } from './table-layouts.ts';
import type { FieldOf } from './table-rows.ts';
import { isSameRecord, placeOf } from './table-rows.ts';
import { WatchedTable } from './watched-table.ts';

type Image = MetadataStateMachine['image'];

/** A partition of one incarnation of a topic, and the offsets that were found in the tables. */
interface Partition {
  readonly records: ReadonlyMap<number, LogRecord>;
  readonly found: Set<number>;
  mayBeCompacted(offset: number): boolean;
}

interface Life {
  readonly topicId: string;
  readonly partitions: readonly Partition[];
}

export interface Comparison {
  /** Records of this topic may be deleted before they are exported. */
  readonly mayLose: (topic: string) => boolean;
  /** The dead-letter table may only hold records that can never fit. */
  readonly areReplayed: boolean;
  /** Compaction may have removed the record while its topic was not exported. */
  readonly mayBeCompacted: (groupId: number, offset: number) => boolean;
}

export class LakeOracle {
  readonly applied = new AppliedRecords();
  readonly #lake: SimulatedLake;
  /** By name. */
  readonly #tables = new Map<string, WatchedTable>();
  /** The Raft groups of each incarnation of a topic, by topic name and id. */
  readonly #lives = new Map<string, Map<string, readonly number[]>>();
  #image: Image | undefined;

  constructor(lake: SimulatedLake) {
    this.#lake = lake;
  }

  /** Checks a table's new metadata. Throws a {@link Violation}. */
  changed(table: string, metadata: TableMetadata): void {
    this.#tableOf(table).changed(metadata);
  }

  /** Records the current topics. */
  look(image: Image | undefined): void {
    if (image === undefined || image === this.#image) return;
    this.#image = image;
    for (const { name, topicId, partitions, isInternal } of image.topics.values()) {
      if (isInternal) continue;
      const lives = this.#lives.get(name) ?? new Map<string, readonly number[]>();
      this.#lives.set(name, lives);
      if ((lives.get(topicId)?.length ?? 0) >= partitions.length) continue;
      const groups = partitions.map(({ groupId }) => groupId);
      lives.set(topicId, groups);
    }
  }

  /** The tables that have rows. */
  tables(): string[] {
    return [...this.#tables.values()].filter(({ appends }) => appends > 0).map(({ name }) => name);
  }

  rowCountOf(table: string): number {
    return this.#tables.get(table)?.rows ?? 0;
  }

  /** The topics that have dead letters. */
  rejecting(): string[] {
    return [...this.#lives.keys()].filter((name) => (this.#tables.get(rejectsOf(name))?.rows ?? 0) > 0);
  }

  /** The topics that have a watermark. */
  exported(image: Image): string[] {
    const isThere = ({ name, topicId }: TopicImage) => this.#tables.get(name)?.watermarkOf(topicId) !== undefined;
    return [...exportedTopics(image)].filter(isThere).map(({ name }) => name);
  }

  /** What is not in the tables yet; undefined if everything is. `startOf`: the first offset that a group still has. */
  missing(image: Image, startOf: (groupId: number) => number): string | undefined {
    for (const topic of exportedTopics(image)) {
      const { name, topicId } = topic;
      const watermark = this.#tables.get(name)?.watermarkOf(topicId);
      for (const { partition, groupId } of topic.partitions) {
        const end = this.applied.endOf(groupId);
        // An exporter with nothing to export writes no watermark.
        const next = watermark === undefined ? startOf(groupId) : (watermark.next.get(partition)?.offset ?? 0);
        if (next !== end) return `table ${name} is at ${next} of partition ${partition}, which ends at ${end}`;
      }
    }
    return undefined;
  }

  /** Compares tables and topics record by record. */
  async compare(image: Image, comparison: Comparison): Promise<void> {
    for (const topic of exportedTopics(image)) await this.#compare(topic, comparison);
  }

  addCoverage(coverage: Coverage): void {
    Object.assign(coverage, this.#lake.tables.coverage);
    let [appends, lost, rejects] = [0, 0, 0];
    for (const table of this.#tables.values()) {
      appends += table.appends;
      lost += table.lost;
    }
    for (const name of this.rejecting()) rejects += this.#tableOf(rejectsOf(name)).rows;
    coverage['lake.appends'] = appends;
    coverage['lake.lostRecords'] = lost;
    if (this.#lake.plan.mode === 'json') coverage['lake.rejects'] = rejects;
  }

  #tableOf(name: string): WatchedTable {
    const known = this.#tables.get(name);
    if (known !== undefined) return known;
    const table = new WatchedTable(name, rejectsOf(name) === name ? undefined : this.#tableOf(rejectsOf(name)));
    this.#tables.set(name, table);
    return table;
  }

  async #compare({ name, topicId }: TopicImage, { mayLose, areReplayed, mayBeCompacted }: Comparison): Promise<void> {
    const lives = [...this.#lives.get(name)!].map(
      ([id, groups]): Life => ({
        topicId: id,
        partitions: groups.map((group) => ({
          records: this.applied.recordsOf(group),
          found: new Set(),
          mayBeCompacted: (offset) => mayBeCompacted(group, offset),
        })),
      }),
    );
    // Put the current incarnation first, so that a row that matches two counts for it.
    lives.sort((some, other) => Number(other.topicId === topicId) - Number(some.topicId === topicId));
    const mode = name === TYPED ? 'schema' : this.#lake.plan.mode;
    const fieldOf = await this.#fieldsIn(name);
    for await (const row of this.#rowsOf(name, mode)) find(lives, row, { table: name, mode, fieldOf });
    for await (const row of this.#rowsOf(rejectsOf(name), 'raw')) {
      const record = find(lives, row, { table: rejectsOf(name), mode: 'raw', fieldOf });
      if (
        mode === 'schema'
          ? isUnreadable(record)
          : mayBeRejected(record, this.#lake.plan) && !(areReplayed && fieldsOf(record.value) !== undefined)
      )
        continue;
      throw new Violation(
        `Table ${name} refuses what fits: ${Buffer.from(record.value ?? [])
          .toString()
          .slice(0, 99)}`,
      );
    }
    for (const life of lives) {
      const watermark = this.#tables.get(name)?.watermarkOf(life.topicId);
      const isCurrent = life.topicId === topicId;
      if (isCurrent && !mayLose(name)) checkNothingLost(name, life, watermark);
      checkFound(name, life, { watermark, isCurrent });
    }
  }

  async #fieldsIn(table: string): Promise<FieldOf> {
    const loaded = await this.#lake.tables.direct().load(identifierOf(table), 'refs');
    const origins = JSON.parse(loaded?.metadata.properties?.[ORIGINS_PROPERTY] ?? '[]') as ColumnOrigin[];
    const fields = new Map(origins.map(({ name, field }) => [name, field])).set(FORMER_MIXED_FIELD, MIXED_FIELD);
    return (column) => fields.get(column) ?? column;
  }

  /** All files must have the columns of the table, so that readers find them. */
  async *#rowsOf(table: string, mode: TableMode): AsyncGenerator<Row> {
    const catalog = this.#lake.tables.direct();
    const loaded = await catalog.load(identifierOf(table), 'refs');
    if (loaded === undefined) return;
    const { fields } = currentSchema(loaded.metadata);
    const names = new Map(fields.map(({ id, name }) => [id, name]));
    const own = new Set(
      table === rejectsOf(table) ? fields.map(({ name }) => name) : initialColumns(mode).map(({ name }) => name),
    );
    const partitions = await statedPartitions(loaded);
    // The simulated engine writes merged files in our format.
    for await (const { path, content } of ownFiles(catalog, identifierOf(table))) {
      checkColumns(path, content, { names, own });
      if (partitions.has(path)) checkPartition(path, content, partitions.get(path)!);
      yield* mode === 'json' ? undeclaredRows(path, content) : content.rows();
    }
  }
}

function* exportedTopics({ topics }: Image): Generator<TopicImage> {
  for (const topic of topics.values()) if (topic.configs.get('iceberg.enable') === 'true') yield topic;
}

/** Readers find the columns of a file by their ids. */
function checkColumns(
  path: string,
  { columns }: ParquetReader,
  { names, own }: { readonly names: ReadonlyMap<number, string>; readonly own: ReadonlySet<string> },
): void {
  const inFile = new Map(columns.map(({ id, name }) => [id, name]));
  for (const [id, name] of names) {
    if (own.has(name) && inFile.get(id) !== name) {
      throw new Violation(`${path} has no column ${name} with the id that it has in the table`);
    }
  }
  const stranger = columns.find(({ id }) => !names.has(id));
  if (stranger !== undefined) throw new Violation(`${path} has a column ${stranger.name} that its table does not know`);
}

/** Returns the record that matches a row, and marks it as found. */
function find(
  lives: readonly Life[],
  row: Row,
  { table, mode, fieldOf }: { readonly fieldOf: FieldOf; readonly table: string; readonly mode: TableMode },
): LogRecord {
  const { partition: at, offset } = placeOf(row, mode);
  const same = lives
    .flatMap(({ partitions }) => partitions[at] ?? [])
    .filter(({ records }) => records.has(offset) && isSameRecord(records.get(offset)!, row, mode, fieldOf));
  const partition = same.find(({ found }) => !found.has(offset));
  if (partition === undefined) {
    const what = same.length > 0 ? 'twice' : 'with another record than the topic';
    throw new Violation(`Table ${table} has offset ${offset} of partition ${at} ${what}`);
  }
  partition.found.add(offset);
  return partition.records.get(offset)!;
}

/** The value is not JSON, or it may not fit a table without `_kafka_rest`. */
function mayBeRejected({ value }: LogRecord, { mode, endsReplayed }: LakePlan): boolean {
  const fields = fieldsOf(value);
  return (
    mode === 'json' &&
    (fields === undefined || (endsReplayed && (typeof fields[MIXED_FIELD] === 'string' || hasChangingField(fields))))
  );
}

function checkNothingLost(name: string, { partitions }: Life, watermark: ExportWatermark | undefined): void {
  const isLate =
    watermark === undefined
      ? partitions.some(({ records }) => records.size > 0)
      : watermark.lost.length > 0 || [...watermark.first.values()].some((first) => first > 0);
  if (!isLate) return;
  throw new Violation(`Records were needlessly deleted before their export to table ${name}`);
}

/** Records below the watermark must be in the table or reported as lost. A deleted topic's later ones are absent. */
function checkFound(
  name: string,
  { partitions }: Life,
  { watermark, isCurrent }: { readonly watermark: ExportWatermark | undefined; readonly isCurrent: boolean },
): void {
  if (watermark === undefined) return;
  for (const [partition, { records, found, mayBeCompacted }] of partitions.entries()) {
    const ranges = watermark.lost.filter((range) => range.partition === partition);
    const first = watermark.first.get(partition) ?? 0;
    const next = watermark.next.get(partition)?.offset ?? 0;
    for (const offset of records.keys()) {
      if (offset < first || (offset >= next && !isCurrent)) continue;
      const isLost = ranges.some(({ from, to }) => from <= offset && offset < to);
      if (found.has(offset) !== isLost || (!isLost && mayBeCompacted(offset))) continue;
      const what = isLost ? 'has what it calls lost:' : 'lacks';
      const life = isCurrent ? '' : ' of an earlier topic';
      throw new Violation(`Table ${name} ${what} offset ${offset} of partition ${partition}${life}`);
    }
  }
}
