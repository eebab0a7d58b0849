/**
 * The specification's rules of schema resolution, with the verdicts of `SchemaCompatibility` in Avro for Java. Unlike
 * there, a default counts only if it is of its field's type, because readers fail on any other.
 */
import { scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, memberOf, shortJson } from '../exact-json.ts';
import type { Sides, Verdict } from '../verdict.ts';
import type { AvroField, AvroRecord, AvroType, NamedType } from './avro-type.ts';
import { avroDecimalOf, branchName, simpleName, timeMeaningOf } from './avro-type.ts';

/** The writer's types that each type of a reader takes besides its own. */
const PROMOTIONS: Partial<Record<AvroType['kind'], readonly AvroType['kind'][]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
};

export function compareAvro(reader: AvroType, writer: AvroType, sides: Sides): Verdict {
  const comparison = new Comparison(sides);
  const problems = comparison.of(reader, writer, 'name' in reader ? simpleName(reader.name) : 'value');
  return { problems, warnings: [...comparison.warnings] };
}

class Comparison {
  readonly warnings = new Set<string>();
  readonly #sides: Sides;
  /** A pair that is still being compared counts as compatible, which ends a recursion. */
  readonly #records = new Map<AvroRecord, Map<AvroRecord, readonly string[]>>();

  constructor(sides: Sides) {
    this.#sides = sides;
  }

  of(reader: AvroType, writer: AvroType, path: string): readonly string[] {
    if (writer.kind === 'union') return distinct(writer.branches.flatMap((branch) => this.of(reader, branch, path)));
    if (reader.kind === 'union') return this.#ofUnion(reader.branches, writer, path);
    if (!canResolve(reader, writer)) return [this.#mismatch(reader, writer, path)];
    if (meaningOf(reader) !== meaningOf(writer) && meaningOf(reader) !== '' && meaningOf(writer) !== '') {
      this.warnings.add(`${this.#differs(path, meaningOf(reader), meaningOf(writer))}, so its values change meaning`);
    }
    if ('items' in reader && 'items' in writer) return this.of(reader.items, writer.items, `${path}[]`);
    if (reader.kind === 'record' && writer.kind === 'record') return this.#ofRecords(reader, writer, path);
    if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) {
      return [`${this.#differs(path, `${reader.size} bytes long`, `${writer.size} bytes long`)}. Keep its size`];
    }
    if (reader.kind !== 'enum' || writer.kind !== 'enum' || reader.default !== undefined) return [];
    const known = new Set(reader.symbols);
    const lost = writer.symbols.filter((symbol) => !known.has(symbol));
    if (lost.length === 0) return [];
    const { reader: here, writer: there, isReaderNew } = this.#sides;
    const fix = isReaderNew ? 'Keep them, or give the enum a default' : 'First release a version with an enum default';
    return [`${path} has symbols in ${there} that ${here} lacks: ${lost.slice(0, 10).join(', ')}. ${fix}`];
  }

