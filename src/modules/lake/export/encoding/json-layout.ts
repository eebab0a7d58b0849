/** Maps the fields of JSON objects to the columns of a table. */

import type { SplitField } from '../../../../admin-api/lake.ts';
import type { ColumnOrigins } from '../../../../iceberg/column-origins.ts';
import { NO_ORIGINS } from '../../../../iceberg/column-origins.ts';
import type { NewColumn } from '../../../../iceberg/export-table.ts';
import type { Field, TableSchema } from '../../../../iceberg/table-schema.ts';
import { typeName } from '../../../../iceberg/table-schema.ts';
import { type Column, isNested } from '../../../../parquet/columns.ts';
import type { Decimal } from '../../../../std/column-types.ts';
import { decimalOf, isWidening } from '../../../../std/column-types.ts';
import type { DeclaredColumn } from '../../../../std/table-settings.ts';
import type { EncodeTask } from '../encoder.ts';
import { recordColumnNames } from './record-columns.ts';
import { columnOf } from './table-columns.ts';

/** Holds, as written, everything that the other columns cannot hold exactly. */
export const REST = { name: '_kafka_rest', type: 'string' } as const;
export const TOMBSTONE = { name: '_kafka_tombstone', type: 'boolean' } as const;
/** Only in schema mode. */
export const SCHEMA_ID = { name: '_kafka_schema_id', type: 'int' } as const;
export const OWN_NAMES: readonly string[] = [...recordColumnNames('json'), REST.name, TOMBSTONE.name];

export interface Target {
  readonly id: number;
  readonly name: string;
  readonly type: string;
  /** −1 for a type that cannot be written from JSON. */
  readonly leaf: number;
  readonly decimal: Decimal | undefined;
  /** The user asked for this type, so values are converted to it. */
  declared: DeclaredColumn | undefined;
  /** The task has an integer for this column that a double may round. */
  hasUnsafeIntegers: boolean;
}

export interface FieldRoute {
  readonly field: string;
  /** JSON-escaped, without quotes. */
  readonly nameBytes: Uint8Array;
  /** A value goes to the first that fits. Empty if the user dropped them all, which leaves the field out. */
  readonly targets: Target[];
  /** A column that was declared later. It gets the value too, so that queries of the older ones keep working. */
  copy: Target | undefined;
  /** The user dropped one of its columns, so it gets no new one. */
  isClosed: boolean;
  /** The last record with this field, and the field's index in it. */
  record: number;
  index: number;
}

/** Ends the name of a field's second column, as in `amount__decimal`. */
export function suffixOf({ type }: DeclaredColumn): string {
  return `__${type.split('(')[0]}`;
}

type LayoutOptions = Pick<EncodeTask, 'schema' | 'origins' | 'declared'>;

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
  /** Declarations that need a new or a wider column. */
  readonly pending: DeclaredColumn[] = [];
  /** By column name. */
  readonly targets = new Map<string, Target>();

  /** `firstLeaf` is the index of the first leaf after the record's own columns. */
  constructor({ schema, origins = NO_ORIGINS, declared = [] }: LayoutOptions, firstLeaf = 0) {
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
    for (const column of declared) this.#declare(column);
  }

  /** The user dropped {@link REST}, so a record that needs it is rejected. */
  get isStrict(): boolean {
    return this.rest === undefined && !this.missing.includes(REST);
  }

  /** The column that has the field's declared type. */
  declaredColumnOf(field: string): string | undefined {
    return [...this.targets.values()].find(({ declared }) => declared?.field === field)?.name;
  }

  get omittedFields(): string[] {
    return [...this.routes.values()].filter(({ targets }) => targets.length === 0).map(({ field }) => field);
  }

  get splitFields(): SplitField[] {
    return [...this.routes.values()].flatMap(({ field, targets: [first, ...others] }) => {
      const sibling = others.find(({ type }) => type === 'double');
      if (sibling === undefined || (first?.type !== 'long' && first?.type !== 'int')) return [];
      const reason = this.origins.splitReasons?.get(sibling.id) ?? 'fixed';
      return { field, columns: [first.name, sibling.name], reason };
    });
  }

  #add(field: Field, firstLeaf: number): Target {
    const column = columnOf(field);
    const decimal = decimalOf(field.type);
    const isWritable = column !== undefined && !isNested(column) && column.type !== 'binary';
    const leaf = isWritable ? firstLeaf + this.columns.push(column) - 1 : -1;
    const target = {
      id: field.id,
      name: field.name,
      type: column?.type ?? typeName(field.type),
      leaf,
      decimal,
      declared: undefined,
      hasUnsafeIntegers: false,
    };
    this.targets.set(field.name, target);
    if (field.required) this.required.push(target);
    return target;
  }

  #declare(declared: DeclaredColumn): void {
    const route = this.routes.get(declared.field);
    const at = route?.targets.findIndex(({ type }) => type === declared.type || isWidening(declared.type, type)) ?? -1;
    if (route === undefined || at === -1) {
      const isCopyDropped = this.origins.dropped.some(
        ({ name, field }) => field === declared.field && name.includes(suffixOf(declared)),
      );
      if (route?.targets.length !== 0 && !isCopyDropped) this.pending.push(declared);
      return;
    }
    route.targets[at]!.declared = declared;
    if (at > 0) [route.copy] = route.targets.splice(at, 1);
  }

  #routeOf(field: string): FieldRoute {
    const nameBytes = Buffer.from(JSON.stringify(field).slice(1, -1));
    const route = this.routes.get(field) ?? {
      field,
      nameBytes,
      targets: [],
      copy: undefined,
      isClosed: false,
      record: -1,
      index: -1,
    };
    this.routes.set(field, route);
    return route;
  }
}
