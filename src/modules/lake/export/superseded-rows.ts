/**
 * Moves the rows of records lost in a take-over or recovery, whose offsets are reused, to a `__superseded` table. They
 * are copied first, and then removed in the commit that rewinds the watermark. If the exporter stops in between, the
 * watermark of the `__superseded` table says which rows it already has.
 */
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { AppendOutcome, ExportTable, PlannedColumns, ReducedFile } from '../../../iceberg/export-table.ts';
import { childrenOf, type Field, type FieldType, type TableSchema } from '../../../iceberg/table-schema.ts';
import type { Random } from '../../../std/environment.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { coveringColumns } from './covering-columns.ts';
import type { EncodedFile, Encoder } from './encoder.ts';
import { ColumnNames } from './encoding/column-names.ts';
import { columnOf } from './encoding/table-columns.ts';
import { ExportError } from './export-error.ts';
import { decodeWatermark, encodeWatermark } from './export-watermark.ts';
import { mayHaveOffsets, OFFSET, PARTITION } from './found-offsets.ts';
import type { LiveFile } from './live-files.ts';
import { isOwnFile, newFilePath } from './own-file.ts';
import type { Succession } from './plan-succession.ts';
import { TableAppender } from './table-appender.ts';

export interface SupersededRowsOptions {
  /** Must be freshly loaded. */
  readonly table: ExportTable;
  readonly files: () => AsyncIterable<LiveFile>;
  /** Opens the `__superseded` table, or creates it with these columns. */
  readonly openAside: (columns: readonly Field[]) => Promise<ExportTable>;
  readonly encoder: Encoder;
  readonly random: Random;
}

/** Alternating counts of rows to skip and rows to take. */
class RowRuns {
  readonly runs = [0];
  taken = 0;

  add(isTaken: boolean): void {
    if (isTaken) this.taken++;
    if ((this.runs.length % 2 === 0) !== isTaken) this.runs.push(0);
    this.runs[this.runs.length - 1]!++;
  }
}

interface SortedRows {
  readonly staying: RowRuns;
  readonly aside: RowRuns;
  /** Includes rows that were already copied. */
  readonly superseded: number;
  readonly deleted: number;
  /** Superseded rows by partition, including deleted ones. */
  readonly found: ReadonlyMap<number, number>;
}

export class SupersededRows {
  readonly #options: SupersededRowsOptions;

  constructor(options: SupersededRowsOptions) {
    this.#options = options;
  }

  /** Returns `overtaken` if another writer changed a table meanwhile. Safe to retry. */
  async setAside(succession: Succession): Promise<AppendOutcome> {
    const { table, files } = this.#options;
    const appender = new TableAppender(table);
    if (succession.superseded.size === 0)
      return appender.append({ files: [], watermark: encodeWatermark(succession.after) });
    const aside = await this.#openAside();
    const asideAppender = new TableAppender(aside);
    const known = knownIn(aside, succession);
    const reduced: ReducedFile[] = [];
    const copies: DataFile[] = [];
    const found = new Map<number, number>();
    for await (const file of files()) {
      if (!mayHaveOffsets(file, succession.superseded)) continue;
      const rows = await sortRows(file, succession.superseded, known);
      for (const [partition, count] of rows.found) found.set(partition, (found.get(partition) ?? 0) + count);
      if (rows.superseded === 0) continue;
      const content = await this.#read(file, succession);
      if (rows.aside.taken > 0) copies.push(await this.#copy(content, rows.aside, aside));
      const by = rows.staying.taken === 0 ? undefined : await this.#copy(content, rows.staying);
      reduced.push({ path: file.path, by, deleted: rows.deleted, asOf: file.asOf });
    }
    if (copies.length > 0) {
      const copied = { files: copies, watermark: asideWatermark(succession) };
      if ((await asideAppender.append(copied)) === 'overtaken') return 'overtaken';
    }
    const watermark = encodeWatermark({ ...succession.after, withoutRows: stillWithoutRows(succession, found) });
    return appender.append({ files: [], watermark, reduced });
  }

  async #read({ path }: LiveFile, { before, superseded }: Succession): Promise<Uint8Array> {
    const { table } = this.#options;
    if (!isOwnFile(path)) {
      const [[partition, { from }]] = [...superseded] as [[number, OffsetRange]];
      throw new ExportError(
        'unsupported',
        `Cannot split ${path}, which another engine wrote. It has rows of cluster ${before.clusterId} whose records were lost, such as those of partition ${partition} from offset ${from} on: delete them with your engine`,
      );
    }
    const content = await table.files.read(path);
    if (content !== undefined) return content;
    throw new ExportError('unavailable', `${path} was replaced while in use`);
  }

