/** Infers the types of new columns from all of their values in a task. */

import type { NewColumn } from '../../../../iceberg/export-table.ts';
import { ColumnNames } from './column-names.ts';
import type { FieldRoute, JsonLayout, Target } from './json-layout.ts';
import { isDouble, isInt64, parseDecimal, parseInteger } from './json-number.ts';
import { JsonKind } from './json-object-scanner.ts';

export const COLUMNS_MAX = 1000;
const NAME_BYTES_MAX = 255;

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

export class InferredColumns {
  readonly #layout: JsonLayout;
  /** The {@link Seen} flags of the fields without a column. */
  readonly #fields = new Map<string, number>();
  /** By field, an integer column that needs a double column beside it. */
  readonly #siblings = new Map<string, Target>();
  readonly #wider = new Map<string, NewColumn>();
  /** The current record's changes. A rejected record changes nothing. */
  #staged: (() => void)[] = [];
  readonly #reserved = new Set<string>();
  #isEmpty = true;

  constructor(layout: JsonLayout) {
    this.#layout = layout;
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  get changes(): readonly NewColumn[] {
    const names = ColumnNames.of(this.#layout.schema, this.#layout.origins);
    // Fields that can keep their names choose first.
    const kept = new Set<string>();
    for (const field of this.#fields.keys()) if (names.isFree(field)) kept.add(names.take(field));
    const added = [...this.#fields].map(
      ([field, seen]): NewColumn => ({
        ...(kept.has(field) ? { name: field } : { name: names.take(field), field }),
        type: typeOf(seen),
        ...(typeOf(seen) === 'long' && { isInferred: true }),
      }),
    );
    const siblings = [...this.#siblings].map(
      ([field, { id, name, hasUnsafeIntegers }]): NewColumn => ({
        name: names.take(`${name}__double`),
        type: 'double',
        field,
        ...(hasUnsafeIntegers ? { splitReason: 'inexact' } : { siblingOf: id }),
      }),
    );
    return [...this.#wider.values(), ...this.#layout.missing, ...added, ...siblings];
  }

  /** Begins a record. */
  begin(): void {
    if (this.#staged.length === 0) return;
    this.#staged = [];
    this.#reserved.clear();
  }

  /** Notes a value of a field without a column. False if the field cannot get one. */
  add(field: string, kind: number, text: Uint8Array): boolean {
    if (kind === JsonKind.nonFinite || Buffer.byteLength(field) > NAME_BYTES_MAX) return false;
    if (!this.#fields.has(field) && !this.#reserveColumn(field)) return false;
    const seen = seenOf(kind, text, 0, text.length);
    this.#staged.push(() => this.#fields.set(field, seen | (this.#fields.get(field) ?? 0)));
    return true;
  }

  /** Iceberg cannot widen an integer column to double. False if the field cannot get another column. */
  addSibling({ field, targets, copy, isClosed }: FieldRoute): boolean {
    if (copy?.type === 'double') return false;
    const integer = targets.find(({ type, declared }) => (type === 'long' || type === 'int') && declared === undefined);
    if (integer === undefined || isClosed || (!this.#siblings.has(field) && !this.#reserveColumn(field))) return false;
    this.#staged.push(() => this.#siblings.set(field, integer));
    return true;
  }

  widen({ name, type }: Target): void {
    this.#staged.push(() => this.#wider.set(name, { name, type: type === 'int' ? 'long' : 'double' }));
  }

  /** Asks for the layout's missing columns, which any other change adds too. */
  addMissing(): void {
    this.#isEmpty = false;
  }

  /** Keeps the staged changes, once the record is known to become a row. */
  commit(): void {
    for (const change of this.#staged) change();
    this.#isEmpty &&= this.#staged.length === 0;
  }

  #reserveColumn(field: string): boolean {
    const { schema, missing } = this.#layout;
    const planned = missing.length + this.#fields.size + this.#siblings.size + this.#reserved.size;
    if (schema.fields.length + planned < COLUMNS_MAX) this.#reserved.add(field);
    return this.#reserved.has(field);
  }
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
function typeOf(seen: number): NewColumn['type'] {
  if (seen === Seen.boolean) return 'boolean';
  if ((seen & (Seen.text | Seen.boolean)) !== 0) return 'string';
  if ((seen & Seen.double) === 0) return 'long';
  return (seen & Seen.exact) === 0 ? 'double' : 'string';
}
