/** Turns JSON into a value for the Avro codec. It takes what `avroToJson` writes, and Avro's own JSON encoding. */
import { toBigEndian } from '../../std/big-endian.ts';
import { parseDate, parseTime } from '../../std/parse-time.ts';
import { JSON_NUMBER, scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, memberOf, NESTING_MAX, shortJson, tooDeep } from '../exact-json.ts';
import { SchemaError } from '../schema-error.ts';
import { inBranch } from './avro-codec.ts';
import { isUuid } from './avro-to-json.ts';
import type { AvroRecord, AvroType, AvroUnion, TimeMeaning } from './avro-type.ts';
import { avroDecimalOf, branchName, onlyBranch, simpleName, timeMeaningOf } from './avro-type.ts';

/** Where a value stands. In a default, the bytes of a decimal are a string, as in Avro's own encoding. */
interface Place {
  readonly path: string;
  readonly depth: number;
  readonly isDefault: boolean;
}

const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

export function avroFromJson(type: AvroType, json: Json): unknown {
  return convert(type, json, { path: '', depth: 0, isDefault: false });
}

function convert(type: AvroType, json: Json, place: Place): unknown {
  if (place.depth > NESTING_MAX) throw tooDeep('The value');
  const value = type.kind === 'union' ? ofUnion(type, json, place) : ofPlain(type, json, place);
  if (value !== undefined) return value;
  throw new SchemaError(`${place.path || 'The value'} must be ${describe(type)}, not ${shortJson(json)}`);
}

/** Undefined if the JSON is not of that type. */
function ofPlain(type: Exclude<AvroType, AvroUnion>, json: Json, place: Place): unknown {
  switch (type.kind) {
    case 'null':
      return json === null ? null : undefined;
    case 'boolean':
      return [true, false].find((each) => each === json || `${each}` === json);
    case 'string':
      return typeof json === 'string' ? json : undefined;
    case 'int':
    case 'long': {
      const count = typeof json === 'string' ? timeOf(timeMeaningOf(type), json) : undefined;
      const integer = count ?? exactNumber(json, 0, 19);
      if (integer === undefined || BigInt.asIntN(type.kind === 'int' ? 32 : 64, integer) !== integer) return undefined;
      return type.kind === 'int' ? Number(integer) : integer;
    }
    case 'float':
    case 'double':
      if (json === 'NaN' || json === 'Infinity' || json === '-Infinity') return Number(json);
      return isNumber(json) || (typeof json === 'string' && JSON_NUMBER.test(json)) ? Number(`${json}`) : undefined;
    case 'bytes':
    case 'fixed': {
      const bytes = bytesOf(type, json, place);
      return type.kind === 'bytes' || bytes?.length === (type as { size: number }).size ? bytes : undefined;
    }
    case 'enum':
      return type.symbols.includes(json as string) ? type.symbols.indexOf(json as string) : undefined;
    case 'array':
      return isList(json) ? json.map((item, at) => convert(type.items, item, inner(place, `[${at}]`))) : undefined;
    case 'map':
      if (!isObject(json)) return undefined;
      return Object.entries(json).map(([f0, item]) => ({ f0, f1: convert(type.items, item!, inner(place, `.${f0}`)) }));
    case 'record':
      return isObject(json) ? ofRecord(type, json, place) : undefined;
  }
}

function ofRecord({ name, fields }: AvroRecord, json: Json & object, place: Place): object {
  const unknown = Object.keys(json).find((key) => !fields.some((field) => field.name === key));
  if (unknown !== undefined && !place.isDefault) {
    throw new SchemaError(`${inner(place, `.${unknown}`).path} is not a field of ${name}`);
  }
  const values = fields.map((field, at) => {
    const own = inner(place, `.${field.name}`);
    const given = memberOf(json, field.name);
    if (given !== undefined) return [`f${at}`, convert(field.type, given, own)];
    if (field.default === undefined) throw new SchemaError(`${own.path} is missing, and has no default`);
    return [`f${at}`, convert(field.type, field.default, { ...own, isDefault: true })];
  });
  return Object.fromEntries(values);
}

