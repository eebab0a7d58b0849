/** What may happen to a table's columns: what the exporter asks for, and what others did that it can not live with. */
import type { NewColumn } from './export-table.ts';
import { TableError } from './table-error.ts';
import { currentSchema, type TableMetadata } from './table-metadata.ts';
import {
  type Field,
  type FieldType,
  fieldPaths,
  isList,
  isStruct,
  type StructType,
  type TableSchema,
  typeName,
} from './table-schema.ts';

/** All that version 2 of the format lets become wider, beside decimals. */
const WIDER: Readonly<Record<string, string>> = { int: 'long', float: 'double' };

/** Undefined: the schema has all of `columns` already, as far as their types can be had. */
export function withColumns(
  { schema, lastColumnId }: { schema: TableSchema; lastColumnId: number },
  columns: readonly NewColumn[],
): { schema: TableSchema; lastColumnId: number } | undefined {
  const wanted = new Map(columns.map((column) => [column.name, column.type]));
  // Catalogs refuse a second column of the same path, for good.
  const taken = new Set(['', ...fieldPaths(schema.fields)]);
  let isChanged = false;
  const fields = schema.fields.map((field): Field => {
    const type = wanted.get(field.name);
    wanted.delete(field.name);
    if (type === undefined || typeof field.type !== 'string' || WIDER[field.type] !== type) return field;
    isChanged = true;
    return { ...field, type };
  });
  for (const [name, type] of wanted) {
    if (taken.has(name)) {
      throw new TableError(
        'unsupported',
        `Column ${name} can not be added: a field inside of another column has that path`,
      );
    }
    fields.push({ id: ++lastColumnId, name, required: false, type });
    isChanged = true;
  }
  return isChanged ? { schema: { ...schema, fields }, lastColumnId } : undefined;
}

/**
 * The table's schema with the exporter's names: a column that somebody renamed is the same one to readers, who go by ids. Without this,
 * renaming a column would end its values.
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

/** Why records with `columns` can not be written to a table, as a sentence; undefined: they can. */
export function whyUnfit(schema: StructType, columns: readonly Field[]): string | undefined {
  const known = new Map(columns.map((column) => [column.name, column]));
  for (const field of schema.fields) {
    const column = known.get(field.name);
    if (column === undefined && field.required) {
      return `Column ${field.name} is required and not one that is exported: make it optional or drop it`;
    }
    if (column !== undefined && !holds(field.type, column.type)) {
      return `Column ${field.name} has type ${typeName(field.type)} and would have to be ${typeName(column.type)}: rename or drop it`;
    }
  }
  return undefined;
}

function holds(actual: FieldType, wanted: FieldType): boolean {
  if (typeof wanted === 'string') return actual === wanted || actual === WIDER[wanted];
  if (isList(wanted)) return isList(actual) && holds(actual.element, wanted.element);
  return isStruct(wanted) && isStruct(actual) && whyUnfit(actual, wanted.fields) === undefined;
}