  #ofUnion(branches: readonly AvroType[], writer: AvroType, path: string): readonly string[] {
    const candidates = branches.filter((branch) => canResolve(branch, writer));
    let problems: readonly string[] | undefined;
    for (const branch of candidates) {
      problems = this.of(branch, writer, path);
      if (problems.length === 0) break;
    }
    const { reader: here, writer: there, isReaderNew } = this.#sides;
    const fix = isReaderNew ? 'Add that type to its union' : 'Leave that type out';
    return problems ?? [`${path} can be ${branchName(writer)} in ${there}, but not in ${here}. ${fix}`];
  }

  #ofRecords(reader: AvroRecord, writer: AvroRecord, path: string): readonly string[] {
    const compared = this.#records.get(reader) ?? new Map<AvroRecord, readonly string[]>();
    this.#records.set(reader, compared);
    const known = compared.get(writer);
    if (known !== undefined) return known;
    compared.set(writer, []);
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    const problems = reader.fields.flatMap((field) => {
      const [match, other] = distinct([field.name, ...field.aliases]).flatMap((name) => written.get(name) ?? []);
      const own = `${path}.${field.name}`;
      if (match === undefined) return this.#ofMissing(field, own);
      if (other === undefined) return this.of(field.type, match.type, own);
      return `${own} matches both ${match.name} and ${other.name} of ${this.#sides.writer}. Remove one of its aliases`;
    });
    compared.set(writer, distinct(problems));
    return compared.get(writer)!;
  }

  #ofMissing({ type, default: fallback }: AvroField, path: string): readonly string[] {
    const { reader, writer, isReaderNew } = this.#sides;
    if (fallback === undefined) {
      const fix = isReaderNew ? 'Give it a default' : 'Keep it, or first release a version that gives it a default';
      return [`${path} has no default in ${reader}, and ${writer} lacks it. ${fix}`];
    }
    if (couldBe(type, fallback)) return [];
    const fix = isReaderNew ? 'Correct the default' : 'Keep it, or first release a version that corrects the default';
    return [
      `${path} has the default ${shortJson(fallback)} in ${reader}, which is not of its type, and ${writer} lacks it. ${fix}`,
    ];
  }

  #mismatch(reader: AvroType, writer: AvroType, path: string): string {
    const isRenamed = reader.kind === writer.kind;
    const rename = this.#sides.isReaderNew ? `Add the alias ${branchName(writer)}` : 'Keep the name';
    const fix = isRenamed ? rename : 'Keep its type, and add another field for the new one';
    return `${this.#differs(path, branchName(reader), branchName(writer))}. ${fix}`;
  }

  #differs(path: string, read: string, written: string): string {
    return `${path} is ${written} in ${this.#sides.writer}, but ${read} in ${this.#sides.reader}`;
  }
}

function canResolve(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return PROMOTIONS[reader.kind]?.includes(writer.kind) === true;
  if (!('name' in reader)) return true;
  const { name } = writer as NamedType;
  return simpleName(reader.name) === simpleName(name) || reader.aliases.includes(name);
}

/** The part of a logical type that decides what a stored number means. */
function meaningOf(type: AvroType): string {
  const decimal = avroDecimalOf(type);
  if (decimal !== undefined) return `a decimal of scale ${decimal.scale}`;
  const time = timeMeaningOf(type);
  if (time === undefined) return '';
  return time.kind === 'date' ? 'a date' : `a ${time.kind} in ${['ms', 'µs', 'ns'][time.digits / 3 - 1]}`;
}

function couldBe(type: AvroType, value: Json): boolean {
  switch (type.kind) {
    case 'union':
      return type.branches.some((branch) => couldBe(branch, value));
    case 'null':
      return value === null;
    case 'boolean':
      return typeof value === 'boolean';
    case 'int':
    case 'long': {
      const scaled = isNumber(value) ? scaledNumber(value.value, 0, 19) : undefined;
      if (scaled?.isExact !== true) return false;
      return BigInt.asIntN(type.kind === 'int' ? 32 : 64, BigInt(scaled.value)) === BigInt(scaled.value);
    }
    case 'float':
    case 'double':
      return isNumber(value) || value === 'NaN' || value === 'Infinity' || value === '-Infinity';
    case 'array':
      return isList(value) && value.every((item) => couldBe(type.items, item));
    case 'map':
      return isObject(value) && Object.values(value).every((item) => couldBe(type.items, item!));
    case 'record':
      return (
        isObject(value) &&
        type.fields.every((field) => {
          const given = [memberOf(value, field.name), field.default].find((each) => each !== undefined);
          return given !== undefined && couldBe(field.type, given);
        })
      );
    case 'enum':
      return type.symbols.some((symbol) => symbol === value);
    default:
      return typeof value === 'string';
  }
}

/** Also bounds the list, which a record that is used in many places would multiply. */
function distinct(texts: readonly string[]): string[] {
  return [...new Set(texts)].slice(0, 100);
}
