/** Turns the payloads of Kafka Connect's JsonConverter into rows. docs/schemas.md has the table of types. */
import { PRECISION_MAX, type ValueType } from '../../std/column-types.ts';
import { scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, jsonText, memberOf, shortJson } from '../exact-json.ts';
import { type Datum, Expansion, Misfits, type Row, type Shape, singleColumn } from '../row-shape.ts';
import { SchemaError } from '../schema-error.ts';
import { scaledText, timeConversion, VARIABLE_SCALE_DECIMAL } from './logical-types.ts';

type Member = Json | undefined;
/** Undefined if the value is not what its schema says. */
type Read = (json: Json) => Datum | undefined;

interface Reader {
  readonly shape: Shape;
  readonly read: Read;
}

const DECIMAL = 'org.apache.kafka.connect.data.Decimal';
const PRIMITIVES = new Map<Member, readonly [ValueType, Read]>([
  ['boolean', ['boolean', (json) => (typeof json === 'boolean' ? json : undefined)]],
  ['int8', ['int', intOf]],
  ['int16', ['int', intOf]],
  ['int32', ['int', intOf]],
  ['int64', ['long', longOf]],
  ['float', ['float', (json) => floatOf(json, Math.fround)]],
  ['double', ['double', (json) => floatOf(json, Number)]],
  ['string', ['string', (json) => (typeof json === 'string' && !/\p{Surrogate}/u.test(json) ? json : undefined)]],
  ['bytes', ['binary', bytesOf]],
]);
const AS_TEXT = scalar('string', (json) => jsonText(json));

export function connectRows(root: Json): (payload: Json) => Row {
  const misfits = new Misfits();
  const expansion = new Expansion<Member>();

  /** A null stays null even if its field has a default, because the source has a null there. */
  function conversionOf(schema: Member, path: string): { shape: Shape; convert(json: Member): Datum } {
    const { shape, read } = readerOf(schema, path) ?? AS_TEXT;
    return {
      shape,
      convert(json) {
        const datum = json === null || json === undefined ? null : read(json);
        return datum === undefined ? misfits.add(path || 'value', jsonText(json!)) : datum;
      },
    };
  }

  function readerOf(schema: Member, path: string): Reader | undefined {
    const type = memberOf(schema, 'type');
    const name = memberOf(schema, 'name');
    if (type === 'struct')
      return name === VARIABLE_SCALE_DECIMAL ? scalar('string', variableDecimalOf) : ofStruct(schema, path);
    if (type === 'array') return expansion.enter(schema, 1, () => ofArray(schema, path));
    if (type === 'map') return expansion.enter(schema, 2, () => ofMap(schema, path));
    if (type === 'bytes' && name === DECIMAL) return ofDecimal(memberOf(schema, 'parameters'), path);
    const primitive = PRIMITIVES.get(type);
    if (primitive === undefined) throw invalid(path, `has the type ${shortJson(type)}`);
    const [written, read] = primitive;
    const time = timeConversion(written, name, path, misfits);
    if (time === undefined) return scalar(written, read);
    return {
      shape: time.shape,
      read(json) {
        const value = read(json);
        return value === undefined ? undefined : time.convert(value as number | bigint | string);
      },
    };
  }

  function ofStruct(schema: Member, path: string): Reader | undefined {
    const fields = memberOf(schema, 'fields');
    if (!isList(fields)) throw invalid(path, 'has no list of fields');
    const names = fields.map((field) => memberOf(field, 'field')).filter((name) => typeof name === 'string');
    const known = new Set(names);
    if (known.size !== fields.length) throw invalid(path, 'has a field without a name of its own');
    const pathOf = (name: string): string => (path === '' ? name : `${path}.${name}`);
    return expansion.enter(schema, fields.length, (): Reader => {
      const parts = fields.map((field, at) => conversionOf(field, pathOf(names[at]!)));
      return {
        shape: { kind: 'struct', fields: names.map((name, at) => ({ name, keys: [name], shape: parts[at]!.shape })) },
        read(json) {
          if (!isObject(json)) return undefined;
          for (const name of Object.keys(json)) if (!known.has(name)) misfits.add(pathOf(name), jsonText(json[name]!));
          return parts.map(({ convert }, at) => convert(memberOf(json, names[at]!)));
        },
      };
    });
  }

  function ofArray(schema: Member, path: string): Reader {
    const { shape, convert } = conversionOf(memberOf(schema, 'items'), `${path}[]`);
    return { shape: { kind: 'list', element: shape }, read: (json) => (isList(json) ? json.map(convert) : undefined) };
  }

  /** A map is an object if its keys are strings, and otherwise a list of pairs. */
  function ofMap(schema: Member, path: string): Reader | undefined {
    const key = readerOf(memberOf(schema, 'keys'), `${path}[]`);
    if (key?.shape.kind !== 'value') return undefined;
    const { shape, convert } = conversionOf(memberOf(schema, 'values'), `${path}[]`);
    return {
      shape: { kind: 'map', key: key.shape.type, value: shape },
      read(json) {
        const pairs = (isObject(json) ? Object.entries(json) : json) as Json;
        if (!isList(pairs) || !pairs.every(isPair)) return undefined;
        const keys = pairs.map(([each]) => key.read(each) ?? null);
        // Readers of Parquet reject a key that is null or occurs twice.
        const distinct = new Set(keys.map((each) => (each instanceof Uint8Array ? each.join() : `${each}`)));
        if (keys.includes(null) || distinct.size < keys.length) return undefined;
        return pairs.flatMap(([, value], at) => [keys[at]!, convert(value)]);
      },
    };
  }

  /** The converter's decimal.format chooses between base64 and a number. */
  function ofDecimal(parameters: Member, path: string): Reader {
    const scale = parameterOf(parameters, 'scale');
    if (scale === undefined) throw invalid(path, 'is a decimal without a scale');
    const precision = Math.max(parameterOf(parameters, 'connect.decimal.precision') || PRECISION_MAX, scale, 1);
    const textOf = (json: Json): string | undefined => {
      const bytes = bytesOf(json);
      return isNumber(json) ? json.value : bytes && scaledText(bytes, scale);
    };
    if (scale < 0 || precision > PRECISION_MAX) return scalar('string', textOf);
    return scalar(`decimal(${precision},${scale})`, (json) => {
      const text = textOf(json);
      return text && (exactly(text, scale, precision) ?? misfits.add(path, text));
    });
  }

  const { shape, convert } = conversionOf(root, memberOf(root, 'type') === 'struct' ? '' : 'value');
  const rowShape = shape.kind === 'struct' ? shape : singleColumn(shape);
  return (payload) => {
    const datum = convert(payload);
    const fields = shape === rowShape ? ((datum as Datum[] | null) ?? rowShape.fields.map(() => null)) : [datum];
    return { shape: rowShape, fields, rest: misfits.take() };
  };
}

