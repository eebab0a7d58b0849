/** The latest known state of an exported table, and the checks that it must pass before rows are added. */
import type { Attempts } from './attempts.ts';
import { type Catalog, type LoadedTable, type TableIdentifier, tableName } from './catalog.ts';
import { columnEmptiedByRollback } from './column-replacement.ts';
import {
  isSamePartitioning,
  type PartitionField,
  type PartitionSpec,
  partitionFields,
  type TimePartitioning,
} from './partition-spec.ts';
import { exportedSchema, incompatibilityOf } from './schema-changes.ts';
import type { Requirement, TableChange, Update } from './table-change.ts';
import { isUnavailable, TableError } from './table-error.ts';
import { MAIN, refIdOf } from './table-metadata.ts';
import type { Field, TableSchema } from './table-schema.ts';
import {
  keepsLastAppend,
  type Position,
  positionOf,
  rolledBack,
  type WatermarkPlace,
  watermarkInHistory,
} from './watermark.ts';

export interface TableStateOptions extends TableIdentifier {
  /** The columns of a new table, with distinct ids. An existing table must be compatible with them. */
  readonly columns: readonly Field[];
  /** Undefined for an unpartitioned table. */
  readonly partitioning: TimePartitioning | undefined;
  readonly watermark: WatermarkPlace;
}

export class TableState {
  readonly name: string;
  readonly place: WatermarkPlace;
  readonly createsTag: boolean;
  readonly #catalog: Catalog;
  readonly #options: TableStateOptions;
  #table: LoadedTable;
  /** The head of the main branch and the last append whose history was last read in full. */
  #checked: string | undefined;

  constructor(catalog: Catalog, options: TableStateOptions, table: LoadedTable) {
    this.name = tableName(options);
    this.place = options.watermark;
    this.createsTag = catalog.createsTag ?? false;
    this.#catalog = catalog;
    this.#options = options;
    this.#table = table;
  }

  get table(): LoadedTable {
    return this.#table;
  }

  get schema(): TableSchema {
    return exportedSchema(this.#table.metadata, this.#options.columns);
  }

  get position(): Position {
    const { metadata } = this.#table;
    const position = positionOf(metadata, this.place);
    if (position.snapshotId !== undefined) return position;
    return { snapshotId: undefined, watermark: watermarkInHistory(metadata, this.place) };
  }

  /** Whether only the summaries of its snapshots can tell the watermark. */
  needsHistory({ metadata }: LoadedTable): boolean {
    return positionOf(metadata, this.place).snapshotId === undefined && refIdOf(metadata, MAIN) !== undefined;
  }

  async reload(attempts: Attempts, snapshots: 'all' | 'refs' = 'refs'): Promise<LoadedTable> {
    for (;;) {
      try {
        const table = await this.#catalog.load(this.#options, snapshots);
        if (table === undefined) throw new TableError('gone', `Table ${this.name} no longer exists`);
        if (snapshots === 'refs' && this.needsHistory(table)) return this.reload(attempts, 'all');
        this.#table = table;
        return table;
      } catch (error) {
        if (!isUnavailable(error) || !(await attempts.next())) throw error;
      }
    }
  }

  async commit(change: TableChange, attempts: Attempts): Promise<'committed' | 'conflict' | 'unknown'> {
    const outcome = await this.#catalog.commit(this.#table, change, attempts.noteFailure);
    if (typeof outcome !== 'object') return outcome;
    this.#table = outcome;
    return 'committed';
  }

  /** Makes one attempt at a retriable change, and learns the latest state. */
  async change(attempts: Attempts, assertions: readonly Requirement[], updates: readonly Update[]): Promise<void> {
    const uuid = { type: 'assert-table-uuid', uuid: this.#table.metadata['table-uuid'] } as const;
    let isKnown = false;
    try {
      isKnown = (await this.commit({ requirements: [uuid, ...assertions], updates }, attempts)) === 'committed';
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      attempts.noteFailure(error.message);
    }
    // Also after a success, so that the caller's loop ends if the catalog applies the change differently.
    await this.pause(attempts);
    if (!isKnown) await this.reload(attempts);
  }

  async pause(attempts: Attempts): Promise<void> {
    if (!(await attempts.next())) throw attempts.timeoutOf(`A commit to table ${this.name}`);
  }

  /** Rejects if rows cannot be written to the table. May load a newer state. */
  async checkFitness(attempts: Attempts): Promise<void> {
    const version = this.#table.metadata['format-version'];
    if (version !== 2) {
      throw new TableError(
        'unsupported',
        `Table ${this.name} has format version ${version}, but only version 2 can be written. Rename the table so that a new one can be created`,
      );
    }
    const reason = incompatibilityOf(this.schema, this.#options.columns);
    if (reason !== undefined) throw new TableError('unsupported', `Table ${this.name}: ${reason}`);
    const emptied = columnEmptiedByRollback(this.#table.metadata);
    if (emptied !== undefined) {
      throw new TableError(
        'rolledBack',
        `Table ${this.name} was rolled back to before column ${emptied} became a double, so that column reads as null. Roll it forward, and delete unwanted rows instead`,
      );
    }
    await this.#checkHistory(attempts);
  }

  async #checkHistory(attempts: Attempts): Promise<void> {
    const heads = (): string => `${refIdOf(this.#table.metadata, MAIN)} ${this.position.snapshotId}`;
    let isKept = keepsLastAppend(this.#table.metadata, this.place);
    if (isKept === 'unknown' && heads() !== this.#checked) {
      isKept = keepsLastAppend((await this.reload(attempts, 'all')).metadata, this.place);
      if (isKept !== 'no') this.#checked = heads();
    }
    if (isKept === 'no') throw rolledBack(this.name, this.#table.metadata, this.place);
  }

  /** Finds or adds the exporter's partition spec. The default spec stays, because other engines write with it. */
  async ownSpec(attempts: Attempts): Promise<PartitionSpec> {
    for (;;) {
      const { metadata } = this.#table;
      const specs = metadata['partition-specs'];
      const lastFieldId = metadata['last-partition-id'];
      const fields = this.#partitionFields(specs, lastFieldId);
      const own = specs.find((spec) => isSamePartitioning(spec.fields, fields));
      if (own !== undefined) return own;
      const assertions = [
        { type: 'assert-default-spec-id', 'default-spec-id': metadata['default-spec-id'] },
        { type: 'assert-last-assigned-partition-id', 'last-assigned-partition-id': lastFieldId },
      ] as const;
      // A table that was created before its partition column has had no real default yet.
      const isFirst = this.#options.partitioning?.isAwaited === true && specs.every((spec) => spec.fields.length === 0);
      await this.change(attempts, assertions, [
        { action: 'add-spec', spec: { 'spec-id': Math.max(...specs.map((spec) => spec['spec-id'])) + 1, fields } },
        ...(isFirst ? [{ action: 'set-default-spec', 'spec-id': -1 } as const] : []),
      ]);
    }
  }

  #partitionFields(specs: readonly PartitionSpec[], lastFieldId: number): readonly PartitionField[] {
    const { partitioning } = this.#options;
    const hasArrived = this.#table.metadata.schemas.some(({ fields }) =>
      fields.some(({ name }) => name === partitioning?.column),
    );
    try {
      return partitionFields(hasArrived ? { ...partitioning!, isAwaited: false } : partitioning, {
        schema: this.schema,
        specs,
        lastFieldId,
      });
    } catch (error) {
      throw new TableError('unsupported', `Table ${this.name}: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
}
