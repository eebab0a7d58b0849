/** What a table's schema is in a Parquet file. */
import { TableError } from '../../../../iceberg/table-error.ts';
import { type Field, type FieldType, isList, isStruct, typeName } from '../../../../iceberg/table-schema.ts';
import type { Column, ListColumn, ValueColumn, ValueType } from '../../../../parquet/columns.ts';

const VALUE_TYPES: ReadonlySet<unknown> = new Set<ValueType>([
  'boolean',
  'int',
  'long',
  'float',
  'double',
  'date',
  'timestamptz',
  'string',
  'binary',
]);

/** Undefined for a type that nothing here writes (`decimal(9,2)`, a map, …): such a column is left out of files and reads as null. */
export function columnOf(field: Field): Column | undefined {
  const { id, name, required, type } = field;
  if (isValueType(type)) return { id, name, required, type };
  if (!isList(type) || !isStruct(type.element)) return undefined;
  const fields = type.element.fields.map(columnOf);
  if (!fields.every((inner): inner is ValueColumn => inner !== undefined && inner.type !== 'list')) return undefined;
  return {
    id,
    name,
    required,
    type: 'list',
    elementId: type['element-id'],
    elementRequired: type['element-required'],
    fields,
  };
}

export interface ExpectedColumn {
  readonly type: ValueType | 'list';
  /** Whether a record may have no value for it. */
  readonly nullable: boolean;
}

/** The column that `field` is, if it can take what `expected` says; else a {@link TableError}. */
export function expectColumn(field: Field, { type, nullable }: ExpectedColumn): Column {
  const column = columnOf(field);
  if (column?.type !== type) {
    throw unsupported(`Column ${field.name} is a ${typeName(field.type)} and must be a ${type}`);
  }
  if (nullable && column.required) throw unsupported(`Column ${field.name} is required, but not every record has one`);
  return column;
}

/** Headers of records: a list of structs with a key and a value. Further fields of the struct stay null. */
export function expectHeaders(field: Field): ListColumn {
  const column = expectColumn(field, { type: 'list', nullable: false }) as ListColumn;
  const [key, value] = ['key', 'value'].map((name) => column.fields.find((inner) => inner.name === name));
  const others = column.fields.filter((inner) => inner !== key && inner !== value);
  if (key?.type !== 'string' || value?.type !== 'binary' || value.required || others.some(({ required }) => required)) {
    throw unsupported(`Column ${field.name} must be a list of structs with key string and value binary, both optional`);
  }
  return { ...column, fields: [key, value] };
}

export function unsupported(message: string): TableError {
  return new TableError('unsupported', message);
}

function isValueType(type: FieldType): type is ValueType {
  return VALUE_TYPES.has(type);
}
