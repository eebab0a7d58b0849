/**
 * For a table whose columns follow registered schemas: which field of those schemas each column is for, at any depth.
 * It is a table property that changes in the same commit as the columns.
 */
import { isJson } from '../std/is-json.ts';
import { TableError } from './table-error.ts';
import type { TableMetadata } from './table-metadata.ts';

/** Only such a table has it. */
export const FIELDS_PROPERTY = 'flotilla-fields';

export interface FieldOrigin {
  /** It stays here if the column is dropped. */
  readonly id: number;
  /** The id of the column, list element or map value that is its struct; 0 at the top. */
  readonly parent: number;
  /** Names, aliases and Protobuf's field numbers. */
  readonly keys: readonly string[];
  /** The field's name in the newest schema that has it, and that schema's id. */
  readonly field: string;
  readonly schemaId: number;
  /** The earlier names of a field without a number, each with the id of the schema that replaced it. */
  readonly former?: readonly { readonly name: string; readonly until: number }[];
  /** Each Avro record that has the field, with all its names. Older brokers keep this and `former`, but set neither. */
  readonly records?: readonly (readonly string[])[];
}

export function fieldOrigins({ properties, location }: TableMetadata): readonly FieldOrigin[] {
  const text = properties?.[FIELDS_PROPERTY] ?? '[]';
  const origins: unknown = isJson(text) && JSON.parse(text);
  if (Array.isArray(origins) && origins.every(isOrigin)) return origins;
  throw new TableError(
    'unsupported',
    `The property ${FIELDS_PROPERTY} of ${location} is invalid: restore it, or set it to []`,
  );
}

function isOrigin(value: Partial<FieldOrigin> | null): value is FieldOrigin {
  const { id, parent, schemaId, field, keys, former = [], records = [] } = value ?? {};
  return (
    [id, parent, schemaId].every(Number.isInteger) &&
    Array.isArray(keys) &&
    Array.isArray(records) &&
    records.every(Array.isArray) &&
    Array.isArray(former) &&
    former.every((each) => Number.isInteger(each?.until)) &&
    [field, ...keys, ...records.flat(), ...former.map(({ name }) => name)].every((text) => typeof text === 'string')
  );
}
