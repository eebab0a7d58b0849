/** Records as text for a browser. JSON is never parsed, so 64-bit numbers and the order of keys stay as written. */
import { isUtf8 } from 'node:buffer';
import type { DecodedRecord, SchemaNote } from '../../client/schemas/record-decoder.ts';
import { isJson } from '../../std/is-json.ts';
import type { RecordFilter } from './record-filter.ts';

export interface RecordRow {
  readonly partition: number;
  readonly offset: number;
  readonly timeMs: number;
  readonly isTransactional: true | undefined;
  /** One-line excerpts around the match. */
  readonly key: string | null;
  readonly value: string | null;
  /** That of the value. */
  readonly schema?: SchemaNote | undefined;
}

export interface Excerpt {
  readonly text: string;
  readonly isText: boolean;
  readonly bytes: number;
  readonly isCut: boolean;
}

const LINE_BYTES = 240;
const BEFORE_MATCH_BYTES = 20;
const DUMP_WIDTH = 8;

export function recordRow(
  partition: number,
  { offset, timestamp, key, value, isTransactional, decoding }: DecodedRecord,
  filter: RecordFilter,
): RecordRow {
  return {
    partition,
    offset,
    timeMs: timestamp,
    isTransactional,
    key: key && lineOf(key, filter),
    value: value && lineOf(value, filter),
    schema: decoding?.value,
  };
}

function lineOf(bytes: Uint8Array, filter: RecordFilter): string {
  return lineFrom(bytes, Math.max(0, filter.indexIn(bytes) - BEFORE_MATCH_BYTES));
}

export function lineFrom(bytes: Uint8Array, from: number): string {
  const part = bytes.subarray(from, from + LINE_BYTES);
  const text = textIn(bytes, from, from + LINE_BYTES) ?? `${hex(part.subarray(0, 4))} ${printable(part)}`;
  return from === 0 ? text : `…${text}`;
}

/** The first `bytesMax` bytes, as text or as a hex dump. */
export function excerptOf(bytes: Uint8Array | null, bytesMax: number): Excerpt | null {
  if (bytes === null) return null;
  const text = textIn(bytes, 0, bytesMax);
  return {
    text: text ?? dump(bytes.subarray(0, bytesMax)),
    isText: text !== undefined,
    bytes: bytes.length,
    isCut: bytes.length > bytesMax,
  };
}

/** Whether the bytes are a JSON object or array. Their start cannot tell, because a log can begin like an array. */
export function isJsonDocument(bytes: Uint8Array | null): boolean {
  const text = (bytes && textIn(bytes, 0, bytes.length)) ?? '';
  return /^\s*[{[]/.test(text) && isJson(text);
}

/** Cuts at character boundaries. Undefined for binary data: invalid UTF-8, or text with control characters. */
function textIn(bytes: Uint8Array, from: number, to: number): string | undefined {
  const boundary = (at: number): number =>
    [at, at - 1, at - 2, at - 3].find((i) => i <= 0 || (bytes[i] ?? 0) >> 6 !== 2) ?? at;
  const part = bytes.subarray(boundary(from), boundary(to));
  const text = isUtf8(part) ? Buffer.from(part).toString() : undefined;
  return text === undefined || /[^\P{Cc}\t\n\r]/u.test(text) ? undefined : text;
}

function dump(bytes: Uint8Array): string {
  return Array.from({ length: Math.ceil(bytes.length / DUMP_WIDTH) }, (_, i) => {
    const line = bytes.subarray(i * DUMP_WIDTH, (i + 1) * DUMP_WIDTH);
    return `${hex(line).padEnd(3 * DUMP_WIDTH)} ${printable(line)}`;
  }).join('\n');
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('hex')
    .replace(/..(?!$)/g, '$& ');
}

function printable(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]/g, '·');
}
