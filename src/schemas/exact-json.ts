/** JSON whose numbers keep their text. `JSON.parse` would round a default of 2^63 - 1. */
import { LosslessNumber, parse } from 'lossless-json';
import { messageOf } from '../std/message-of.ts';
import { SchemaError } from './schema-error.ts';

export type Json = null | boolean | string | LosslessNumber | readonly Json[] | JsonObject;

export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

/** How deeply types or messages may be nested. */
export const NESTING_MAX = 100;
/** A record inside a union takes four levels of JSON. */
const JSON_NESTING_MAX = 4 * NESTING_MAX + 10;
const STRINGS_AND_BRACKETS = /"[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{}]/gs;

export function parseExactJson(text: string, what: string): Json {
  let depth = 0;
  for (const [token] of text.matchAll(STRINGS_AND_BRACKETS)) {
    if (token === '}' || token === ']') depth--;
    else if (token[0] !== '"' && ++depth > JSON_NESTING_MAX) throw tooDeep(what);
  }
  try {
    return parse(text.replace(/^\ufeff/, ''), null, { onDuplicateKey: ({ newValue }) => newValue }) as Json;
  } catch (error) {
    throw new SchemaError(`${what} is not valid JSON: ${messageOf(error).slice(0, 200)}`);
  }
}

export function tooDeep(what: string): SchemaError {
  return new SchemaError(`${what} is nested more than ${NESTING_MAX} levels deep`);
}

/** Without white space. Members that are undefined are left out. */
export function jsonText(value: Json, sortsKeys = false): string {
  if (isNumber(value)) return value.value;
  if (isList(value)) return `[${value.map((item) => jsonText(item, sortsKeys)).join(',')}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  if (sortsKeys) keys.sort();
  return `{${keys.map((key) => `${JSON.stringify(key)}:${jsonText(value[key]!, sortsKeys)}`).join(',')}}`;
}

/** For messages. */
export function shortJson(value: Json | undefined): string {
  const text = value === undefined ? 'nothing' : jsonText(value);
  return text.length > 60 ? `${text.slice(0, 59)}…` : text;
}

export function jsonNumber(value: number | bigint | string): LosslessNumber {
  return new LosslessNumber(`${value}`);
}

export function isNumber(value: unknown): value is LosslessNumber {
  return value instanceof LosslessNumber;
}

export function isList(value: unknown): value is readonly Json[] {
  return Array.isArray(value);
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !isList(value) && !isNumber(value);
}

/** Unlike `object[key]`, it finds nothing for a key such as `constructor`. */
export function memberOf(object: Json | undefined, key: string): Json | undefined {
  return isObject(object) && Object.hasOwn(object, key) ? object[key] : undefined;
}