function ofUnion(union: AvroUnion, json: Json, place: Place): unknown {
  const keys = isObject(json) ? Object.keys(json) : [];
  // A string is taken for a number, as from a CSV file, only if no branch takes strings.
  const plain = union.branches
    .map((branch, index) => ({ branch, index, json }))
    .sort((one, other) => Number(other.branch.kind === 'string') - Number(one.branch.kind === 'string'));
  const named = plain
    .filter(
      ({ branch }) => keys.length === 1 && [branchName(branch), simpleName(branchName(branch))].includes(keys[0]!),
    )
    .map((each) => ({ ...each, json: memberOf(json, keys[0]!)! }));
  // An optional value is shown plain, so a map with the one key "map" must be read as plain too.
  const attempts = onlyBranch(union) === undefined ? [...named, ...plain] : [...plain, ...named];
  let failure: unknown;
  for (const { branch, index, json: given } of attempts) {
    try {
      const value = ofPlain(branch as Exclude<AvroType, AvroUnion>, given, place);
      if (value !== undefined) return inBranch(union, index, value);
    } catch (error) {
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return undefined;
}

function bytesOf(type: AvroType, json: Json, { isDefault }: Place): Buffer | undefined {
  const decimal = isDefault ? undefined : avroDecimalOf(type);
  if (decimal !== undefined) {
    const unscaled = exactNumber(json, decimal.scale, decimal.precision);
    return unscaled === undefined ? undefined : Buffer.from(toBigEndian(unscaled, 'size' in type ? type.size : 1));
  }
  if (typeof json !== 'string') return undefined;
  if (isUuid(type) && UUID.test(json)) return Buffer.from(json.replaceAll('-', ''), 'hex');
  return /[\u0100-\uffff]/.test(json) ? undefined : Buffer.from(json, 'latin1');
}

/** Also from a string, in which many programs keep numbers that a double would round. */
function exactNumber(json: Json, scale: number, precision: number): bigint | undefined {
  const text = isNumber(json) ? json.value : json;
  const scaled = typeof text === 'string' ? scaledNumber(text, scale, precision) : undefined;
  return scaled?.isExact === true ? BigInt(scaled.value) : undefined;
}

function timeOf(meaning: TimeMeaning | undefined, text: string): bigint | undefined {
  if (meaning === undefined || meaning.kind === 'time') return undefined;
  const count = meaning.kind === 'date' ? parseDate(text) : parseTime(text, meaning.kind);
  if (count === undefined || meaning.kind === 'date') return count === undefined ? undefined : BigInt(count);
  const nanos = BigInt(count) * 1000n + BigInt((/\.\d{6}(\d+)/.exec(text)?.[1] ?? '').padEnd(3, '0'));
  const unit = 10n ** BigInt(9 - meaning.digits);
  return nanos % unit === 0n ? nanos / unit : undefined;
}

function inner({ path, depth, isDefault }: Place, step: string): Place {
  return { path: `${path}${step}`.replace(/^\./, ''), depth: depth + 1, isDefault };
}

function describe(type: AvroType): string {
  if (type.kind === 'union') return type.branches.map(describe).join(' or ');
  if (type.kind === 'enum') return `one of ${type.symbols.slice(0, 10).join(', ')}`;
  const decimal = avroDecimalOf(type);
  if (decimal !== undefined) return `a number of ${decimal.precision} digits, ${decimal.scale} of them after the point`;
  const time = timeMeaningOf(type);
  if (time?.kind === 'date') return 'a date such as "2026-01-31"';
  if (time !== undefined && time.kind !== 'time') {
    return `a time such as "2026-01-31T12:00:00.${'0'.repeat(time.digits)}${time.kind === 'timestamptz' ? 'Z' : ''}"`;
  }
  if (type.kind === 'fixed') return isUuid(type) ? 'a UUID' : `a string of ${type.size} characters up to \\u00ff`;
  if (type.kind === 'bytes') return 'a string of characters up to \\u00ff';
  if (type.kind === 'record' || type.kind === 'map') return 'an object';
  return type.kind === 'null' ? 'null' : `${/^[ai]/.test(type.kind) ? 'an' : 'a'} ${type.kind}`;
}
