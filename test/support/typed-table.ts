import { type ColumnOrigins, NO_ORIGINS } from '../../src/iceberg/column-origins.ts';
import { allFields, type TableSchema } from '../../src/iceberg/table-schema.ts';
import { RecordBatch } from '../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import type { RecordSchema } from '../../src/modules/lake/export/encoder.ts';
import { initialColumns } from '../../src/modules/lake/export/encoding/initial-columns.ts';
import { InlineEncoder } from '../../src/modules/lake/export/encoding/inline-encoder.ts';
import { REST } from '../../src/modules/lake/export/encoding/json-layout.ts';
import { decompressPage } from '../../src/modules/lake/export/encoding/page-codec.ts';
import { encodeTyped } from '../../src/modules/lake/export/encoding/typed/encode-typed.ts';
import { type Column, isNested } from '../../src/parquet/columns.ts';
import { ParquetReader } from '../../src/parquet/parquet-reader.ts';
import { parseSchema } from '../../src/schemas/parse-schema.ts';
import type { SchemaKey } from '../../src/schemas/record-framing.ts';
import type { SchemaSource, SchemaType } from '../../src/std/schema-source.ts';

/** Bytes, a tombstone, or a schema's id with a value for it. */
type Value = Uint8Array | null | readonly [id: number, value: object];

const isOfValue = (name: string) => !name.startsWith('_kafka_');

/** A table in schema mode that takes the columns that the encoder asks for, with a registry of its own. */
export class TypedTable {
  #schema: TableSchema = { type: 'struct', 'schema-id': 0, fields: initialColumns('schema', [REST]) };
  #origins: ColumnOrigins = NO_ORIGINS;
  #files: Uint8Array[] = [];
  #offset = 0;
  readonly #sources: SchemaSource[] = [];
  readonly #schemas = new Map<SchemaKey, RecordSchema>();

  register(schema: unknown, type: SchemaType = 'AVRO'): number {
    const source = { type, text: typeof schema === 'string' ? schema : JSON.stringify(schema), imports: [] };
    const id = this.#sources.push(source);
    this.#schemas.set(id, { id, source });
    return id;
  }

  /** One commit. Returns the rejects. */
  write(...values: readonly Value[]) {
    return this.writeBatch(this.batchOf(values));
  }

  batchOf(values: readonly Value[]): Uint8Array {
    return encodeRecordBatch(values.map((value) => ({ timestamp: 0, value: this.#bytesOf(value) })));
  }

  writeBatch(batch: Uint8Array) {
    const from = this.#offset;
    this.#offset += RecordBatch.at(batch)!.lastOffsetDelta + 1;
    new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(from));
    const slices = [{ partition: 0, from, to: this.#offset, batches: [batch] }];
    for (let attempt = 0; attempt < 5; attempt++) {
      const table = { schema: this.#schema, origins: this.#origins, schemas: this.#schemas };
      const result = encodeTyped({ ...table, mode: 'schema', partitionSpec: 'none', slices, rejected: new Set() });
      if (result.kind === 'files') {
        this.#files.push(...result.files.map(({ content }) => Buffer.concat(content)));
        return result.rejects;
      }
      if (result.kind === 'missing')
        for (const key of result.schemas) this.#schemas.set(key, { problem: 'The registry does not have it' });
      if (result.kind !== 'columns') continue;
      const { schema, lastColumnId, origins: typed = [] } = result.plan;
      this.#schema = schema;
      this.#origins = { ...NO_ORIGINS, lastColumnId, typed };
    }
    throw new Error('The encoder keeps asking for changes');
  }

  async merge(): Promise<void> {
    this.#files = [Buffer.concat((await new InlineEncoder().merge(this.#schema, this.#files)).content)];
  }

  /** Leaves the table as a broker does that records neither former names nor Avro records. */
  forgetHistory(): void {
    this.#origins = { ...this.#origins, typed: this.#origins.typed!.map(({ former, records, ...origin }) => origin) };
  }

  /** Keeps the columns. */
  clear(): void {
    this.#files = [];
  }

  columns() {
    return Object.fromEntries(this.#schema.fields.flatMap(({ name, type }) => (isOfValue(name) ? [[name, type]] : [])));
  }

  /** The cells that come from the values, with bytes as text and small integers as numbers. */
  rows(): unknown[] {
    const rows = this.#files.flatMap((file) => new ParquetReader(file, decompressPage).rows());
    const plain = function (this: Record<string, unknown>, name: string, cell: unknown) {
      if (this[name] instanceof Uint8Array) return Buffer.from(this[name]).toString('latin1');
      return typeof cell === 'bigint' ? Number(cell) : isOfValue(name) ? cell : undefined;
    };
    return JSON.parse(JSON.stringify(rows, plain));
  }

  /** As an engine reads them: by column id, under today's names. They include `_kafka_rest`, and leave out nulls. */
  currentRows(): Record<string, unknown>[] {
    const names = new Map(allFields(this.#schema.fields).map(({ id, name }) => [id, name]));
    const structOf = (columns: readonly Column[], row: Record<string, unknown>): Record<string, unknown> =>
      Object.fromEntries(
        columns
          .filter(({ name }) => row[name] !== null)
          .map((column) => [names.get(column.id), cellOf(column, row[column.name])]),
      );
    const cellOf = (column: Column, cell: unknown): unknown => {
      if (cell === null || !isNested(column)) return cell instanceof Uint8Array ? Buffer.from(cell).toString() : cell;
      if (column.type === 'struct') return structOf(column.children, cell as Record<string, unknown>);
      if (column.type === 'list') return (cell as unknown[]).map((item) => cellOf(column.children[0]!, item));
      const entries = (cell as Record<string, unknown>[]).map((entry) => structOf(column.children, entry));
      return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
    };
    return this.#files.flatMap((file) => {
      const reader = new ParquetReader(file, decompressPage);
      const columns = reader.columns.filter(({ name }) => isOfValue(name) || name === REST.name);
      return reader.rows().map((row) => structOf(columns, row));
    });
  }

  #bytesOf(value: Value): Uint8Array | null {
    if (value === null || value instanceof Uint8Array) return value;
    const [id, fields] = value;
    return Buffer.concat([
      Buffer.of(0, 0, 0, 0, id),
      parseSchema(this.#sources[id - 1]!).fromJson(JSON.stringify(fields)),
    ]);
  }
}
