/**
 * Records which field each added column was made for, in a table property that changes in the same commit as the
 * schema. The schema history is not enough: it has no field names, and some catalogs do not keep it.
 */

import { isJson } from '../std/is-json.ts';
import { type FieldOrigin, fieldOrigins } from './field-origins.ts';
import { TableError } from './table-error.ts';
import { currentSchema, type TableMetadata } from './table-metadata.ts';

/** Outside the watermark's prefix, whose unknown properties every append removes. */
export const ORIGINS_PROPERTY = 'flotilla-columns';

export interface ColumnOrigin {
  readonly id: number;
  /** The name that the column was created with. */
  readonly name: string;
  /** Set if the field has another name. */
  readonly field?: string | undefined;
  /** The column is a `long` only because its first values were integers. */
  readonly isInferred?: boolean | undefined;
  /** The id of the `long` column whose values this one took over. */
  readonly replaces?: number;
  /** Why this column was added beside the field's `long` column, instead of replacing it. */
  readonly splitReason?: string | undefined;
}

export interface ColumnOrigins {
  /** By column id, the fields whose columns have another name. */
  readonly fields: ReadonlyMap<number, string>;
  readonly dropped: readonly ColumnOrigin[];
  /** See {@link ColumnOrigin.splitReason}. The keys are column ids. */
  readonly splitReasons?: ReadonlyMap<number, string>;
  /** Iceberg's Java library cannot load a table in which a column has one of these names. */
  readonly partitionNames: readonly string[];
  /** For a table whose columns follow registered schemas. */
  readonly typed?: readonly FieldOrigin[];
  /** The highest id that a column has ever had. */
  readonly lastColumnId?: number;
}

export const NO_ORIGINS: ColumnOrigins = { fields: new Map(), dropped: [], partitionNames: [] };

export function columnOrigins(metadata: TableMetadata): ColumnOrigins {
  const all = knownOrigins(metadata);
  const current = new Set(currentSchema(metadata).fields.map(({ id }) => id));
  return {
    fields: new Map(all.flatMap(({ id, field }) => (field === undefined ? [] : [[id, field]]))),
    dropped: all.filter(({ id }) => !current.has(id)),
    splitReasons: new Map(all.flatMap(({ id, splitReason }) => (splitReason === undefined ? [] : [[id, splitReason]]))),
    partitionNames: metadata['partition-specs'].flatMap(({ fields }) => fields.map(({ name }) => name)),
    typed: fieldOrigins(metadata),
    lastColumnId: metadata['last-column-id'],
  };
}

export function originsProperty(metadata: TableMetadata, added: readonly ColumnOrigin[]): Record<string, string> {
  return { [ORIGINS_PROPERTY]: JSON.stringify([...knownOrigins(metadata), ...added]) };
}

/** The history supplies the columns that older brokers and other engines added. */
export function knownOrigins(metadata: TableMetadata): ColumnOrigin[] {
  const origins = new Map(storedOrigins(metadata).map((origin) => [origin.id, origin]));
  for (const { fields } of metadata.schemas) {
    for (const { id, name } of fields) if (!origins.has(id)) origins.set(id, { id, name });
  }
  return [...origins.values()];
}

function storedOrigins({ properties, location }: TableMetadata): ColumnOrigin[] {
  const text = properties?.[ORIGINS_PROPERTY] ?? '[]';
  const origins: unknown = isJson(text) && JSON.parse(text);
  if (Array.isArray(origins) && origins.every(isOrigin)) return origins;
  throw new TableError(
    'unsupported',
    `The property ${ORIGINS_PROPERTY} of ${location} is invalid: restore or unset it`,
  );
}

function isOrigin(value: Partial<ColumnOrigin> | null): value is ColumnOrigin {
  return (
    typeof value?.id === 'number' &&
    typeof value.name === 'string' &&
    (value.field === undefined || typeof value.field === 'string')
  );
}
