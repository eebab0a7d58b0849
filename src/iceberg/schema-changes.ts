/** Schema evolution: changes that the exporter needs, and checks for incompatible changes by other engines. */

import { isWidening, valueTypeOf } from '../std/column-types.ts';
import type { NewColumn } from './export-table.ts';
import { TableError } from './table-error.ts';
import { currentSchema, type TableMetadata } from './table-metadata.ts';
import {
  allFields,
  type Field,
  type FieldType,
  fieldPaths,
  isList,
  isStruct,
  type StructType,
  type TableSchema,
  typeName,
} from './table-schema.ts';

/** Undefined if no column needs to be added and none can be widened. */
export function withColumns(
  { schema, lastColumnId }: { schema: TableSchema; lastColumnId: number },
  columns: readonly NewColumn[],
): { schema: TableSchema; lastColumnId: number } | undefined {
  const wanted = new Map(columns.map((column) => [column.name, column.type]));
  // Catalogs always reject a second column with the same path.
  const taken = new Set(['', ...fieldPaths(schema.fields)]);
  let isChanged = false;
  const fields = schema.fields.map((field): Field => {
    const type = wanted.get(field.name);
    wanted.delete(field.name);
    if (type === undefined || !isWidening(field.type, type)) return field;
    isChanged = true;
    return { ...field, type };
  });
  for (const [name, type] of wanted) {
    if (taken.has(name)) {
      throw new TableError('unsupported', `Cannot add column ${name}: a nested field of another column has that path`);
    }
    fields.push({ id: ++lastColumnId, name, required: false, type });
    isChanged = true;
  }
  return isChanged ? { schema: { ...schema, fields }, lastColumnId } : undefined;
}

/**
 * The table's schema with the exporter's column names. Readers match columns by id, so a renamed column must keep
 * getting values.
 */
export function exportedSchema(metadata: TableMetadata, columns: readonly Field[]): TableSchema {
  const schema = currentSchema(metadata);
  const names = new Map(schema.fields.map((field) => [field.id, field.name]));
  const taken = new Set(names.values());
  const earlier = metadata.schemas.flatMap(({ fields }) => fields);
  for (const { name } of columns) {
    if (taken.has(name)) continue;
    const renamed = earlier.find((field) => field.name === name && names.has(field.id));
    if (renamed !== undefined) names.set(renamed.id, name);
  }
  return { ...schema, fields: schema.fields.map((field) => ({ ...field, name: names.get(field.id)! })) };
}

/** Whether `current` has every column and nested field of `earlier`, under the same id and name. */
export function keepsColumns(current: TableSchema, earlier: TableSchema): boolean {
  const names = new Map(allFields(current.fields).map(({ id, name }) => [id, name]));
  return allFields(earlier.fields).every(({ id, name }) => names.get(id) === name);
}

/** Why records with `columns` cannot be written to the table, or undefined if they can. */
export function incompatibilityOf(schema: StructType, columns: readonly Field[]): string | undefined {
  const known = new Map(columns.map((column) => [column.name, column]));
  for (const field of schema.fields) {
    const column = known.get(field.name);
    if (column === undefined && field.required) {
      return `Column ${field.name} is required, but the export does not write it: make it optional or drop it`;
    }
    if (column !== undefined && !holds(field.type, column.type)) {
      return `Column ${field.name} has type ${typeName(field.type)} but must be ${typeName(column.type)}: rename or drop it`;
    }
  }
  return undefined;
}

function holds(actual: FieldType, wanted: FieldType): boolean {
  if (typeof wanted === 'string')
    return (valueTypeOf(actual) ?? actual) === (valueTypeOf(wanted) ?? wanted) || isWidening(wanted, actual);
  if (isList(wanted)) return isList(actual) && holds(actual.element, wanted.element);
  return isStruct(wanted) && isStruct(actual) && incompatibilityOf(actual, wanted.fields) === undefined;
}
