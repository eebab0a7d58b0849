import type { PlannedColumns } from '../../../iceberg/export-table.ts';
import type { Field, FieldType, TableSchema } from '../../../iceberg/table-schema.ts';
import { isList, isMap, isStruct, typeName } from '../../../iceberg/table-schema.ts';
import { isWidening, valueTypeOf } from '../../../std/column-types.ts';
import { ExportError } from './export-error.ts';

/** The columns with which the table at `location` holds all of `wanted`, by name; undefined if it does already. */
export function coveringColumns(
  schema: TableSchema,
  highestId: number,
  wanted: readonly Field[],
  location: string,
): PlannedColumns | undefined {
  let lastColumnId = highestId;

  function coverFields(own: readonly Field[], others: readonly Field[]): Field[] {
    const fields = new Map(own.map((field) => [field.name, field]));
    for (const { name, type } of others) {
      const { type: held, ...field } = fields.get(name) ?? {
        id: ++lastColumnId,
        name,
        required: false,
        type: undefined,
      };
      fields.set(name, { ...(fields.get(name) ?? field), type: cover(held, type, name) });
    }
    return [...fields.values()];
  }

  /** Without an own type, the result is a copy with new ids. */
  function cover(own: FieldType | undefined, other: FieldType, name: string): FieldType {
    if (isStruct(other) && (own === undefined || isStruct(own)))
      return { type: 'struct', ...own, fields: coverFields(own?.fields ?? [], other.fields) };
    if (isList(other) && (own === undefined || isList(own))) {
      return {
        ...(own ?? { ...other, 'element-id': ++lastColumnId }),
        element: cover(own?.element, other.element, name),
      };
    }
    if (isMap(other) && (own === undefined || isMap(own))) {
      const map = own ?? { ...other, 'key-id': ++lastColumnId, 'value-id': ++lastColumnId };
      return { ...map, key: cover(own?.key, other.key, name), value: cover(own?.value, other.value, name) };
    }
    if (own === undefined || isWidening(own, other)) return other;
    if ((valueTypeOf(own) ?? own) === (valueTypeOf(other) ?? other) || isWidening(other, own)) return own;
    throw new ExportError(
      'unsupported',
      `Column ${name} of ${location} has type ${typeName(own)} but must be ${typeName(other)}: rename that table`,
    );
  }

  const fields = coverFields(schema.fields, wanted);
  return JSON.stringify(fields) === JSON.stringify(schema.fields)
    ? undefined
    : { schema: { ...schema, fields }, lastColumnId };
}
