/**
 * Appends to a table so that each append takes place once, also when its outcome was unknown: the same request is given again until
 * it is certain. It goes on from the watermark that it began with, or its own last one, and from no other, although the table looks at
 * itself again now and then.
 */
import type { AppendOutcome, AppendRequest, ExportTable, Watermark } from '../../../iceberg/export-table.ts';

export class TableAppender {
  readonly table: ExportTable;
  #base: Watermark | undefined;
  /** Its last attempt rejected. */
  #uncertain: AppendRequest | undefined;

  constructor(table: ExportTable) {
    this.table = table;
    this.#base = table.watermark;
  }

  /** After a rejection only with the same request, whose watermark nobody else writes. */
  async append(request: AppendRequest): Promise<AppendOutcome> {
    const { table } = this;
    const isAgain = this.#uncertain === request;
    this.#uncertain = request;
    if (isAgain) await table.refresh();
    let outcome: AppendOutcome = 'overtaken';
    if (this.#stands(request.watermark)) outcome = 'appended';
    else if (this.#stands(this.#base)) outcome = await table.append(request);
    if (outcome === 'overtaken' && isAgain) {
      // A late first attempt overtakes the second one.
      await table.refresh();
      if (this.#stands(request.watermark)) outcome = 'appended';
    }
    this.#uncertain = undefined;
    if (outcome === 'appended') this.#base = request.watermark;
    // Files of an earlier attempt stay: it may have taken place before somebody else went on. A failure here must not look like one of
    // the append, which would be given again with files that are gone.
    else if (!isAgain) await table.files.remove(pathsIn(request)).catch(() => undefined);
    return outcome;
  }

  #stands(watermark: Watermark | undefined): boolean {
    const current = this.table.watermark;
    if (current === undefined || watermark === undefined) return current === watermark;
    return current.size === watermark.size && [...watermark].every(([key, value]) => current.get(key) === value);
  }
}

function pathsIn({ files, reduced = [] }: AppendRequest): string[] {
  return [...files, ...reduced.flatMap(({ by }) => by ?? [])].map(({ path }) => path);
}