  /** Writes the copy for `aside` if given, otherwise for the same table. */
  async #copy(content: Uint8Array, { runs }: RowRuns, aside?: ExportTable): Promise<DataFile> {
    const { table, encoder, random } = this.#options;
    const ids =
      aside && pairedIds(aside.schema, { type: 'struct', fields: namedFor(aside.schema, table.schema.fields) });
    const target = aside ?? table;
    const picked = await encoder.pick(target.schema, content, { runs, ...(ids && { ids }) });
    const { content: pieces, ...facts }: EncodedFile = picked;
    const file = { ...facts, path: newFilePath(target.dataLocation, random) };
    await target.files.create(file.path, pieces);
    return file;
  }

  async #openAside(): Promise<ExportTable> {
    const fields = this.#options.table.schema.fields.filter((field) => columnOf(field) !== undefined);
    const aside = await this.#options.openAside(fields);
    await aside.refresh();
    const covers = ({ schema, origins }: ExportTable): PlannedColumns | undefined =>
      coveringColumns(schema, origins.lastColumnId!, namedFor(schema, fields), aside.location);
    const plan = covers(aside);
    if (plan !== undefined) await aside.replaceColumns(plan, { schema: aside.schema, origins: aside.origins });
    if (covers(aside) === undefined) return aside;
    throw new ExportError('unavailable', `The columns of ${aside.location} changed while it was being opened`);
  }
}

/** By partition, the offset up to which an earlier attempt copied rows. */
function knownIn({ watermark }: ExportTable, succession: Succession): ReadonlyMap<number, number> {
  const found = watermark && decodeWatermark(watermark);
  const { clusterId, topicId } = succession.before;
  if (found?.clusterId !== clusterId || found.topicId !== topicId) return new Map();
  const own = [...found.next].filter(([partition, { epoch }]) => epoch === markOf(succession, partition));
  return new Map(own.map(([partition, { offset }]) => [partition, offset]));
}

/** A cluster is taken over once but may be recovered often. The last lost row's epoch identifies the recovery. */
function markOf({ before, after }: Succession, partition: number): number {
  return before.clusterId === after.clusterId ? (before.next.get(partition)?.epoch ?? -1) : -1;
}

function asideWatermark(succession: Succession): ReadonlyMap<string, string> {
  const { before, after, superseded } = succession;
  return encodeWatermark({
    ...before,
    exporterId: after.exporterId,
    first: new Map([...superseded].map(([partition, { from }]) => [partition, from])),
    next: new Map(
      [...superseded].map(([partition, { to }]) => [partition, { offset: to, epoch: markOf(succession, partition) }]),
    ),
    lost: [],
    earlier: [],
    earlierRejects: [],
    replayed: undefined,
  });
}

/** Subtracts the superseded offsets that had no row, such as markers and aborted records. */
function stillWithoutRows({ before, superseded }: Succession, found: ReadonlyMap<number, number>): Map<number, number> {
  return new Map(
    Array.from(before.withoutRows ?? [], ([partition, count]) => {
      const { from = 0, to = 0 } = superseded.get(partition) ?? {};
      return [partition, Math.max(0, count - (to - from - (found.get(partition) ?? 0)))];
    }),
  );
}

async function sortRows(
  file: LiveFile,
  superseded: Succession['superseded'],
  known: ReadonlyMap<number, number>,
): Promise<SortedRows> {
  const staying = new RowRuns();
  const aside = new RowRuns();
  const found = new Map<number, number>();
  let count = 0;
  let deleted = 0;
  for await (const { columns, isDeleted } of file.rows([PARTITION, OFFSET])) {
    const [partitions, offsets] = columns;
    for (const [row, value] of partitions!.entries()) {
      const partition = Number(value);
      const offset = Number(offsets![row]);
      const range = superseded.get(partition);
      const isSuperseded = range !== undefined && offset >= range.from && offset < range.to;
      if (isSuperseded) found.set(partition, (found.get(partition) ?? 0) + 1);
      const isGone = isDeleted(row);
      if (isGone) deleted++;
      else if (isSuperseded) count++;
      staying.add(!isGone && !isSuperseded);
      aside.add(!isGone && isSuperseded && offset >= (known.get(partition) ?? 0));
    }
  }
  return { staying, aside, superseded: count, deleted, found };
}

/** A column that has become a `double` since rows were last set aside gets a sibling in the `__superseded` table. */
function namedFor(aside: TableSchema, fields: readonly Field[]): Field[] {
  const longs = new Set(aside.fields.filter(({ type }) => type === 'long').map(({ name }) => name));
  const names = new ColumnNames(fields.map(({ name }) => name));
  return fields.map((field) =>
    field.type === 'double' && longs.has(field.name) ? { ...field, name: names.take(`${field.name}__double`) } : field,
  );
}

/** Pairs the id of each field of `target`, at any depth, with that of the field with the same path in `source`. */
function pairedIds(target: FieldType, source: FieldType): (readonly [number, number])[] {
  const sources = new Map(childrenOf(source).map((field) => [field.name, field]));
  return childrenOf(target).flatMap(({ id, name, type }) => {
    const found = sources.get(name);
    return found === undefined ? [] : [[id, found.id] as const, ...pairedIds(type, found.type)];
  });
}
