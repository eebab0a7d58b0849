/** Record values encode a number: as text, or mostly as an object if the topic is exported in JSON mode. */
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { decodeValue, encodeValue } from '../../chaos/clients/keys.ts';

/** The field that is a number in some records and a text in others. */
export const MIXED_FIELD = 'amount';
const PLAIN = 0.1;

export type RecordFields = Readonly<Record<string, string | number>>;

/** About `sizeBytes` long. */
export function encodeRecordValue(
  value: number,
  sizeBytes: number,
  { random, mode }: { readonly random: SeededRandom; readonly mode: TableMode },
): Buffer {
  if (mode === 'raw' || random.chance(PLAIN)) return encodeValue(value, sizeBytes);
  const amount = random.pick([{}, { [MIXED_FIELD]: value }, { [MIXED_FIELD]: value }, { [MIXED_FIELD]: 'many' }]);
  return Buffer.from(JSON.stringify({ value, ...amount, filling: 'x'.repeat(sizeBytes) }));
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
