/** Record values encode a number: as text, or mostly as an object if the topic is exported in JSON mode. */
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { decodeValue, encodeValue } from '../../chaos/clients/keys.ts';

/** The field that is a number in some records and a text in others. */
export const MIXED_FIELD = 'amount';
const PLAIN = 0.1;
/** The lengths are coprime, so every name meets every value. */
const NAMES = ['e', 'E', 'log.level', '_deleted', '_kafka_timestamp_day'];
const VALUES = [
  '10',
  '20',
  '30',
  '12.75',
  '99999999999999.99',
  '9007199254740993',
  '18000000000000000123',
  'true',
  '"5"',
  '"\\ud800"',
  '{"a":[1]}',
];

export type RecordFields = Readonly<Record<string, string | number>>;

/** About `sizeBytes` long. */
export function encodeRecordValue(
  value: number,
  sizeBytes: number,
  { random, mode }: { readonly random: SeededRandom; readonly mode: TableMode },
): Buffer {
  if (mode === 'raw' || random.chance(PLAIN)) return encodeValue(value, sizeBytes);
  const amount = random.pick([{}, { [MIXED_FIELD]: value }, { [MIXED_FIELD]: value }, { [MIXED_FIELD]: 'many' }]);
  const plain = JSON.stringify({ value, ...amount, filling: 'x'.repeat(sizeBytes) });
  return Buffer.from(value % 3 !== 0 ? plain : `${plain.slice(0, -1)},${changingField(value / 3)}}`);
}

function changingField(number: number): string {
  return `"${NAMES[number % NAMES.length]}":${VALUES[number % VALUES.length]}`;
}

export function hasChangingField(fields: RecordFields): boolean {
  return NAMES.some((name) => name in fields);
}

/** −1 for bytes that no workload wrote. */
export function decodeRecordValue(bytes: Uint8Array | null): number {
  const fields = fieldsOf(bytes);
  return fields === undefined ? decodeValue(bytes) : Number(fields.value ?? -1);
}

/** Undefined for a value that is no object. */
export function fieldsOf(bytes: Uint8Array | null): RecordFields | undefined {
  if (bytes === null || bytes[0] !== 0x7b) return undefined;
  try {
    return JSON.parse(Buffer.from(bytes).toString()) as RecordFields;
  } catch {
    return undefined;
  }
}
