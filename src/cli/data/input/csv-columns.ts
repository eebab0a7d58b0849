import { counted } from '../../../std/counted.ts';

export interface ColumnChoice {
  readonly keyColumn?: string;
  readonly valueColumn?: string;
}

const TITLE_ADVICE = 'If a title precedes the header, pass --skip-lines N';

/** Turns rows into keys and values. Cells stay strings, because 007, 1.234 and 01/02 have no certain type. */
export class CsvColumns {
  /** Spreadsheets also save unused columns, which have no name. */
  readonly #names: readonly string[];
  readonly #quotedNames: readonly string[];
  readonly #width: number;
  readonly #keyAt: number | undefined;
  readonly #valueAt: number | undefined;

  constructor(header: readonly string[], { keyColumn, valueColumn }: ColumnChoice) {
    this.#names = header.map((name) => name.trim());
    this.#quotedNames = this.#names.map((name) => JSON.stringify(name));
    this.#width = this.#names.findLastIndex((name) => name !== '') + 1;
    const repeated = this.#names.find((name, at) => name !== '' && this.#names.indexOf(name) < at);
    if (repeated !== undefined) throw new Error(`Two columns are named "${repeated}". Rename one`);
    this.#keyAt = this.#find('--key-column', keyColumn);
    this.#valueAt = this.#find('--value-column', valueColumn);
  }

  recordOf(cells: readonly string[]): { readonly key: Buffer | null; readonly value: Buffer } {
    this.#check(cells);
    const key = this.#keyAt === undefined ? '' : cells[this.#keyAt]!;
    const value = this.#valueAt === undefined ? this.#objectOf(cells) : cells[this.#valueAt]!;
    return { key: key === '' ? null : Buffer.from(key), value: Buffer.from(value) };
  }

  #find(flag: string, name: string | undefined): number | undefined {
    if (name === undefined) return undefined;
    if (this.#names.includes(name)) return this.#names.indexOf(name);
    throw new Error(`${flag} ${name} is not among the columns ${this.#quotedNames.join(', ')}. ${TITLE_ADVICE}`);
  }

  #check(cells: readonly string[]): void {
    const stray = cells.findIndex((cell, at) => cell !== '' && !this.#names[at]);
    if (cells.length < this.#width || stray >= this.#names.length) {
      const advice = stray < 0 ? 'Complete or remove the row' : `Quote cells that contain a delimiter. ${TITLE_ADVICE}`;
      throw new Error(`The row has ${counted(cells.length, 'cell')}, but the header has ${this.#width}. ${advice}`);
    }
    if (stray >= 0) throw new Error(`Column ${stray + 1} has a value, but no name in the header. ${TITLE_ADVICE}`);
    if (this.#width > 1 && cells.every((cell, at) => cell === this.#names[at]))
      throw new Error('The row repeats the header. Remove it');
  }

  /** Built as text, because an object would move names such as 2030 to the front. */
  #objectOf(cells: readonly string[]): string {
    const members: string[] = [];
    for (const [at, cell] of cells.entries())
      if (this.#names[at]) members.push(`${this.#quotedNames[at]}:${JSON.stringify(cell)}`);
    return `{${members.join()}}`;
  }
}
