/** Maps a table schema to Parquet columns. */
import { TableError } from '../../../../iceberg/table-error.ts';
import { childrenOf, type Field, typeName } from '../../../../iceberg/table-schema.ts';
import { type Column, isNested, type NestedColumn } from '../../../../parquet/columns.ts';
import type { ValueType } from '../../../../std/column-types.ts';
import { valueTypeOf } from '../../../../std/column-types.ts';

/** Leaves out what has an unsupported type, such as `uuid`. Files omit these columns, so they read as null. */
export function columnOf({ id, name, required, type }: Field): Column | undefined {
  if (typeof type === 'string') {
    const valueType = valueTypeOf(type);
    return valueType && { id, name, required, type: valueType };
  }
  const fields = childrenOf(type);
  const children = fields.flatMap((field) => columnOf(field) ?? []);
  const isWhole = children.length > 0 && (type.type === 'struct' || children.length === fields.length);
  return isWhole ? { id, name, required, type: type.type, children } : undefined;
}

export interface ExpectedColumn {
  readonly type: ValueType | 'list';
  /** Whether a record may have no value for it. */
  readonly nullable: boolean;
}

/** Throws a {@link TableError} unless `field` has the expected type and nullability. */
export function expectColumn(field: Field, { type, nullable }: ExpectedColumn): Column {
  const column = columnOf(field);
  if (column?.type !== type) {
    throw unsupported(`Column ${field.name} has type ${typeName(field.type)} but must be ${type}`);
  }
  if (nullable && column.required) throw unsupported(`Column ${field.name} is required, but not every record has one`);
  return column;
}

/** Headers are a list of structs with a key and a value. Other fields of the struct stay null. */
export function expectHeaders(field: Field): NestedColumn {
  const column = expectColumn(field, { type: 'list', nullable: false }) as NestedColumn;
  const element = column.children[0]!;
  const fields = isNested(element) && element.type === 'struct' ? element.children : [];
  const [key, value] = ['key', 'value'].map((name) => fields.find((inner) => inner.name === name));
  const others = fields.filter((inner) => inner !== key && inner !== value);
  if (key?.type !== 'string' || value?.type !== 'binary' || value.required || others.some(({ required }) => required)) {
    throw unsupported(`Column ${field.name} must be a list of structs with key string and value binary, both optional`);
  }
  return { ...column, children: [{ ...element, type: 'struct', children: [key, value] }] };
}

export function unsupported(message: string): TableError {
  return new TableError('unsupported', message);
}