function scalar(type: ValueType, read: Read): Reader {
  return { shape: { kind: 'value', type }, read };
}

function invalid(path: string, problem: string): SchemaError {
  return new SchemaError(`${path === '' ? 'The schema' : `The schema of ${path.slice(0, 200)}`} ${problem}`);
}

function isPair(json: Json): json is readonly [Json, Json] {
  return isList(json) && json.length === 2;
}

function parameterOf(parameters: Member, name: string): number | undefined {
  const text = memberOf(parameters, name);
  return typeof text === 'string' && /^-?\d{1,10}$/.test(text) ? Number(text) : undefined;
}

function exactly(text: string, scale: number, precision: number): number | bigint | undefined {
  const scaled = scaledNumber(text, scale, precision);
  return scaled?.isExact ? scaled.value : undefined;
}

function longOf(json: Member): number | bigint | undefined {
  const value = isNumber(json) ? exactly(json.value, 0, 19) : undefined;
  return typeof value === 'bigint' && BigInt.asIntN(64, value) !== value ? undefined : value;
}

function intOf(json: Member): number | undefined {
  const value = longOf(json);
  return typeof value === 'number' && value === (value | 0) ? value : undefined;
}

function floatOf(json: Json, round: (value: number) => number): number | undefined {
  if (json === 'NaN' || json === 'Infinity' || json === '-Infinity') return Number(json);
  const value = isNumber(json) ? round(Number(json.value)) : undefined;
  return Number.isFinite(value) ? value : undefined;
}

/** Buffer skips what is not base64, so the text must come back unchanged. */
function bytesOf(json: Member): Uint8Array | undefined {
  const bytes = typeof json === 'string' ? Buffer.from(json, 'base64') : undefined;
  return bytes?.toString('base64') === json ? bytes : undefined;
}

function variableDecimalOf(json: Json): string | undefined {
  const scale = intOf(memberOf(json, 'scale'));
  const bytes = bytesOf(memberOf(json, 'value'));
  return scale === undefined || bytes === undefined || Object.keys(json!).length > 2
    ? undefined
    : scaledText(bytes, scale);
}
