/** The columns that a new table begins with. A JSON table gets those of its records' fields as they come. */
import type { Field } from '../../../../iceberg/table-schema.ts';
import type { TableMode } from '../encoder.ts';

/** In front of the columns of the record itself. Behind a mere underscore some would have names that Iceberg keeps for itself. */
export function columnPrefix(mode: TableMode): string {
  return mode === 'raw' ? '' : '_kafka_';
}

/** Ids as Iceberg's catalogs give them: a struct's fields behind all columns. A catalog may give others, and those count. */
export function initialColumns(mode: TableMode): readonly Field[] {
  const prefix = columnPrefix(mode);
  const columns: Omit<Field, 'id'>[] = [
    { name: `${prefix}partition`, required: true, type: 'int' },
    { name: `${prefix}offset`, required: true, type: 'long' },
    { name: `${prefix}timestamp`, required: true, type: 'timestamptz' },
    { name: `${prefix}key`, required: false, type: 'binary' },
    ...(mode === 'raw' ? [{ name: 'value', required: false, type: 'binary' } as const] : []),
  ];
  const headers = columns.length + 1;
  return [
    ...columns.map((column, index) => ({ id: index + 1, ...column })),
    {
      id: headers,
      name: `${prefix}headers`,
      required: false,
      type: {
        type: 'list',
        'element-id': headers + 1,
        // Optional inside too: some engines can not insert an empty list otherwise.
        'element-required': false,
        element: {
          type: 'struct',
          fields: [
            { id: headers + 2, name: 'key', required: false, type: 'string' },
            { id: headers + 3, name: 'value', required: false, type: 'binary' },
          ],
        },
      },
    },
  ];
}

/** Of the table beside it, for records that do not fit. */
export function rejectsColumns(): readonly Field[] {
  return [
    { id: 1, name: 'partition', required: true, type: 'int' },
    { id: 2, name: 'offset', required: true, type: 'long' },
    { id: 3, name: 'timestamp', required: true, type: 'timestamptz' },
    { id: 4, name: 'reason', required: true, type: 'string' },
    { id: 5, name: 'key', required: false, type: 'binary' },
    { id: 6, name: 'value', required: false, type: 'binary' },
    { id: 7, name: 'headers', required: false, type: 'binary' },
  ];
}
