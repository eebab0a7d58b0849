/** Maps the fields of JSON objects to the columns of a table. */

import type { ColumnOrigins } from '../../../../iceberg/column-origins.ts';
import type { NewColumn } from '../../../../iceberg/export-table.ts';
import type { Field, TableSchema } from '../../../../iceberg/table-schema.ts';
import { typeName } from '../../../../iceberg/table-schema.ts';
import type { Column } from '../../../../parquet/columns.ts';
import { recordColumnNames } from './record-columns.ts';
import { columnOf } from './table-columns.ts';

/** Holds, as written, everything that the other columns cannot hold exactly. */
export const REST = { name: '_kafka_rest', type: 'string' } as const;
export const TOMBSTONE = { name: '_kafka_tombstone', type: 'boolean' } as const;
export const OWN_NAMES: readonly string[] = [...recordColumnNames('json'), REST.name, TOMBSTONE.name];

export interface Target {
  readonly name: string;
  readonly type: string;
  /** −1 for a type that cannot be written from JSON. */
  readonly leaf: number;
}

export interface FieldRoute {
  readonly field: string;
  /** JSON-escaped, without quotes. */
  readonly nameBytes: Uint8Array;
  /** A value goes to the first that fits. Empty if the user dropped them all, which leaves the field out. */
  readonly targets: Target[];
  /** The user dropped one of its columns, so it gets no new one. */
  isClosed: boolean;
  /** The last record with this field, and the field's index in it. */
  record: number;
  index: number;
}

export class JsonLayout {
  readonly schema: TableSchema;
  readonly origins: ColumnOrigins;
  /** The writable columns apart from the record's own, in schema order. */
  readonly columns: Column[] = [];
  readonly routes = new Map<string, FieldRoute>();
  readonly required: Target[] = [];
  readonly rest: Target | undefined;
  readonly tombstone: Target | undefined;
  /** Those of {@link REST} and {@link TOMBSTONE} that the table has never had. */
  readonly missing: readonly NewColumn[];

  /** `firstLeaf` is the index of the first leaf after the record's own columns. */
  constructor(schema: TableSchema, origins: ColumnOrigins, firstLeaf: number) {
    this.schema = schema;
    this.origins = origins;
    const ofRecords = recordColumnNames('json');
    for (const column of schema.fields.filter(({ name }) => !ofRecords.includes(name))) {
      const { id, name, type } = column;
      const target = this.#add(column, firstLeaf);
      const field = origins.fields.get(id);
      if (field !== undefined) this.#routeOf(field).targets.push(target);
      else if (name === REST.name && type === REST.type) this.rest = target;
      else if (name === TOMBSTONE.name && type === TOMBSTONE.type) this.tombstone = target;
      else this.#routeOf(name).targets.unshift(target);
    }
    for (const { name, field } of origins.dropped) {
      if (field !== undefined || !OWN_NAMES.includes(name)) this.#routeOf(field ?? name).isClosed = true;
    }
    const used = new Set([...schema.fields, ...origins.dropped].map(({ name }) => name.toLowerCase()));
    this.missing = [REST, TOMBSTONE].filter(({ name }) => !used.has(name));
  }

  /** The user dropped {@link REST}, so a record that needs it is rejected. */
  get isStrict(): boolean {
    return this.rest === undefined && !this.missing.includes(REST);
  }

  get omittedFields(): string[] {
    return [...this.routes.values()].filter(({ targets }) => targets.length === 0).map(({ field }) => field);
  }

  #add(field: Field, firstLeaf: number): Target {
    const column = columnOf(field);
    const isWritable = column !== undefined && column.type !== 'list' && column.type !== 'binary';
    const leaf = isWritable ? firstLeaf + this.columns.push(column) - 1 : -1;
    const target = { name: field.name, type: typeName(field.type), leaf };
    if (field.required) this.required.push(target);
    return target;
  }

  #routeOf(field: string): FieldRoute {
    const nameBytes = Buffer.from(JSON.stringify(field).slice(1, -1));
    const route = this.routes.get(field) ?? { field, nameBytes, targets: [], isClosed: false, record: -1, index: -1 };
    this.routes.set(field, route);
    return route;
  }
}
