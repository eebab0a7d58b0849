/** Infers the types of new columns from all of their values in a task. */
import { fieldPaths, type TableSchema } from '../../../../iceberg/table-schema.ts';
import type { ColumnChange } from '../encoder.ts';
import { columnPrefix } from './initial-columns.ts';
import { isDouble, isInt64, parseDecimal, parseInteger } from './json-number.ts';
import { JsonKind } from './json-object-scanner.ts';
import { recordColumnNames } from './record-columns.ts';

export const COLUMNS_MAX = 1000;
const NAME_BYTES_MAX = 255;
/** Engines based on the Java library reject a table with one of these column names. */
const ICEBERG_NAMES = new Set([
  '_file',
  '_pos',
  '_deleted',
  '_spec_id',
  '_partition',
  '_row_id',
  '_last_updated_sequence_number',
  // Partition fields.
  ...['hour', 'day', 'month', 'year'].map((unit) => `${columnPrefix('json')}timestamp_${unit}`),
]);

/** Bit flags for the kinds of values seen in a field. */
const Seen = {
  boolean: 1,
  long: 2,
  /** A number that does not fit a long. */
  double: 4,
  /** An integer that a double would round. */
  exact: 8,
  text: 16,
} as const;

interface NewField {
  readonly name: string;
  readonly seen: number;
}

export class InferredColumns {
  readonly #columnCount: number;
  /** Existing names by their lower-case form, because many engines ignore case. */
  readonly #taken: ReadonlyMap<string, string>;
  readonly #fields = new Map<string, NewField>();
  readonly #wider = new Map<string, ColumnChange>();
  /** Changes for the current record. */
  #staged: NewField[] = [];
  #stagedWider: ColumnChange[] = [];

  constructor(schema: TableSchema) {
    this.#columnCount = schema.fields.length;
    this.#taken = takenNames(schema);
  }

  get changes(): readonly ColumnChange[] {
    const added = [...this.#fields.values()].map(({ name, seen }): ColumnChange => ({ name, type: typeOf(seen) }));
    return [...this.#wider.values(), ...added];
  }

  get isEmpty(): boolean {
    return this.#fields.size === 0 && this.#wider.size === 0;
  }

  /** Begins a record. */
  begin(): void {
    if (this.#staged.length > 0) this.#staged = [];
    if (this.#stagedWider.length > 0) this.#stagedWider = [];
  }

  /** Stages a value of a field that has no column yet. Returns a reason if the column cannot be added. */
  stage(name: string, kind: number, bytes: Uint8Array, start: number, end: number): string | undefined {
    const lowerCase = name.toLowerCase();
    const other = this.#taken.get(lowerCase) ?? this.#fields.get(lowerCase)?.name ?? this.#stagedName(lowerCase);
    if (other === undefined) {
      const reason = nameFault(name);
      if (reason !== undefined) return reason;
      if (this.#columnCount + this.#fields.size + this.#staged.length >= COLUMNS_MAX) {
        return `There is no column for ${name}, and a table has no more than ${COLUMNS_MAX}`;
      }
    } else if (other !== name) return `${name} differs from the column ${other} in case only`;
    else if (this.#taken.has(lowerCase)) return `${name} is a column that the table has for the record itself`;
    this.#staged.push({ name, seen: seenOf(kind, bytes, start, end) });
    return undefined;
  }

  /** The column `name` is too narrow for a value of the current record. */
  widen(name: string, type: 'long' | 'double'): void {
    this.#stagedWider.push({ name, type });
  }

  /** Keeps the staged changes, once the whole record fits. */
  commit(): void {
    for (const change of this.#stagedWider) this.#wider.set(change.name, change);
    for (const { name, seen } of this.#staged) {
      const lowerCase = name.toLowerCase();
      this.#fields.set(lowerCase, { name, seen: seen | (this.#fields.get(lowerCase)?.seen ?? 0) });
    }
  }

  #stagedName(lowerCase: string): string | undefined {
    return this.#staged.find(({ name }) => name.toLowerCase() === lowerCase)?.name;
  }
}

function takenNames(schema: TableSchema): Map<string, string> {
  const names = [...recordColumnNames('json'), ...fieldPaths(schema.fields)];
  return new Map(names.map((name) => [name.toLowerCase(), name]));
}

function nameFault(name: string): string | undefined {
  if (name === '') return 'A field has no name';
  if (ICEBERG_NAMES.has(name.toLowerCase())) return `${name} is a name that Iceberg keeps for itself`;
  const sizeBytes = Buffer.byteLength(name);
  if (sizeBytes > NAME_BYTES_MAX) {
    return `The name of a field has ${sizeBytes} bytes, and a column's no more than ${NAME_BYTES_MAX}`;
  }
  const isPrintable = !/[\p{Cc}\p{Cs}]/u.test(name);
  return isPrintable ? undefined : `The name ${JSON.stringify(name)} has characters that a column's cannot have`;
}

function seenOf(kind: number, bytes: Uint8Array, start: number, end: number): number {
  switch (kind) {
    case JsonKind.false:
    case JsonKind.true:
      return Seen.boolean;
    case JsonKind.integer: {
      const value = parseInteger(bytes, start, end);
      if (typeof value === 'number') return Seen.long;
      if (isInt64(value)) return Seen.long | (isDouble(value) ? 0 : Seen.exact);
      return isDouble(value) ? Seen.double : Seen.text;
    }
    case JsonKind.decimal:
      return Number.isFinite(parseDecimal(bytes, start, end)) ? Seen.double : Seen.text;
    default:
      return Seen.text;
  }
}

/** Falls back to string, which accepts any value. */
function typeOf(seen: number): ColumnChange['type'] {
  if (seen === Seen.boolean) return 'boolean';
  if ((seen & (Seen.text | Seen.boolean)) !== 0) return 'string';
  if ((seen & Seen.double) === 0) return 'long';
  return (seen & Seen.exact) === 0 ? 'double' : 'string';
}
