/** Writes records to data files, and adds the columns that they need to the table. */

import type { DataFile } from '../../../iceberg/data-file.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';
import { assert } from '../../../std/assert.ts';
import type { Random } from '../../../std/environment.ts';
import type { ColumnReplacer } from './column-replacer.ts';
import type { EncodedFile, EncodeResult, Encoder, RecordSlice, RowFormat, UnreadableBatch } from './encoder.ts';
import { ExportError } from './export-error.ts';
import { newFilePath } from './own-file.ts';
import type { RejectsTable } from './rejects-table.ts';
import { UnusedFiles } from './unused-files.ts';

/** Ends the loop if schema changes never take effect. */
const SCHEMA_ROUNDS_MAX = 10;

export interface TableWriterOptions {
  readonly table: ExportTable;
  readonly format: RowFormat;
  readonly encoder: Encoder;
  readonly replacer: ColumnReplacer;
  readonly random: Random;
}

/** Not committed yet. */
export interface WrittenFiles {
  readonly files: readonly DataFile[];
  readonly rejects: readonly DataFile[];
  readonly unreadable: readonly UnreadableBatch[];
}

export interface CreatedFiles {
  readonly table: ExportTable;
  readonly files: readonly DataFile[];
}

type Rejects = Pick<RejectsTable, 'table' | 'fingerprintsIn'>;

export class TableWriter {
  readonly #options: TableWriterOptions;
  readonly #unused = new UnusedFiles();

  constructor(options: TableWriterOptions) {
    this.#options = options;
  }

  /**
   * Returns `needsRejects`, and keeps no files, if there are rejects but the dead-letter table is not open.
   * `uncommitted` are the files that were written for the same append before.
   */
  async write(
    slices: readonly RecordSlice[],
    rejects: Rejects | undefined,
    uncommitted: readonly DataFile[],
  ): Promise<WrittenFiles | 'needsRejects'> {
    this.#unused.remove();
    const created: CreatedFiles[] = [];
    let written: WrittenFiles | 'needsRejects' | undefined;
    try {
      written = await this.#write(slices, rejects, uncommitted, created);
      return written;
    } finally {
      if (written === undefined || written === 'needsRejects') this.discard(created);
    }
  }

  /** Only for files that were never passed to an append and never will be. */
  discard(created: readonly CreatedFiles[]): void {
    for (const { table, files } of created) this.#unused.add(table, files);
  }

  async #write(
    slices: readonly RecordSlice[],
    rejects: Rejects | undefined,
    uncommitted: readonly DataFile[],
    created: CreatedFiles[],
  ): Promise<WrittenFiles | 'needsRejects'> {
    const { table, encoder } = this.#options;
    const result = await this.encode(slices, (await rejects?.fingerprintsIn(slices)) ?? new Set(), uncommitted);
    if (result.kind === 'files') {
      if (result.rejects.length > 0 && rejects === undefined) return 'needsRejects';
      const { unreadable } = result;
      const files = await this.#create(table, result.files, created);
      if (result.rejects.length === 0 || rejects === undefined) return { files, unreadable, rejects: [] };
      const file = await encoder.encodeRejects(rejects.table.schema, result.rejects);
      return { files, unreadable, rejects: await this.#create(rejects.table, [file], created) };
    }
    const [first, second] = halves(slices);
    const some = await this.#write(first, rejects, uncommitted, created);
    const others =
      some === 'needsRejects' ? some : await this.#write(second, rejects, [...uncommitted, ...some.files], created);
    if (some === 'needsRejects' || others === 'needsRejects') return 'needsRejects';
    return {
      files: [...some.files, ...others.files],
      rejects: [...some.rejects, ...others.rejects],
      unreadable: [...some.unreadable, ...others.unreadable],
    };
  }

  async #create(
    table: ExportTable,
    encoded: readonly EncodedFile[],
    created: CreatedFiles[],
  ): Promise<readonly DataFile[]> {
    const contents = encoded.map(({ content }) => content);
    const files = encoded.map(({ content: _, ...facts }): DataFile => {
      return { ...facts, path: newFilePath(table.dataLocation, this.#options.random) };
    });
    created.push({ table, files });
    const outcomes = await Promise.allSettled(
      files.map(({ path }, index) => table.files.create(path, contents[index]!)),
    );
    // Throw only after all uploads have ended, or a slow one could complete after the cleanup.
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    return files;
  }

  async encode(
    slices: readonly RecordSlice[],
    rejected: ReadonlySet<string>,
    uncommitted: readonly DataFile[],
  ): Promise<Extract<EncodeResult, { kind: 'files' | 'split' }>> {
    const { encoder, table, format, replacer } = this.#options;
    for (let round = 0; round < SCHEMA_ROUNDS_MAX; round++) {
      const { schema, origins } = table;
      const result = await encoder.encode({ ...format, schema, origins, slices, rejected });
      if (result.kind === 'split') return result;
      if (result.kind === 'files')
        return { ...result, files: result.files.map((file) => ({ ...file, writtenFor: schema })) };
      assert(result.kind !== 'missing', 'The encoder must fetch the schemas of records');
      if (result.kind === 'columns') await table.replaceColumns(result.plan, { schema, origins });
      else await table.changeColumns(await replacer.avoidSiblings(table, { ...result, schema }, uncommitted), schema);
    }
    throw new ExportError('unsupported', `Cannot add the columns that the records need to ${table.location}`);
  }
}

/** Splits a task by partition, or by offset if it has only one. */
function halves(slices: readonly RecordSlice[]): readonly [readonly RecordSlice[], readonly RecordSlice[]] {
  const middle = Math.ceil(slices.length / 2);
  if (slices.length > 1) return [slices.slice(0, middle), slices.slice(middle)];
  const [slice] = slices;
  const at = Math.floor((slice!.from + slice!.to) / 2);
  return [[{ ...slice!, to: at }], [{ ...slice!, from: at }]];
}
