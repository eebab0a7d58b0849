/** Reads the `{"schema": …, "payload": …}` that Kafka Connect's JsonConverter writes. */
import { isUtf8 } from 'node:buffer';
import { isObject, type Json, jsonText, parseExactJson } from '../exact-json.ts';
import type { Row } from '../row-shape.ts';
import { SchemaError } from '../schema-error.ts';
import { connectRows } from './connect-rows.ts';

const PAYLOAD = ',"payload":';

export class ConnectEnvelopes {
  /** By the text in front of the payload. The schema is most of a record, so it is parsed only once. */
  readonly #rows = new Map<string, (payload: Json) => Row>();

  /** Undefined if the bytes are no such envelope. Throws a {@link SchemaError} if its schema is invalid. */
  toRow(bytes: Uint8Array): Row | undefined {
    if (!isUtf8(bytes)) return undefined;
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
    const start = text.indexOf(PAYLOAD) + PAYLOAD.length;
    const known = text.endsWith('}') ? this.#rows.get(text.slice(0, start)) : undefined;
    const payload = known && jsonIn(text.slice(start, -1));
    return payload === undefined ? this.#parseWhole(text) : known!(payload);
  }

  #parseWhole(text: string): Row | undefined {
    const envelope = text.includes('"payload"') ? jsonIn(text) : undefined;
    if (!isObject(envelope) || Object.keys(envelope).length !== 2) return undefined;
    const { schema, payload } = envelope;
    if (!isObject(schema) || payload === undefined) return undefined;
    const front = `{"schema":${jsonText(schema)}${PAYLOAD}`;
    if (!this.#rows.has(front)) this.#rows.set(front, connectRows(schema));
    return this.#rows.get(front)!(payload);
  }
}

function jsonIn(text: string): Json | undefined {
  try {
    return parseExactJson(text, 'The value');
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
}
