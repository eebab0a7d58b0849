/**
 * Turns a `long` column into a `double` column before the first fraction is written, so that no snapshot has the
 * field's numbers in two columns. Where that is not possible, the fractions get a second column, the sibling.
 */
import type { SplitReason } from '../../../admin-api/lake.ts';
import { type ColumnReplacement, planReplacement, replaceableColumns } from '../../../iceberg/column-replacement.ts';
import type { ColumnMetrics, DataFile } from '../../../iceberg/data-file.ts';
import type { ExportTable, NewColumn, ReducedFile } from '../../../iceberg/export-table.ts';
import { type RewrittenFile, sumOf } from '../../../iceberg/rewrite-files.ts';
import type { TableSchema } from '../../../iceberg/table-schema.ts';
import type { Random } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { Encoder } from './encoder.ts';
import { ExportError, errorTypeOf } from './export-error.ts';
import { isOwnFile, newFilePath } from './own-file.ts';
import { UnusedFiles } from './unused-files.ts';

/** The export waits while the files are converted. */
const BYTES_MAX = 128 * 1024 * 1024;
const FILES_MAX = 1000;
/** With the export's backoff, these take about three minutes. */
const ATTEMPTS_MAX = 10;

export interface ColumnReplacerOptions {
  readonly encoder: Encoder;
  readonly random: Random;
  readonly log: Log;
}

/** By column id, why the column stays. */
type Reasons = ReadonlyMap<number, SplitReason>;

export class ColumnReplacer {
  readonly #options: ColumnReplacerOptions;
  readonly #unused = new UnusedFiles();
  #attempts = 0;

  constructor(options: ColumnReplacerOptions) {
    this.#options = options;
  }

  /**
   * Returns those of the changes to `schema` that are to be made now. The caller then encodes its records again.
   * `uncommitted` are the files that it has written for its next append.
   */
  async avoidSiblings(
    table: ExportTable,
    { changes, schema }: { readonly changes: readonly NewColumn[]; readonly schema: TableSchema },
    uncommitted: readonly DataFile[],
  ): Promise<readonly NewColumn[]> {
    const ids = changes.flatMap(({ siblingOf }) => siblingOf ?? []);
    if (ids.length === 0) return changes;
    const reasons = await this.#replace(table, schema, ids, uncommitted);
    return changes.flatMap((change) => {
      const splitReason = reasons.get(change.siblingOf ?? -1);
      return splitReason === undefined ? [] : { ...change, splitReason };
    });
  }

  /** Replaces all of the columns or none. */
  async #replace(
    table: ExportTable,
    schema: TableSchema,
    ids: readonly number[],
    uncommitted: readonly DataFile[],
  ): Promise<Reasons> {
    const { metadata, files } = await table.inventory(FILES_MAX);
    if (metadata['current-schema-id'] !== schema['schema-id']) return new Map();
    const replaceable = replaceableColumns(metadata);
    const fixed = ids.filter((id) => !replaceable.has(id));
    if (fixed.length > 0) return because('fixed', fixed);
    if (typeof files === 'string') return because(files, ids);
    if (files.some(({ path }) => !isOwnFile(path))) return because('shared', ids);
    if (sumOf(files, 'sizeBytes') > BYTES_MAX) return because('large', ids);
    const inexact = ids.filter((id) => uncommitted.some(({ columns }) => hasUnsafeIntegers(columns.get(id), 'long')));
    if (inexact.length > 0) return because('inexact', inexact);
    try {
      if (this.#attempts++ < ATTEMPTS_MAX) return await this.#rewrite(table, planReplacement(metadata, ids), files);
    } catch (error) {
      if (!['refused', 'unsupported', 'internal'].includes(errorTypeOf(error))) throw error;
      this.#options.log.warn({ table: table.location, error: String(error) }, 'A long column cannot be replaced');
    }
    this.#attempts = 0;
    return because('failed', ids);
  }

  async #rewrite(
    table: ExportTable,
    replacement: ColumnReplacement,
    files: readonly RewrittenFile[],
  ): Promise<Reasons> {
    const { encoder, random, log } = this.#options;
    const { basis, schema, ids } = replacement;
    const { watermark, location } = table;
    if (watermark === undefined) throw new ExportError('unavailable', `${location} has lost its watermark`);
    const reduced: ReducedFile[] = [];
    const inexact = new Set<number>();
    let mayBeCommitted = false;
    try {
      for (const { path, recordCount } of files) {
        const old = await table.files.read(path);
        if (old === undefined) throw new ExportError('unavailable', `${path} was deleted while in use`);
        const { content, ...facts } = await encoder.pick(schema, old, { runs: [0, recordCount], converted: ids });
        for (const [id, replaced] of ids) if (hasUnsafeIntegers(facts.columns.get(id), 'double')) inexact.add(replaced);
        if (inexact.size > 0) continue;
        const by = { ...facts, path: newFilePath(table.dataLocation, random) };
        reduced.push({ path, by, deleted: 0, asOf: basis['last-sequence-number'] });
        await table.files.create(by.path, content);
      }
      if (inexact.size > 0) return because('inexact', [...inexact]);
      mayBeCommitted = true;
      // As an append, it overtakes other exporters, and a rollback past it is noticed.
      mayBeCommitted = (await table.append({ files: [], watermark, reduced, replacement })) === 'appended';
    } finally {
      if (!mayBeCommitted)
        this.#unused.add(
          table,
          reduced.map(({ by }) => by!),
        );
    }
    if (!mayBeCommitted) return new Map();
    this.#attempts = 0;
    const columns = schema.fields.filter(({ id }) => id > basis['last-column-id']).map(({ name }) => name);
    log.info({ table: location, columns, files: files.length }, 'Long columns were replaced by double columns');
    return new Map();
  }
}

function because(reason: SplitReason, ids: readonly number[]): Reasons {
  return new Map(ids.map((id) => [id, reason]));
}

/** Whether a column has integers in the range in which doubles have gaps. */
function hasUnsafeIntegers(metrics: ColumnMetrics | undefined, type: 'long' | 'double'): boolean {
  return [metrics?.lowerBound, metrics?.upperBound].some((bound) => {
    if (bound === undefined) return false;
    const bytes = Buffer.from(bound);
    return !Number.isSafeInteger(type === 'long' ? Number(bytes.readBigInt64LE()) : bytes.readDoubleLE());
  });
}
