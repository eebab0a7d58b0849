/** {@link ExportTable} on a catalog. */

import type { Environment } from '../std/environment.ts';
import { AppendCommit } from './append-commit.ts';
import { Attempts } from './attempts.ts';
import { type Catalog, type NewTable, tableName } from './catalog.ts';
import { type ColumnOrigins, columnOrigins, ORIGINS_PROPERTY, originsProperty } from './column-origins.ts';
import { inventoryOf, type TableInventory } from './column-replacement.ts';
import { dataLocation } from './data-location.ts';
import { stringifyJson } from './exact-json.ts';
import type {
  AppendOutcome,
  AppendRequest,
  ExportTable,
  NewColumn,
  PlannedColumns,
  Watermark,
} from './export-table.ts';
import { FIELDS_PROPERTY } from './field-origins.ts';
import { FIRST_PARTITION_FIELD_ID, partitionFields } from './partition-spec.ts';
import { withColumns } from './schema-changes.ts';
import { isUnavailable, TableError } from './table-error.ts';
import type { TableFiles } from './table-files.ts';
import { currentSchema, nextSchemaId, type TableMetadata } from './table-metadata.ts';
import type { Field, TableSchema } from './table-schema.ts';
import { TableState, type TableStateOptions } from './table-state.ts';
import type { Position } from './watermark.ts';

export interface ExportTableOptions extends TableStateOptions {
  /** For a new table that starts with more than `columns`. */
  readonly firstColumns?: readonly Field[] | undefined;
  /** For a new table. They override the defaults. */
  readonly properties: Readonly<Record<string, string>>;
  /** For a new table. By default the catalog chooses. */
  readonly location?: string;
  /** Per call, including retries. */
  readonly timeoutMs: number;
}

type Machine = Pick<Environment, 'clock' | 'timers' | 'random'>;

/** A catalog that keeps every version of the metadata would fill the bucket. */
const DEFAULT_PROPERTIES = {
  'write.metadata.delete-after-commit.enabled': 'true',
};

/** Opens the table, and creates it if there is none. */
export async function openExportTable(
  catalog: Catalog,
  options: ExportTableOptions,
  machine: Machine,
): Promise<CatalogTable> {
  const attempts = new Attempts(machine, options.timeoutMs);
  for (;;) {
    try {
      const table = (await catalog.load(options, 'refs')) ?? (await catalog.create(options, newTable(options)));
      if (table !== 'exists') return await CatalogTable.open(new TableState(catalog, options, table), options, machine);
      if (!(await attempts.next())) {
        throw new TableError(
          'unsupported',
          `${tableName(options)} exists but cannot be loaded as a table. It may be a view`,
        );
      }
    } catch (error) {
      if (!isUnavailable(error) || !(await attempts.next())) throw error;
    }
  }
}

function newTable({
  columns,
  firstColumns = columns,
  partitioning,
  properties,
  location,
}: ExportTableOptions): NewTable {
  const schema = { type: 'struct', fields: firstColumns } as const;
  const known = { schema: { ...schema, 'schema-id': 0 }, specs: [], lastFieldId: FIRST_PARTITION_FIELD_ID - 1 };
  return {
    schema,
    partitionFields: partitionFields(partitioning, known),
    properties: { ...DEFAULT_PROPERTIES, ...properties },
    location,
  };
}

export class CatalogTable implements ExportTable {
  readonly #state: TableState;
  readonly #timeoutMs: number;
  readonly #machine: Machine;
  /** The position last reported to the exporter. An append commits only on top of it. */
  #position: Position = { snapshotId: undefined, watermark: undefined };
  #origins: { readonly metadata: TableMetadata; readonly source: string; readonly value: ColumnOrigins } | undefined;
  #lastCall: Promise<unknown> = Promise.resolve();

  static async open(state: TableState, { timeoutMs }: ExportTableOptions, machine: Machine): Promise<CatalogTable> {
    const opened = new CatalogTable(state, timeoutMs, machine);
    const attempts = new Attempts(machine, timeoutMs);
    if (state.needsHistory(state.table)) await state.reload(attempts, 'all');
    await opened.#adopt(attempts);
    return opened;
  }

  private constructor(state: TableState, timeoutMs: number, machine: Machine) {
    this.#state = state;
    this.#timeoutMs = timeoutMs;
    this.#machine = machine;
  }

  get location(): string {
    return this.#state.table.metadata.location.replace(/\/+$/, '');
  }

