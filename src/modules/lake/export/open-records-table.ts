/** Opens or creates a topic's main table, with its declared columns. */

import type { Catalog } from '../../../iceberg/catalog.ts';
import { tableName } from '../../../iceberg/catalog.ts';
import type { ExportTableOptions } from '../../../iceberg/catalog-table.ts';
import { openExportTable } from '../../../iceberg/catalog-table.ts';
import type { ColumnOrigin } from '../../../iceberg/column-origins.ts';
import { columnOrigins, NO_ORIGINS, ORIGINS_PROPERTY } from '../../../iceberg/column-origins.ts';
import { REPLACE_PROPERTY } from '../../../iceberg/column-replacement.ts';
import type { ExportTable, NewColumn } from '../../../iceberg/export-table.ts';
import { FIELDS_PROPERTY } from '../../../iceberg/field-origins.ts';
import { exportedSchema } from '../../../iceberg/schema-changes.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { currentSchema, type TableMetadata } from '../../../iceberg/table-metadata.ts';
import type { TableSchema } from '../../../iceberg/table-schema.ts';
import type { Environment } from '../../../std/environment.ts';
import type { TableMode, TableSettings } from '../../../std/table-settings.ts';
import type { RowFormat } from './encoder.ts';
import { declaredChanges } from './encoding/declared-changes.ts';
import { columnPrefix, initialColumns } from './encoding/initial-columns.ts';
import { JsonLayout, REST, SCHEMA_ID, TOMBSTONE } from './encoding/json-layout.ts';
import { unsupported } from './encoding/table-columns.ts';

/** A table that was created with Debezium's types has this property. */
const DEBEZIUM_PROPERTY = 'flotilla-debezium-types';

/** The settings that depend on the table. */
export type TableForm = Pick<RowFormat, 'mode' | 'partitionColumn' | 'hasDebeziumTypes'>;

type Place = Omit<ExportTableOptions, 'columns' | 'partitioning' | 'properties'>;

export async function openRecordsTable(
  catalog: Catalog,
  { place, settings }: { readonly place: Place; readonly settings: TableSettings },
  machine: Pick<Environment, 'clock' | 'timers' | 'random'>,
): Promise<{ readonly table: ExportTable; readonly form: TableForm }> {
  const metadata = (await catalog.load(place, 'refs'))?.metadata;
  const mode = metadata === undefined ? settings.mode : modeOf(metadata, settings.mode);
  const columns = initialColumns(mode);
  const { declared, partitionField }: Partial<TableSettings> = mode === 'raw' ? {} : settings;
  const schema: TableSchema = metadata
    ? exportedSchema(metadata, columns)
    : { type: 'struct', 'schema-id': 0, fields: columns };
  // iceberg.table may name any table of the catalog.
  if (mode !== 'raw' && !columns.some(({ name }) => schema.fields.some((field) => field.name === name))) {
    throw unsupported(`Table ${tableName(place)} has none of the _kafka_* columns: set another iceberg.table`);
  }
  const planned = new JsonLayout({
    schema,
    origins: metadata && mode !== 'raw' ? columnOrigins(metadata) : NO_ORIGINS,
    declared,
  });
  const isTypedBySchema = mode === 'schema' && takesSchemaType(planned, settings);
  const partitionColumn = isTypedBySchema ? partitionField : partitionColumnOf(planned, partitionField);
  const { partitionSpec: transform } = settings;
  const column = partitionColumn ?? `${columnPrefix(mode)}timestamp`;
  const partitioning =
    transform === 'none'
      ? undefined
      : { transform, column, isAwaited: isTypedBySchema && !planned.targets.has(column) };
  const first = newTableWith(mode, metadata === undefined && !isTypedBySchema ? declaredChanges(planned) : []);
  const properties = { ...first.properties, ...marksOf(mode, settings) };
  const hasDebeziumTypes =
    settings.hasDebeziumTypes ?? (metadata ? metadata.properties : properties)?.[DEBEZIUM_PROPERTY] === 'true';
  const table = await openExportTable(catalog, { ...place, ...first, properties, columns, partitioning }, machine);

  if (partitionField !== undefined && !isTypedBySchema) {
    const layout = (): JsonLayout => new JsonLayout({ schema: table.schema, origins: table.origins, declared });
    await table.changeColumns(declaredChanges(layout()), table.schema);
    if (layout().declaredColumnOf(partitionField) !== partitionColumn) {
      throw new TableError('unavailable', `The columns of table ${tableName(place)} changed while it was being opened`);
    }
  }
  return { table, form: { mode, partitionColumn, hasDebeziumTypes } };
}

/** The properties that tell a new table from one whose columns must stay as they are. */
function marksOf(mode: TableMode, { hasDebeziumTypes }: TableSettings): Record<string, string> {
  if (mode === 'json') return { [REPLACE_PROPERTY]: 'true' };
  return mode === 'schema' && hasDebeziumTypes !== false ? { [DEBEZIUM_PROPERTY]: 'true' } : {};
}

/** A table keeps the mode that it was created with. */
function modeOf(metadata: TableMetadata, given: TableMode): TableMode {
  if (metadata.properties?.[FIELDS_PROPERTY] !== undefined) return 'schema';
  const wanted = given === 'schema' ? 'json' : given;
  const names = new Set(currentSchema(metadata).fields.map(({ name }) => name));
  const fits = (mode: TableMode): boolean => initialColumns(mode).every(({ name }) => names.has(name));
  return ([wanted, 'raw', 'json'] as const).find(fits) ?? wanted;
}

/** Whether the partition column is the one that a schema has made for the field, or is going to make. */
function takesSchemaType(layout: JsonLayout, { partitionField, partitionSpec }: TableSettings): boolean {
  if (!layout.pending.some(({ field, isImplied }) => field === partitionField && isImplied)) return false;
  const type = layout.targets.get(partitionField!)?.type;
  if (type !== undefined) return type === 'timestamp' || (type === 'date' && partitionSpec !== 'hour');
  const isRenamed = layout.origins.typed?.some(({ parent, field }) => parent === 0 && field === partitionField);
  return !isRenamed && partitionColumnOf(layout, partitionField) === partitionField;
}

/** The field's column, which may have yet to be added. */
function partitionColumnOf(layout: JsonLayout, field: string | undefined): string | undefined {
  if (field === undefined) return undefined;
  const name =
    layout.declaredColumnOf(field) ?? declaredChanges(layout).find((each) => (each.field ?? each.name) === field)?.name;
  if (name !== undefined) return name;
  throw unsupported(`The column of field ${field} was dropped: add it again, or change iceberg.partition.spec`);
}

function newTableWith(
  mode: TableMode,
  declared: readonly NewColumn[],
): Pick<ExportTableOptions, 'firstColumns' | 'properties'> {
  const isTyped = mode === 'schema';
  if (declared.length === 0 && !isTyped) return { properties: {} };
  const firstColumns = initialColumns(mode, [...(isTyped ? [SCHEMA_ID] : []), REST, TOMBSTONE, ...declared]);
  const origins = firstColumns.map(
    ({ id, name }): ColumnOrigin => ({ id, name, field: declared.find((each) => each.name === name)?.field }),
  );
  return {
    firstColumns,
    properties: { [ORIGINS_PROPERTY]: JSON.stringify(origins), ...(isTyped && { [FIELDS_PROPERTY]: '[]' }) },
  };
}
