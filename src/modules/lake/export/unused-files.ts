/**
 * Data files that no append was given, so that nothing refers to them, now or later. Nobody waits for their removal: who may write to a bucket
 * may not be allowed to delete there, and exports all the same.
 */
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';

/** An outage can make many. More than these stay for whoever removes orphaned files. */
const FILES_MAX = 10_000;

export class UnusedFiles {
  #files: { readonly table: ExportTable; readonly path: string }[] = [];
  #isRemoving = false;

  add(table: ExportTable, files: readonly Pick<DataFile, 'path'>[]): void {
    this.#files = [...this.#files, ...files.map(({ path }) => ({ table, path }))].slice(-FILES_MAX);
    this.remove();
  }

  /** Tries again what failed before. */
  remove(): void {
    if (this.#isRemoving || this.#files.length === 0) return;
    this.#isRemoving = true;
    const files = this.#files;
    this.#files = [];
    this.#removeAll(files)
      .catch(() => {
        this.#files = [...files, ...this.#files].slice(-FILES_MAX);
      })
      .finally(() => {
        this.#isRemoving = false;
      });
  }

  async #removeAll(files: readonly { readonly table: ExportTable; readonly path: string }[]): Promise<void> {
    for (const table of new Set(files.map((file) => file.table))) {
      await table.files.remove(files.filter((file) => file.table === table).map(({ path }) => path));
    }
  }
}
