/**
 * Converts a record to one line of JSON and back, byte for byte. A key or value that is a one-line JSON object or array
 * is copied as text, because parsing it would round 64-bit numbers.
 */
import { textOf } from '../../client/bytes-as-text.ts';
import { partsOf } from '../../client/json-parts.ts';
import type { OutgoingRecord } from '../../client/outgoing-record.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { isJson } from '../../std/is-json.ts';

/** The members of an object, as raw JSON text. */
type Members = ReadonlyMap<string, string>;

const RECORD_FIELDS = ['key', 'keyBase64', 'value', 'valueBase64', 'headers', 'timestamp'];
/** A record's original location does not determine its destination. */
const IGNORED_FIELDS = ['topic', 'partition', 'offset', 'broker', 'tstype'];
/** The names that `kcat -J` uses. */
const ALIASES: Readonly<Record<string, string>> = { payload: 'value', ts: 'timestamp' };

/** Throws an error that names the field. */
export function recordFromJson(line: Uint8Array, nowMs: number): OutgoingRecord {
  const text = textOf(line)?.trim() ?? '';
  if (text.startsWith('[')) throw new Error("Expected a JSON object on each line. Split an array with jq -c '.[]'");
  if (!text.startsWith('{') || !isJson(text))
    throw new Error('Expected a JSON object on each line, such as {"key":"a","value":"b"}');
  const members = membersOf(text);
  for (const [alias, name] of Object.entries(ALIASES)) {
    if (members.has(alias) && !members.has(name)) members.set(name, members.get(alias)!).delete(alias);
  }
  const unknown = [...members.keys()].find((name) => !RECORD_FIELDS.includes(name) && !IGNORED_FIELDS.includes(name));
  if (unknown !== undefined)
    throw new Error(
      `Unknown field "${unknown}". Allowed: ${RECORD_FIELDS.join(', ')}. To write each line as a value, omit --input json`,
    );
  if (!members.has('value') && !members.has('valueBase64'))
    throw new Error('"value" is missing; use null for a tombstone');
  const timestamp = Number(members.get('timestamp')?.replace(/^"(-?\d+)"$/, '$1') ?? Math.floor(nowMs));
  if (!Number.isSafeInteger(timestamp) || timestamp < -1)
    throw new Error('"timestamp" must be milliseconds since 1970');
  const headers = headersOf(members.get('headers') ?? '[]');
  return { timestamp, key: bytesOf(members, 'key'), value: bytesOf(members, 'value'), headers };
}

function bytesOf(members: Members, name: string): Uint8Array | null {
  const encoded = members.get(`${name}Base64`);
  if (encoded === undefined) return bytesOfJson(members.get(name) ?? 'null');
  if (members.has(name)) throw new Error(`Specify either "${name}" or "${name}Base64"`);
  const base64: unknown = JSON.parse(encoded);
  const bytes = Buffer.from(String(base64), 'base64');
  if (bytes.toString('base64') !== base64) throw new Error(`"${name}Base64" is not Base64`);
  return bytes;
}

function bytesOfJson(json: string): Uint8Array | null {
  return json === 'null' ? null : Buffer.from(json.startsWith('"') ? JSON.parse(json) : json);
}

/** Also reads an object, as kafkajs has it, and a list of alternating names and values, as kcat prints it. */
function headersOf(json: string): RecordHeader[] {
  const refusal = (): Error => new Error('"headers" must be a list such as [{"key":"a","value":"b"}]');
  if (json === 'null') return [];
  if (!/^[[{]/.test(json)) throw refusal();
  const parts = partsOf(json);
  if (parts[0]?.startsWith('"')) {
    return parts.flatMap((name, at) => {
      if (at % 2 === 1) return [];
      const value = parts[at + 1];
      if (value === undefined || !name.startsWith('"')) throw refusal();
      const values = value.startsWith('[') ? partsOf(value) : [value];
      return values.map((each) => ({ key: JSON.parse(name), value: bytesOfJson(each) }));
    });
  }
  return parts.map((part) => {
    const members = membersOf(part.startsWith('{') ? part : '{}');
    const key: unknown = JSON.parse(members.get('key') ?? 'null');
    if (typeof key !== 'string') throw refusal();
    return { key, value: bytesOf(members, 'value') };
  });
}

function membersOf(object: string): Map<string, string> {
  const parts = partsOf(object);
  const members = new Map<string, string>();
  for (let at = 0; at < parts.length; at += 2) members.set(JSON.parse(parts[at]!), parts[at + 1]!);
  return members;
}
