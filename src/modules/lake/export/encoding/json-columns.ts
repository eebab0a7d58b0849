/**
 * Writes the fields of JSON objects to a table's columns. A record is staged first and written only if all of it fits,
 * because writes to pages cannot be undone. A string column stores non-strings as JSON text.
 */
import { type Field, type TableSchema, typeName } from '../../../../iceberg/table-schema.ts';
import type { Column } from '../../../../parquet/columns.ts';
import type { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { ColumnChange } from '../encoder.ts';
import { InferredColumns } from './inferred-columns.ts';
import { isDouble, isInt64, parseDecimal, parseInteger, textOf } from './json-number.ts';
import { JsonFault, JsonKind, JsonObjectScanner } from './json-object-scanner.ts';
import { parseDate, parseTime } from './json-time.ts';
import { recordColumnNames } from './record-columns.ts';
import { columnOf } from './table-columns.ts';

/** How to write a field. `later` means that the column must be widened first. */
const Write = {
  nothing: 0,
  boolean: 1,
  int: 2,
  long: 3,
  bigLong: 4,
  float: 5,
  double: 6,
  text: 7,
  escapedText: 8,
  later: 9,
} as const;

const KIND_NAMES: Readonly<Record<number, string>> = {
  [JsonKind.false]: 'a boolean',
  [JsonKind.true]: 'a boolean',
  [JsonKind.integer]: 'a number',
  [JsonKind.decimal]: 'a number',
  [JsonKind.string]: 'a string',
  [JsonKind.escapedString]: 'a string',
  [JsonKind.object]: 'an object',
  [JsonKind.array]: 'an array',
};
const FLOAT_MAX = 2 ** 128 - 2 ** 104;
/** Limits a value quoted in a reject's reason. */
const QUOTED_CHARACTERS_MAX = 100;
/** Schema registry serializers prefix the JSON with a zero byte and the schema id. */
const SCHEMA_ID_BYTES = 5;

interface Target {
  readonly name: string;
  /** JSON-escaped, without quotes. */
  readonly nameBytes: Uint8Array;
  readonly type: string;
  readonly leaf: number;
  readonly required: boolean;
  /** The last record with this field, and the field's index in it. If a name is duplicated, the last one wins. */
  record: number;
  field: number;
}

export class JsonColumns {
  /** The columns for JSON fields, in schema order. */
  readonly columns: readonly Column[];
  readonly #targets = new Map<string, Target>();
  readonly #required: readonly Target[];
  readonly #inferred: InferredColumns;
  readonly #scanner = new JsonObjectScanner();
  /** Targets by their index in the last record. Most records have the same fields in the same order. */
  readonly #order: (Target | undefined)[] = [];
  #record = 0;
  /** The staged record. The arrays below are indexed by field. */
  #bytes: Uint8Array = new Uint8Array(0);
  #writes = new Uint8Array(64);
  #leaves = new Int32Array(64);
  #numbers = new Float64Array(64);
  readonly #bigs: bigint[] = [];

  /** `firstLeaf` is the index of the first leaf after the record's own columns. */
  constructor(schema: TableSchema, firstLeaf: number) {
    const ofRecords = recordColumnNames('json');
    const columns: Column[] = [];
    for (const field of schema.fields) {
      if (ofRecords.includes(field.name)) continue;
      const column = writableColumn(field);
      if (column !== undefined) columns.push(column);
      this.#targets.set(field.name, {
        name: field.name,
        nameBytes: Buffer.from(JSON.stringify(field.name).slice(1, -1)),
        type: typeName(field.type),
        leaf: column === undefined ? -1 : firstLeaf + columns.length - 1,
        required: field.required,
        record: -1,
        field: -1,
      });
    }
    this.columns = columns;
    this.#required = [...this.#targets.values()].filter(({ required }) => required);
    this.#inferred = new InferredColumns(schema);
  }

  /** The schema changes needed before the records so far can be written. */
  get changes(): readonly ColumnChange[] {
    return this.#inferred.changes;
  }

  get needsChanges(): boolean {
    return !this.#inferred.isEmpty;
  }

  /** Prepares a record for {@link write}, or returns why it does not fit. A tombstone has null in all fields. */
  stage(value: Uint8Array | null): string | undefined {
    this.#record++;
    this.#inferred.begin();
    this.#scanner.count = 0;
    if (value !== null) {
      this.#bytes = value;
      try {
        this.#scanner.scan(value, value[0] === 0 ? SCHEMA_ID_BYTES : 0);
      } catch (error) {
        if (error instanceof JsonFault) return error.message;
        throw error;
      }
    }
    const { count, kinds } = this.#scanner;
    if (count > this.#writes.length) this.#grow(kinds.length);
    for (let field = 0; field < count; field++) {
      const reason = this.#stageField(field, kinds[field]!);
      if (reason !== undefined) return reason;
    }
    for (const { name, record, field } of this.#required) {
      if (record !== this.#record || this.#writes[field] === Write.nothing) {
        return `${name} is missing, and the column is required`;
      }
    }
    this.#inferred.commit();
    return undefined;
  }

  write(writer: ParquetWriter): void {
    const { count, starts, ends } = this.#scanner;
    for (let field = 0; field < count; field++) {
      const write = this.#writes[field]!;
      if (write === Write.nothing) continue;
      const leaf = writer.leaf(this.#leaves[field]!);
      const number = this.#numbers[field]!;
      const start = starts[field]!;
      const end = ends[field]!;
      if (write === Write.text) leaf.bytes(this.#bytes, start, end);
      else if (write === Write.long) leaf.long(number);
      else if (write === Write.double) leaf.double(number);
      else if (write === Write.boolean) leaf.boolean(number === 1);
      else if (write === Write.int) leaf.int(number);
      else if (write === Write.float) leaf.float(number);
      else if (write === Write.bigLong) leaf.bigLong(this.#bigs[field]!);
      else leaf.bytes(Buffer.from(this.#stringOf(field)));
    }
  }

  #stageField(field: number, kind: number): string | undefined {
    this.#writes[field] = Write.nothing;
    const start = this.#scanner.starts[field]!;
    const end = this.#scanner.ends[field]!;
    const expected = this.#order[field];
    const target = expected !== undefined && this.#isNamed(field, expected.nameBytes) ? expected : this.#find(field);
    if (target === undefined) {
      if (kind === JsonKind.null) return undefined;
      return this.#inferred.stage(this.#nameOf(field), kind, this.#bytes, start, end);
    }
    this.#order[field] = target;
    if (target.record === this.#record) this.#writes[target.field] = Write.nothing;
    target.record = this.#record;
    target.field = field;
    if (kind === JsonKind.null) return undefined;
    this.#leaves[field] = target.leaf;
    const write = this.#writeOf(field, kind, target, start, end);
    this.#writes[field] = write;
    return write === Write.nothing ? misfit(target, kind, this.#bytes, start, end) : undefined;
  }

  /** Returns a {@link Write} value, which is `nothing` if the value does not fit. */
  #writeOf(field: number, kind: number, target: Target, start: number, end: number): number {
    const { type } = target;
    if (type === 'string') return kind === JsonKind.escapedString ? Write.escapedText : Write.text;
    if (kind === JsonKind.string || kind === JsonKind.escapedString) {
      return type === 'date' || type === 'timestamptz' ? this.#stageTime(field, type) : Write.nothing;
    }
    if (kind === JsonKind.true || kind === JsonKind.false) {
      this.#numbers[field] = kind === JsonKind.true ? 1 : 0;
      return type === 'boolean' ? Write.boolean : Write.nothing;
    }
    if (kind !== JsonKind.integer && kind !== JsonKind.decimal) return Write.nothing;
    const value =
      kind === JsonKind.integer ? parseInteger(this.#bytes, start, end) : parseDecimal(this.#bytes, start, end);
    this.#numbers[field] = Number(value);
    switch (type) {
      case 'long':
        if (Number.isSafeInteger(value)) return Write.long;
        if (typeof value === 'number' || !isInt64(value)) return Write.nothing;
        this.#bigs[field] = value;
        return Write.bigLong;
      case 'int':
        if (value === (Number(value) | 0)) return Write.int;
        if (typeof value === 'bigint' ? !isInt64(value) : !Number.isSafeInteger(value)) return Write.nothing;
        this.#inferred.widen(target.name, 'long');
        return Write.later;
      case 'double':
      case 'float':
        if (typeof value === 'bigint' ? !isDouble(value) : !Number.isFinite(value)) return Write.nothing;
        if (type === 'double') return Write.double;
        if (Math.abs(Number(value)) <= FLOAT_MAX) return Write.float;
        this.#inferred.widen(target.name, 'double');
        return Write.later;
      default:
        return Write.nothing;
    }
  }

  #stageTime(field: number, type: 'date' | 'timestamptz'): number {
    const text = this.#stringOf(field);
    const value = type === 'date' ? parseDate(text) : parseTime(text);
    if (value === undefined) return Write.nothing;
    this.#numbers[field] = Number(value);
    if (typeof value === 'number') return type === 'date' ? Write.int : Write.long;
    this.#bigs[field] = value;
    return Write.bigLong;
  }

  #stringOf(field: number): string {
    return JSON.parse(textOf(this.#bytes, this.#scanner.starts[field]! - 1, this.#scanner.ends[field]! + 1)) as string;
  }

  #isNamed(field: number, name: Uint8Array): boolean {
    const start = this.#scanner.nameStarts[field]!;
    if (this.#scanner.nameEnds[field]! - start !== name.length) return false;
    for (let at = 0; at < name.length; at++) if (this.#bytes[start + at] !== name[at]) return false;
    return true;
  }

  #find(field: number): Target | undefined {
    return this.#targets.get(this.#nameOf(field));
  }

  #nameOf(field: number): string {
    const start = this.#scanner.nameStarts[field]!;
    const end = this.#scanner.nameEnds[field]!;
    const text = textOf(this.#bytes, start, end);
    return text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text;
  }

  #grow(length: number): void {
    this.#writes = new Uint8Array(length);
    this.#leaves = new Int32Array(length);
    this.#numbers = new Float64Array(length);
  }
}

/** Undefined for a type that cannot be written from JSON. */
function writableColumn(field: Field): Column | undefined {
  const column = columnOf(field);
  return column?.type === 'list' || column?.type === 'binary' ? undefined : column;
}

function misfit({ name, type }: Target, kind: number, bytes: Uint8Array, start: number, end: number): string {
  const isNumber = kind === JsonKind.integer || kind === JsonKind.decimal;
  const takesNumbers = type === 'int' || type === 'long' || type === 'float' || type === 'double';
  const isText = kind === JsonKind.string || kind === JsonKind.escapedString;
  const takesTimes = type === 'date' || type === 'timestamptz';
  const isClose = (isNumber && takesNumbers) || (isText && takesTimes);
  const quote = isText ? '"' : '';
  const value = isClose ? quote + shorten(textOf(bytes, start, end)) + quote : KIND_NAMES[kind];
  return `${name} is ${value}, the column is ${type}`;
}

function shorten(text: string): string {
  return text.length <= QUOTED_CHARACTERS_MAX ? text : `${text.slice(0, QUOTED_CHARACTERS_MAX)}…`;
}
