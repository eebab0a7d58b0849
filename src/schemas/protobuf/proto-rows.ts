/** Turns decoded Protobuf messages into rows. docs/schemas.md has the table of types. */
import { type DescField, type DescMessage, type Registry, ScalarType } from '@bufbuild/protobuf';
import { type ReflectList, type ReflectMap, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { FeatureSet_FieldPresence, isWrapperDesc } from '@bufbuild/protobuf/wkt';
import type { ValueType } from '../../std/column-types.ts';
import { parseDate } from '../../std/parse-time.ts';
import type { Conversion, Datum, Row, StructShape } from '../row-shape.ts';
import { Expansion, Misfits, scaledLong, singleColumn, valueConversion } from '../row-shape.ts';
import { type DecodedMessage, messageJson } from './proto-message.ts';
import { UNKNOWN, unknownFieldsJson } from './unknown-fields.ts';

const SCALARS: Readonly<Record<ScalarType, ValueType>> = {
  [ScalarType.BOOL]: 'boolean',
  [ScalarType.BYTES]: 'binary',
  [ScalarType.DOUBLE]: 'double',
  [ScalarType.FIXED32]: 'long',
  [ScalarType.FIXED64]: 'decimal(20,0)',
  [ScalarType.FLOAT]: 'float',
  [ScalarType.INT32]: 'int',
  [ScalarType.INT64]: 'long',
  [ScalarType.SFIXED32]: 'int',
  [ScalarType.SFIXED64]: 'long',
  [ScalarType.SINT32]: 'int',
  [ScalarType.SINT64]: 'long',
  [ScalarType.STRING]: 'string',
  [ScalarType.UINT32]: 'long',
  [ScalarType.UINT64]: 'decimal(20,0)',
};
const AS_JSON = /^google\.protobuf\.(?:Any|Struct|Value|ListValue)$/;

export function protoRows(registry: Registry): (decoded: DecodedMessage) => Row {
  const readers = new Map<DescMessage, (message: ReflectMessage) => Row>();
  return ({ type, message }) => {
    if (!readers.has(type)) readers.set(type, rowsOf(type, registry));
    return readers.get(type)!(reflect(type, message, false));
  };
}

/** In a oneof, a default would hide which member is set. */
function hasDefault(field: DescField): boolean {
  const isSingle = field.fieldKind === 'scalar' || field.fieldKind === 'enum';
  return isSingle && field.oneof === undefined && field.getDefaultValue() !== undefined;
}

function rowsOf(root: DescMessage, registry: Registry): (message: ReflectMessage) => Row {
  const misfits = new Misfits();
  const expansion = new Expansion<DescMessage>();
  /** Saves most rows a second walk of their message. */
  let mayHaveUnknown = false;

  function ofMessage(type: DescMessage, path: string): Conversion<ReflectMessage> {
    const known = ofWellKnown(type, path);
    const isExtensible = !AS_JSON.test(type.typeName) || type.name === 'Any';
    const size = AS_JSON.test(type.typeName) ? 0 : type.fields.length;
    return (
      known ??
      expansion.enter(type, size, () => ofFields(type.fields, path)) ??
      valueConversion('string', ({ message }) => {
        mayHaveUnknown ||= isExtensible;
        return messageJson({ type, message }, registry);
      })
    );
  }

  function ofFields(fields: readonly DescField[], path: string): Conversion<ReflectMessage> {
    const parts = fields.map((field) => ofField(field, path === '' ? field.name : `${path}.${field.name}`));
    const isNullable = fields.map(
      (field) => field.presence !== FeatureSet_FieldPresence.IMPLICIT && !hasDefault(field),
    );
    return {
      shape: {
        kind: 'struct',
        fields: fields.map(({ name, number, parent }, at) => ({
          name,
          keys: [`#${parent.typeName}:${number}`],
          shape: parts[at]!.shape,
        })),
      },
      convert(message) {
        mayHaveUnknown ||= message.getUnknown() !== undefined;
        return fields.map((field, at) =>
          isNullable[at] && !message.isSet(field) ? null : parts[at]!.convert(message.get(field)),
        );
      },
    };
  }

  function ofField(field: DescField, path: string): Conversion<unknown> {
    const isRepeated = field.fieldKind === 'list' || field.fieldKind === 'map';
    const single = ofValue(field, isRepeated ? `${path}[]` : path) as Conversion<unknown>;
    const { shape, convert } = single;
    if (field.fieldKind === 'list') {
      return { shape: { kind: 'list', element: shape }, convert: (list) => Array.from(list as ReflectList, convert) };
    }
    if (field.fieldKind !== 'map') return single;
    return {
      shape: { kind: 'map', key: SCALARS[field.mapKey], value: shape },
      convert: (map) => [...(map as ReflectMap)].flatMap(([key, value]) => [key as Datum, convert(value)]),
    };
  }

  function ofValue({ message, enum: names, scalar }: DescField, path: string): Conversion {
    if (message !== undefined) return ofMessage(message, path);
    if (names === undefined) return valueConversion(SCALARS[scalar!], (value: Datum) => value);
    return valueConversion('string', (number: number) => names.value[number]?.name ?? `${number}`);
  }

  function ofWellKnown(type: DescMessage, path: string): Conversion<ReflectMessage> | undefined {
    const converted = (to: ValueType, convert: (...parts: never[]) => Datum | undefined): Conversion<ReflectMessage> =>
      valueConversion(to, (message) => {
        mayHaveUnknown ||= message.getUnknown() !== undefined;
        const parts = type.fields.map((field) => message.get(field) as never);
        return (
          convert(...parts) ?? misfits.add(path, `{${type.fields.map(({ name }, at) => `"${name}":${parts[at]}`)}}`)
        );
      });
    if (isWrapperDesc(type)) return converted(SCALARS[type.fields[0].scalar], (value: Datum) => value);
    switch ((type as DescMessage).typeName) {
      case 'google.protobuf.Timestamp':
        return converted('timestamptz', (seconds: bigint, nanos: number) =>
          scaledLong(seconds, 1e6, Math.floor(nanos / 1000)),
        );
      case 'google.protobuf.Duration':
        return converted('long', (seconds: bigint, nanos: number) => scaledLong(seconds, 1e9, nanos));
      case 'google.type.Date':
        return converted('date', (...parts: number[]) =>
          parseDate(parts.map((part, at) => `${part}`.padStart(at === 0 ? 4 : 2, '0')).join('-')),
        );
      default:
        return undefined;
    }
  }

  const { shape, convert } = ofMessage(root, '');
  const isStruct = shape.kind === 'struct';
  const rowShape: StructShape = isStruct ? shape : singleColumn(shape);
  return (message) => {
    // A record that failed may have left some.
    misfits.take();
    mayHaveUnknown = false;
    const datum = convert(message);
    const unknown = mayHaveUnknown && unknownFieldsJson({ type: root, message: message.message }, registry, 'included');
    if (unknown) misfits.add(UNKNOWN, unknown);
    return { shape: rowShape, fields: isStruct ? (datum as Datum[]) : [datum], rest: misfits.take() };
  };
}
