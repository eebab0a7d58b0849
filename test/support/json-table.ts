import { expect } from 'vitest';
import type { ColumnOrigin } from '../../src/iceberg/column-origins.ts';
import type { NewColumn } from '../../src/iceberg/export-table.ts';
import { withColumns } from '../../src/iceberg/schema-changes.ts';
import type { TableSchema } from '../../src/iceberg/table-schema.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import type { RowFormat } from '../../src/modules/lake/export/encoder.ts';
import { initialColumns } from '../../src/modules/lake/export/encoding/initial-columns.ts';
import { encodeJson } from '../../src/modules/lake/export/encoding/inline-encoder.ts';
import { decompressPage } from '../../src/modules/lake/export/encoding/page-codec.ts';
import { ParquetReader, type Row } from '../../src/parquet/parquet-reader.ts';

/** A table that takes the schema changes that the encoder asks for. */
export class JsonTable {
  format: Partial<RowFormat> = {};
  schema: TableSchema = { type: 'struct', 'schema-id': 0, fields: initialColumns('json') };
  readonly origins = {
    fields: new Map<number, string>(),
    dropped: [] as ColumnOrigin[],
    partitionNames: ['country_bucket'],
  };
  #lastId = 100;

  constructor(columns: Record<string, string> = {}) {
    this.change(Object.entries(columns).map(([name, type]) => ({ name, type }) as NewColumn));
  }

  change(columns: readonly NewColumn[]) {
    this.schema = withColumns({ schema: this.schema, lastColumnId: this.#lastId }, columns)?.schema ?? this.schema;
    this.#lastId += columns.length;
    for (const { name, field } of columns) if (field !== undefined) this.origins.fields.set(this.#idOf(name), field);
  }

  drop(name: string) {
    this.origins.dropped.push({ id: this.#idOf(name), name, field: this.origins.fields.get(this.#idOf(name)) });
    this.schema = { ...this.schema, fields: this.schema.fields.filter((each) => each.name !== name) };
  }

  readonly fieldOf = (name: string) => this.origins.fields.get(this.#idOf(name)) ?? name;

  write(values: readonly (string | null)[]): Row[] {
    return new ParquetReader(Buffer.concat(this.files(values)[0]!.content), decompressPage).rows();
  }

  /** One commit, which may need one schema change, and another for declared columns. */
  files(values: readonly (string | null)[]) {
    const batch = encodeRecordBatch(
      values.map((value) => ({ timestamp: 0, value: value === null ? null : Buffer.from(value) })),
    );
    const slices = [{ partition: 0, from: 0, to: values.length, batches: [batch] }];
    const encode = () =>
      encodeJson({ ...this, mode: 'json', partitionSpec: 'none', ...this.format, slices, rejected: new Set() });
    for (let rounds = this.format.declared ? 2 : 1; rounds > 0; rounds--) {
      const first = encode();
      if (first.kind === 'schema') this.change(first.changes);
    }
    const result = encode();
    if (result.kind !== 'files') throw new Error(JSON.stringify(result));
    expect(result.rejects).toEqual([]);
    return result.files;
  }

  /** The cells that come from the value. */
  cells(value: string | null) {
    const { _kafka_partition, _kafka_offset, _kafka_timestamp, _kafka_key, _kafka_headers, ...row } = this.write([
      value,
    ])[0]!;
    const cells = Object.entries(row).filter(([, cell]) => cell !== false);
    return Object.fromEntries(
      cells.map(([name, cell]) => [name, cell instanceof Uint8Array ? `${Buffer.from(cell)}` : cell]),
    );
  }

  #idOf(name: string) {
    return this.schema.fields.find((each) => each.name === name)!.id;
  }
}
