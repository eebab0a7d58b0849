import { type CsvError, Parser } from 'csv-parse';
import { BATCH_BYTES_MAX } from '../../../std/size-limits.ts';
import type { Line, Numbered } from './map-lines.ts';

export interface Row extends Numbered {
  readonly cells: readonly string[];
}

const DELIMITERS = [',', ';', '\t', '|'];
const NEWLINE = Buffer.from('\n');
const UNCLOSED = ['CSV_QUOTE_NOT_CLOSED', 'CSV_MAX_RECORD_SIZE'];

/** Without `delimiter`, Excel's `sep=` line or the first row determines it. */
export async function* csvRows(batches: AsyncIterable<readonly Line[]>, delimiter?: string): AsyncGenerator<Row[]> {
  let reader: RowReader | undefined;
  for await (const lines of batches) {
    const parts: Buffer[] = [];
    for (const { line, bytes } of lines) {
      if (reader === undefined) {
        const text = bytes.toString();
        const declared = /^"?sep=(.)"?$/i.exec(text)?.[1];
        delimiter ??= declared;
        if (declared !== undefined || text.trim() === '') continue;
        reader = new RowReader(line, dialectOf(text, line, delimiter));
      }
      parts.push(bytes, NEWLINE);
    }
    if (reader !== undefined) yield* reader.read(Buffer.concat(parts));
  }
  if (reader !== undefined) yield* reader.read();
}

interface Dialect {
  readonly delimiter: string[];
  readonly trim: boolean;
}

function dialectOf(firstRow: string, line: number, given: string | undefined): Dialect {
  const unquoted = firstRow.replace(/"[^"]*("|$)/g, '""').split('\r')[0]!;
  const found = given === undefined ? DELIMITERS.filter((each) => unquoted.includes(each)) : [given];
  if (found.length > 1) {
    const choices = found.map((each) => JSON.stringify(each)).join(' or ');
    throw new Error(`Line ${line}: The delimiter could be ${choices}. Choose one with --delimiter`);
  }
  // A single cell may be a title. If so, any delimiter in a later row makes that row too long.
  if (found[0] === undefined) return { delimiter: DELIMITERS, trim: false };
  // The parser would trim tabs too, and so lose empty cells.
  return { delimiter: found, trim: found[0].trim() !== '' && unquoted.includes(`${found[0]} `) };
}

class RowReader {
  readonly #parser: Parser;
  readonly #rows: Row[] = [];
  #nextLine: number;

  constructor(firstLine: number, dialect: Dialect) {
    this.#nextLine = firstLine;
    this.#parser = new Parser({
      ...dialect,
      record_delimiter: ['\n', '\r'],
      relax_column_count: true,
      max_record_size: BATCH_BYTES_MAX,
      on_record: (cells) => {
        for (const cell of cells) if (cell.includes('\n')) this.#nextLine += cell.split('\n').length - 1;
        this.#rows.push({ line: this.#nextLine++, cells });
        return null;
      },
    });
    // The callbacks in `read` get the same error.
    this.#parser.on('error', () => undefined);
  }

  /** Called without bytes at the end of the input. */
  async *read(bytes?: Buffer): AsyncGenerator<Row[]> {
    const error = await new Promise<unknown>((resolve: (error?: unknown) => void) =>
      bytes === undefined ? this.#parser.end(resolve) : this.#parser.write(bytes, resolve),
    );
    yield this.#rows.splice(0);
    if (!error) return;
    const problem = UNCLOSED.includes((error as CsvError).code) ? 'is never closed' : 'is in the middle of a cell';
    throw new Error(
      `Line ${this.#nextLine}: A quote ${problem}. Quote the whole cell, and double the quotes inside it`,
    );
  }
}