  get dataLocation(): string {
    return dataLocation(this.#state.table);
  }

  get files(): TableFiles {
    return this.#state.table.files;
  }

  get schema(): TableSchema {
    return this.#state.schema;
  }

  get origins(): ColumnOrigins {
    const { metadata } = this.#state.table;
    const known = this.#origins;
    if (known?.metadata === metadata) return known.value;
    const { schemas, properties, 'partition-specs': specs } = metadata;
    const source = stringifyJson([
      currentSchema(metadata),
      schemas.length,
      specs,
      properties?.[ORIGINS_PROPERTY] ?? '',
      properties?.[FIELDS_PROPERTY] ?? '',
    ]);
    this.#origins = { metadata, source, value: known?.source === source ? known.value : columnOrigins(metadata) };
    return this.#origins.value;
  }

  get watermark(): Watermark | undefined {
    return this.#position.watermark;
  }

  refresh(): Promise<void> {
    return this.#inTurn(async (attempts) => {
      await this.#state.reload(attempts);
      await this.#adopt(attempts);
    });
  }

  async inventory(filesMax: number): Promise<TableInventory> {
    await this.refresh();
    return inventoryOf(this.#state.table, filesMax, this.#machine);
  }

  append(request: AppendRequest): Promise<AppendOutcome> {
    const paths = new Set(request.files.map(({ path }) => path));
    if (paths.size < request.files.length) throw new RangeError('An append lists the same data file twice');
    return this.#inTurn((attempts) => this.#append(request, attempts));
  }

  changeColumns(columns: readonly NewColumn[], basis?: TableSchema): Promise<void> {
    return this.#inTurn(async (attempts) => {
      for (;;) {
        const { metadata } = await this.#state.reload(attempts);
        const schema = currentSchema(metadata);
        if (basis !== undefined && basis['schema-id'] !== schema['schema-id']) return this.#adopt(attempts);
        const changed = withColumns({ schema, lastColumnId: metadata['last-column-id'] }, columns);
        if (changed === undefined) return this.#adopt(attempts);
        const origins = new Map(
          columns.map(({ name, field, isInferred, splitReason }) => [name, { field, isInferred, splitReason }]),
        );
        const added = changed.schema.fields
          .slice(schema.fields.length)
          .map(({ id, name }) => ({ id, name, ...origins.get(name) }));
        await this.#setColumns(attempts, metadata, changed, originsProperty(metadata, added));
      }
    });
  }

  replaceColumns(plan: PlannedColumns, basis: Pick<ExportTable, 'schema' | 'origins'>): Promise<void> {
    return this.#inTurn(async (attempts) => {
      for (;;) {
        const { metadata } = await this.#state.reload(attempts);
        const isCurrent = basis.schema['schema-id'] === metadata['current-schema-id'] && basis.origins === this.origins;
        if (!isCurrent) return this.#adopt(attempts);
        // The exporter sees the record's own columns under their first names, which must not undo a user's.
        const [seen, real] = [basis.schema, currentSchema(metadata)].map(
          ({ fields }) => new Map(fields.map(({ id, name }) => [id, name])),
        );
        const fields = plan.schema.fields.map((field) =>
          field.name === seen!.get(field.id) ? { ...field, name: real!.get(field.id)! } : field,
        );
        const properties = plan.origins && { [FIELDS_PROPERTY]: JSON.stringify(plan.origins) };
        await this.#setColumns(
          attempts,
          metadata,
          { ...plan, schema: { ...plan.schema, fields } },
          properties ?? originsProperty(metadata, []),
        );
      }
    });
  }

  /** Fails quietly if the table's columns are no longer those of `metadata`. */
  async #setColumns(
    attempts: Attempts,
    metadata: TableMetadata,
    { schema, lastColumnId }: PlannedColumns,
    updates: Record<string, string>,
  ): Promise<void> {
    const assertions = [
      { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
      { type: 'assert-last-assigned-field-id', 'last-assigned-field-id': metadata['last-column-id'] },
    ] as const;
    const added = [
      {
        action: 'add-schema',
        schema: { ...schema, 'schema-id': nextSchemaId(metadata) },
        'last-column-id': lastColumnId,
      },
      { action: 'set-current-schema', 'schema-id': -1 },
    ] as const;
    const isSame = stringifyJson(schema.fields) === stringifyJson(currentSchema(metadata).fields);
    await this.#state.change(attempts, assertions, [...(isSame ? [] : added), { action: 'set-properties', updates }]);
  }

  async #append(request: AppendRequest, attempts: Attempts): Promise<AppendOutcome> {
    const options = { request, base: this.#position, attempts, machine: this.#machine };
    const outcome = await new AppendCommit(this.#state, options).run();
    if (outcome === 'moved') await this.#adopt(attempts);
    if (typeof outcome === 'string') return 'overtaken';
    this.#position = { snapshotId: outcome, watermark: request.watermark };
    return 'appended';
  }

  /** Takes the table's current watermark as the position. */
  async #adopt(attempts: Attempts): Promise<void> {
    await this.#state.checkFitness(attempts);
    this.#position = this.#state.position;
  }

  /** Serializes calls, because they share the table's state. */
  #inTurn<T>(call: (attempts: Attempts) => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(() => call(new Attempts(this.#machine, this.#timeoutMs)));
    this.#lastCall = result.catch(() => {});
    return result;
  }
}
