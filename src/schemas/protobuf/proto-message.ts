/** A Protobuf payload in a record: the path to its message within the file, then the message. */
import type { DescFile, DescMessage, JsonValue, Message, Registry } from '@bufbuild/protobuf';
import { create, createRegistry, fromBinary, fromJson, toBinary, toJson } from '@bufbuild/protobuf';
import { isReflectList, isReflectMap, isReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { type Any, AnySchema, BytesValueSchema } from '@bufbuild/protobuf/wkt';
import { messageOf } from '../../std/message-of.ts';
import { isList, isNumber, isObject, type Json } from '../exact-json.ts';
import { SchemaError } from '../schema-error.ts';

/** The last segment of a type's URL names the type. */
const AS_BYTES = '/unknown/google.protobuf.BytesValue';

export interface DecodedMessage {
  readonly type: DescMessage;
  readonly message: Message;
}

export function decodeMessage(file: DescFile, payload: Uint8Array): DecodedMessage {
  const indexed = readIndexes(file, payload);
  try {
    if (indexed !== undefined) return { type: indexed.type, message: fromBinary(indexed.type, indexed.rest) };
  } catch (error) {
    // Indexes of the first message are a zero, with which no message starts.
    if (payload[0] === 0) throw undecodable(error);
  }
  // kafkajs writes no indexes.
  const type = firstMessage(file);
  try {
    return { type, message: fromBinary(type, payload) };
  } catch (error) {
    throw undecodable(error);
  }
}

/** Encodes the file's first message. */
export function encodeMessage(file: DescFile, registry: Registry, json: Json): Uint8Array {
  const type = firstMessage(file);
  try {
    return Buffer.concat([Uint8Array.of(0), toBinary(type, fromJson(type, plain(json), { registry }))]);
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

function firstMessage({ messages: [first] }: DescFile): DescMessage {
  if (first === undefined) throw new SchemaError('The schema defines no message');
  return first;
}

function undecodable(error: unknown): SchemaError {
  return new SchemaError(`The bytes are not Protobuf of this schema: ${messageOf(error)}`);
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
