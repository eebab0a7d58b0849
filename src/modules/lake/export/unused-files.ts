/**
 * Deletes data files that no snapshot can ever refer to. It works in the background, because the export must continue
 * even without permission to delete.
 */
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';

/** An outage can produce many files. Those beyond this limit are left to orphan file cleanup. */
const FILES_MAX = 10_000;

export class UnusedFiles {
  #files: { readonly table: ExportTable; readonly path: string }[] = [];
  #isRemoving = false;

  add(table: ExportTable, files: readonly Pick<DataFile, 'path'>[]): void {
    this.#files = [...this.#files, ...files.map(({ path }) => ({ table, path }))].slice(-FILES_MAX);
    this.remove();
  }

  /** Also retries earlier failures. */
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
