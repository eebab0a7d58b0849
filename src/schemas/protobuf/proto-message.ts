/** A Protobuf payload in a record: the path to its message within the file, then the message. */
import type { DescFile, DescMessage, JsonValue, Message, Registry } from '@bufbuild/protobuf';
import { create, createRegistry, fromBinary, fromJson, toBinary, toJson } from '@bufbuild/protobuf';
import { isReflectList, isReflectMap, isReflectMessage, nestedTypes, reflect } from '@bufbuild/protobuf/reflect';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type Any, AnySchema, BytesValueSchema, EmptySchema } from '@bufbuild/protobuf/wkt';
import { messageOf } from '../../std/message-of.ts';
import { isList, isNumber, isObject, type Json } from '../exact-json.ts';
import type { MessageChoice } from '../record-framing.ts';
import { SchemaError, UnnamedMessageError } from '../schema-error.ts';

/** The last segment of a type's URL names the type. */
const AS_BYTES = '/unknown/google.protobuf.BytesValue';
/** The tag of field 1. A payload that starts with a lower byte has indexes. */
const TAG_MIN = 8;
const NAMES_SHOWN_MAX = 10;

const messagesByName = new WeakMap<DescFile, ReadonlyMap<string, DescMessage>>();

export interface DecodedMessage {
  readonly type: DescMessage;
  readonly message: Message;
}

/** `choice` is for a payload without indexes, as kafkajs writes it. */
export function decodeMessage(file: DescFile, payload: Uint8Array, choice?: MessageChoice): DecodedMessage {
  const indexed = readIndexes(file, payload);
  if (payload[0]! < TAG_MIN) {
    if (indexed === undefined) throw new SchemaError('The message indexes name no message of the schema');
    return decodeAs(indexed.type, indexed.rest);
  }
  // The indexes of a message that is nested four deep start like a field.
  if (indexed !== undefined && fits(indexed.type, indexed.rest)) {
    if (!fits(EmptySchema, payload) || namedMessage(file, choice) === indexed.type)
      return decodeAs(indexed.type, indexed.rest);
  } else if (choice?.name === undefined && file.messages.length <= 1) return decodeAs(firstMessage(file), payload);
  return decodeAs(namedMessage(file, choice), payload);
}

/** Every field is unknown in the result. Undefined if the bytes are not Protobuf. */
export function decodeUnnamed(payload: Uint8Array): DecodedMessage | undefined {
  return fits(EmptySchema, payload) ? decodeAs(EmptySchema, payload) : undefined;
}

/** Encodes the chosen message, or else the file's first. */
export function encodeMessage(file: DescFile, registry: Registry, json: Json, choice?: MessageChoice): Uint8Array {
  const type = choice?.name === undefined ? firstMessage(file) : namedMessage(file, choice);
  try {
    return Buffer.concat([indexesOf(type), toBinary(type, fromJson(type, plain(json), { registry }))]);
  } catch (error) {
    throw new SchemaError(messageOf(error));
  }
}

/** In Protobuf's JSON format. An Any of an unknown type has its bytes in `value`. */
export function messageJson({ type, message }: DecodedMessage, registry: Registry): string {
  const write = (types: Registry): string =>
    JSON.stringify(toJson(type, message, { registry: types, useProtoFieldName: true, alwaysEmitImplicit: true }));
  try {
    return write(registry);
  } catch {
    wrapUnknownAny(reflect(type, message), registry);
  }
  try {
    return write(createRegistry(registry, BytesValueSchema)).replaceAll(`${AS_BYTES}"`, '"');
  } catch (error) {
    throw new SchemaError(messageOf(error));
  }
}

function wrapUnknownAny(value: unknown, registry: Registry): void {
  if (isReflectList(value) || isReflectMap(value)) for (const item of value.values()) wrapUnknownAny(item, registry);
  if (!isReflectMessage(value)) return;
  if (value.desc.typeName === AnySchema.typeName) {
    const any = value.message as Any;
    if (registry.getMessage(any.typeUrl.slice(any.typeUrl.lastIndexOf('/') + 1)) !== undefined) return;
    any.typeUrl += AS_BYTES;
    any.value = toBinary(BytesValueSchema, create(BytesValueSchema, { value: any.value }));
  }
  for (const field of value.fields) if (value.isSet(field)) wrapUnknownAny(value.get(field), registry);
}

/** The indexes are zigzag varints: their count, then one for each level. They count the entry messages of maps too. */
function readIndexes(file: DescFile, payload: Uint8Array): { type: DescMessage; rest: Uint8Array } | undefined {
  let at = 0;
  const next = (): number => {
    const low = payload[at++] ?? 1;
    return (low < 0x80 ? low : low - 0x80 + 0x80 * (payload[at++] ?? Number.NaN)) / 2;
  };
  const count = next();
  if (count === 0) return { type: firstMessage(file), rest: payload.subarray(at) };
  if (!Number.isInteger(count)) return undefined;
  let type = file.messages[next()];
  for (let level = 1; level < count && type !== undefined; level++) {
    const named = type.proto.nestedType[next()];
    type = type.nestedMessages.find(({ proto }) => proto === named);
  }
  return type && { type, rest: payload.subarray(at) };
}

function indexesOf(type: DescMessage): Uint8Array {
  if (type === type.file.messages[0]) return Uint8Array.of(0);
  const pathOf = ({ parent, proto, file }: DescMessage): number[] =>
    parent ? [...pathOf(parent), parent.proto.nestedType.indexOf(proto)] : [file.proto.messageType.indexOf(proto)];
  const path = pathOf(type);
  return [path.length, ...path].reduce((writer, index) => writer.sint32(index), new BinaryWriter()).finish();
}

function namedMessage(file: DescFile, choice: MessageChoice | undefined): DescMessage {
  if (!messagesByName.has(file)) {
    const messages = [...nestedTypes(file)].filter((type) => type.kind === 'message');
    messagesByName.set(file, new Map(messages.map((type) => [type.typeName, type])));
  }
  const byName = messagesByName.get(file)!;
  const name = choice?.name;
  const found = name && (byName.get(name) ?? byName.get(`${file.proto.package}.${name}`));
  if (found) return found;
  const names = [...byName.keys()].slice(0, NAMES_SHOWN_MAX).join(', ') + (byName.size > NAMES_SHOWN_MAX ? ', …' : '');
  const problem = name === undefined ? 'The record does not say which message it is' : `There is no message ${name}`;
  throw new UnnamedMessageError(
    choice === undefined ? problem : `${problem}. Set ${choice.setting} to one of ${names}`,
  );
}

function firstMessage({ messages: [first] }: DescFile): DescMessage {
  if (first === undefined) throw new SchemaError('The schema defines no message');
  return first;
}

function decodeAs(type: DescMessage, bytes: Uint8Array): DecodedMessage {
  try {
    return { type, message: fromBinary(type, bytes) };
  } catch (error) {
    throw new SchemaError(`The bytes are not Protobuf of this schema: ${messageOf(error)}`);
  }
}

function fits(type: DescMessage, bytes: Uint8Array): boolean {
  try {
    fromBinary(type, bytes);
    return true;
  } catch {
    return false;
  }
}

/** Integers that a double would round become strings, which Protobuf's JSON format takes for every number. */
function plain(json: Json): JsonValue {
  if (isNumber(json)) {
    const number = Number(json.value);
    return /^-?\d+$/.test(json.value) && !Number.isSafeInteger(number) ? json.value : number;
  }
  if (isList(json)) return json.map(plain);
  return isObject(json) ? Object.fromEntries(Object.entries(json).map(([key, value]) => [key, plain(value!)])) : json;
}
