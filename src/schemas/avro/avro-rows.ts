/** Turns decoded Avro values into rows. docs/schemas.md has the table of types. */
import { fromBigEndian } from '../../std/big-endian.ts';
import { PRECISION_MAX } from '../../std/column-types.ts';
import { debeziumConversion } from '../connect/debezium-avro.ts';
import type { Conversion, Datum, Row, StructShape } from '../row-shape.ts';
import { branchField, Expansion, Misfits, scaledLong, singleColumn, valueConversion } from '../row-shape.ts';
import { branchOf } from './avro-codec.ts';
import { avroToJson, checkedInt, decimalText, isUuid, symbolOf, uuidOf } from './avro-to-json.ts';
import type { AvroRecord, AvroType, AvroUnion } from './avro-type.ts';
import { avroDecimalOf, branchName, onlyBranch, simpleName, timeMeaningOf } from './avro-type.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Buffer reads this many bytes into a number. */
const SMALL_INTEGER_BYTES = 6;

export function avroRows(root: AvroType, hasDebeziumTypes = false): (value: unknown) => Row {
  const misfits = new Misfits();
  const expansion = new Expansion<AvroType>();

  function conversionOf(type: AvroType, path: string): Conversion<unknown> {
    const ofDebezium = hasDebeziumTypes && path !== '' && debeziumConversion(type, path, misfits);
    if (ofDebezium)
      return { ...(ofDebezium as Conversion<unknown>), shape: { ...ofDebezium.shape, names: namesOf(type) } };
    const nested =
      type.kind === 'record'
        ? expansion.enter(type, type.fields.length, () => ofRecord(type, path))
        : type.kind === 'union'
          ? ofUnion(type, path)
          : 'items' in type
            ? expansion.enter(type, 1, () => ofCollection(type, conversionOf(type.items, `${path}[]`)))
            : ofPrimitive(type, path);
    const { shape, convert } =
      (nested as Conversion<unknown>) ?? valueConversion('string', (value) => avroToJson(type, value));
    return { shape: type.kind === 'union' ? shape : { ...shape, names: namesOf(type) }, convert };
  }

  function ofRecord(type: AvroRecord, path: string): Conversion<Fields> {
    const { fields } = type;
    const names = namesOf(type);
    const parts = fields.map(({ name, type }) => conversionOf(type, path === '' ? name : `${path}.${name}`));
    const keys = fields.map((_, at) => `f${at}`);
    return {
      shape: {
        kind: 'struct',
        fields: fields.map(({ name, aliases }, at) => ({
          name,
          keys: [name, ...aliases],
          shape: parts[at]!.shape,
          record: names,
        })),
      },
      convert(record) {
        const datums = new Array<Datum>(parts.length);
        for (let at = 0; at < parts.length; at++) datums[at] = parts[at]!.convert(record[keys[at]!]);
        return datums;
      },
    };
  }

  function ofUnion(union: AvroUnion, path: string): Conversion<object | null> | undefined {
    const only = onlyBranch(union);
    if (only !== undefined) {
      const { shape, convert } = conversionOf(only, path);
      return { shape, convert: (value) => (value === null ? null : convert(value)) };
    }
    const branches = union.branches.filter(({ kind }) => kind !== 'null');
    if (branches.length === 0) return valueConversion('string', () => null);
    return expansion.enter(union, branches.length, () => {
      const names = branches.map((branch) => simpleName(branchName(branch)));
      const parts = branches.map((branch, at) => conversionOf(branch, `${path}.${names[at]}`));
      // An alias does not count where it is the name of another branch.
      const taken = new Set(branches.map(branchName));
      const fields = parts.map(({ shape }) =>
        branchField({ ...shape, names: shape.names!.filter((name, at) => at === 0 || !taken.has(name)) }),
      );
      const convert = (value: object | null): Datum => {
        if (value === null) return null;
        const [index, inner] = branchOf(value);
        return branches.map((branch, at) => (branch === union.branches[index] ? parts[at]!.convert(inner) : null));
      };
      return { shape: { kind: 'struct', fields, isUnion: true }, convert };
    });
  }

  function ofPrimitive(type: AvroType, path: string): Conversion {
    const time = timeMeaningOf(type);
    if (time?.kind === 'date') return valueConversion('date', checkedInt);
    if (time !== undefined && time.digits < 9) {
      const factor = time.digits === 3 ? 1000 : 1;
      return valueConversion(
        time.kind === 'time' ? 'long' : time.kind,
        (count: number | bigint) => scaledLong(count, factor) ?? misfits.add(path, `${count}`),
      );
    }
    if (time !== undefined && time.kind !== 'time')
      return { shape: { kind: 'value', type: 'long', nanosOf: time.kind }, convert: (count) => count };
    switch (type.kind) {
      case 'enum':
        return valueConversion('string', (index: number) => symbolOf(type, index));
      case 'bytes':
      case 'fixed':
        return ofBytes(type, path);
      case 'int':
        return valueConversion('int', checkedInt);
      default:
        return valueConversion(type.kind === 'null' ? 'string' : (type.kind as 'long'), (value: Datum) => value);
    }
  }

  function ofBytes(type: AvroType, path: string): Conversion<Buffer> {
    if (isUuid(type)) return valueConversion('string', (bytes) => uuidOf(type, bytes)!);
    const decimal = avroDecimalOf(type);
    if (decimal === undefined) return valueConversion('binary', (bytes) => bytes);
    const { precision, scale } = decimal;
    if (precision > PRECISION_MAX)
      return valueConversion('string', (bytes) => decimalText(fromBigEndian(bytes), scale));
    const limit = 10n ** BigInt(precision);
    const smallLimit = Number(limit);
    return valueConversion(`decimal(${precision},${scale})`, (bytes) => {
      const isSmall = bytes.length > 0 && bytes.length <= SMALL_INTEGER_BYTES;
      const unscaled = isSmall ? bytes.readIntBE(0, bytes.length) : fromBigEndian(bytes);
      const fits =
        typeof unscaled === 'number' ? Math.abs(unscaled) < smallLimit : unscaled < limit && unscaled > -limit;
      return fits ? unscaled : misfits.add(path, decimalText(BigInt(unscaled), scale));
    });
  }

  const isRecord = root.kind === 'record' && root.fields.length > 0;
  const { shape, convert } = conversionOf(root, isRecord ? '' : 'value');
  const rowShape = isRecord ? (shape as StructShape) : singleColumn(shape);
  const isUnion = shape.kind === 'struct' && shape.isUnion === true;
  const branchShapes = isUnion ? shape.fields.map((branch) => singleColumn({ ...shape, fields: [branch] })) : [];
  return (value) => {
    // A record that failed may have left some.
    misfits.take();
    const datum = convert(value);
    if (isUnion) {
      const at = Math.max(0, (datum as Datum[] | null)?.findIndex((branch) => branch !== null) ?? 0);
      return { shape: branchShapes[at]!, fields: [datum && [(datum as Datum[])[at]!]], rest: misfits.take() };
    }
    return { shape: rowShape, fields: isRecord ? (datum as Datum[]) : [datum], rest: misfits.take() };
  };
}

/** A widened branch keeps its column, as a renamed one does. */
function namesOf(type: AvroType): string[] {
  if ('name' in type) return [type.name, ...type.aliases];
  return [type.kind, ...(type.kind === 'long' ? ['int'] : type.kind === 'double' ? ['float'] : [])];
}

function ofCollection({ kind }: AvroType, { shape, convert }: Conversion<unknown>): Conversion<readonly Fields[]> {
  if (kind === 'array') return { shape: { kind: 'list', element: shape }, convert: (items) => items.map(convert) };
  return {
    shape: { kind: 'map', key: 'string', value: shape },
    convert(entries) {
      const pairs: Datum[] = [];
      // Readers of Parquet reject a key that occurs twice. In Avro, the last one counts.
      const last = entries.length > 1 ? new Map(entries.map((entry) => [entry.f0, entry])).values() : entries;
      for (const { f0, f1 } of last) pairs.push(f0 as string, convert(f1));
      return pairs;
    },
  };
}
