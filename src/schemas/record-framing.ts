/**
 * How a record names the schema of its key or value, as Confluent's serializers write it:
 *
 *     in the value:  0x00 | id int32 | payload
 *     in the header __value_schema_id, which comes first:  0x01 | GUID | Protobuf's message indexes
 */
import { guidText } from '../std/guid-text.ts';

const ID_BYTES = 5;
const GUID_BYTES = 17;

export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const;

/** The topic configs that name the Protobuf message of a record without indexes. */
export const MESSAGE_CONFIGS = { key: 'iceberg.key.message', value: 'iceberg.schema.message' } as const;

export type RecordPart = keyof typeof SCHEMA_ID_HEADERS;

/** Chooses among the messages of a Protobuf file. */
export interface MessageChoice {
  /** With or without its package. */
  readonly name: string | undefined;
  /** Where the user gives the name. */
  readonly setting: string;
}

/** An id, or a GUID. */
export type SchemaKey = number | string;

export interface FramedPayload {
  readonly schema: SchemaKey;
  readonly payload: Uint8Array;
}

/** Undefined if the record names no schema. */
export function readFraming(bytes: Uint8Array, header?: Uint8Array | null): FramedPayload | undefined {
  const named = header ? readPrefix(header) : undefined;
  if (named === undefined) return bytes[0] === 0 ? readPrefix(bytes) : undefined;
  return { schema: named.schema, payload: named.payload.length === 0 ? bytes : Buffer.concat([named.payload, bytes]) };
}

export function withFraming(id: number, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.concat([Buffer.alloc(ID_BYTES), payload]);
  bytes.writeInt32BE(id, 1);
  return bytes;
}

function readPrefix(bytes: Uint8Array): FramedPayload | undefined {
  if (bytes[0] === 0 && bytes.length >= ID_BYTES) {
    const id = (bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!;
    return { schema: id, payload: bytes.subarray(ID_BYTES) };
  }
  if (bytes[0] !== 1 || bytes.length < GUID_BYTES) return undefined;
  return { schema: guidText(bytes.subarray(1, GUID_BYTES)), payload: bytes.subarray(GUID_BYTES) };
}
