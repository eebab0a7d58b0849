/** The fields of a Protobuf message that its schema lacks. Only their numbers and wire types are known. */
import type { Registry, UnknownField } from '@bufbuild/protobuf';
import { isReflectList, isReflectMap, isReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { type Any, AnySchema, anyUnpack } from '@bufbuild/protobuf/wkt';
import { type DecodedMessage, messageJson } from './proto-message.ts';

/** The member of a row's rest, or of a decoded value, that has them. */
export const UNKNOWN = '@unknown';

/** Returns JSON such as `{"lines[0].3":[{"varint":"7"}]}`, or undefined if there are none. */
export function unknownFieldsJson(
  { type, message }: DecodedMessage,
  registry: Registry,
  extensions: 'included' | 'omitted',
): string | undefined {
  const found: Record<string, object[]> = {};
  const visit = (value: unknown, path: string): void => {
    if (isReflectList(value) || isReflectMap(value))
      for (const [key, item] of value.entries()) visit(item, `${path}[${key}]`);
    if (!isReflectMessage(value)) return;
    const prefix = path === '' ? '' : `${path}.`;
    for (const field of value.getUnknown() ?? []) {
      if (extensions === 'omitted' && registry.getExtensionFor(value.desc, field.no) !== undefined) continue;
      found[prefix + field.no] ??= [];
      found[prefix + field.no]!.push(wireValue(field));
    }
    const packed = value.desc.typeName === AnySchema.typeName ? anyUnpack(value.message as Any, registry) : undefined;
    if (packed !== undefined) visit(reflect(registry.getMessage(packed.$typeName)!, packed, false), path);
    for (const field of value.fields) {
      if (field.message === undefined || /^google\.protobuf\.(?:Struct|Value|ListValue)$/.test(field.message.typeName))
        continue;
      if (value.isSet(field)) visit(value.get(field), prefix + field.name);
    }
  };
  visit(reflect(type, message, false), '');
  return Object.keys(found).length === 0 ? undefined : JSON.stringify(found);
}

/** Protobuf's JSON format shows extensions, but has no place for unknown fields. */
export function wholeMessageJson(decoded: DecodedMessage, registry: Registry): string {
  const json = messageJson(decoded, registry);
  const unknown = unknownFieldsJson(decoded, registry, 'omitted');
  if (unknown === undefined) return json;
  const members = json.startsWith('{') ? json.slice(1, -1) : `"value":${json}`;
  return `{${members}${members && ','}"${UNKNOWN}":${unknown}}`;
}

function wireValue({ wireType, data }: UnknownField): object {
  const reader = new BinaryReader(data);
  switch (wireType) {
    case WireType.Varint:
      // The decoder skips a varint of any length, but reads only ten bytes.
      return data.length > 10 ? { invalid: Buffer.from(data).toString('base64') } : { varint: `${reader.int64()}` };
    case WireType.Bit32:
      return { fixed32: `${reader.fixed32()}` };
    case WireType.Bit64:
      return { fixed64: `${reader.fixed64()}` };
    case WireType.LengthDelimited:
      return { bytes: Buffer.from(reader.bytes()).toString('base64') };
    default:
      return { group: Buffer.from(data).toString('base64') };
  }
}
