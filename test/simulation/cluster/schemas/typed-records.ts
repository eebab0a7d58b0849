/** Avro records of an evolving schema. Each key is the JSON of the row that the value must become. */
import { isDeepStrictEqual } from 'node:util';
import avsc from 'avsc';
import type { LogRecord } from '../../../../src/kafka-protocol/records.ts';
import type { Cell, Row } from '../../../../src/parquet/parquet-reader.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';

export const TYPED = 'typed';
const UNREADABLE = 'unreadable';

const optional = (name: string, type: object | string): object => ({ name, type: ['null', type], default: null });
const record = (name: string, fields: readonly object[]): object => ({ type: 'record', name, fields });
const lines = (...more: object[]): object =>
  optional('lines', { type: 'array', items: record('Line', [{ name: 'sku', type: 'string' }, ...more]) });
const serial = (type: string): object => ({ name: 'serial', type });

/** Each can read the one before: it adds a nested column, widens one, adds a field inside a list, or drops a field. */
export const GENERATIONS: readonly object[] = [
  [serial('int'), optional('note', 'string')],
  [serial('int'), optional('note', 'string'), lines()],
  [serial('long'), optional('note', 'string'), lines()],
  [serial('long'), optional('note', 'string'), lines(optional('count', 'int'))],
  [serial('long'), lines(optional('count', 'int'))],
].map((fields) => record('Order', fields));

const TYPES = GENERATIONS.map((schema) => avsc.Type.forSchema(schema as avsc.Schema));

export function typedRecord(
  serial: number,
  { generation, id }: { readonly generation: number; readonly id: number },
  random: SeededRandom,
): { key: Buffer; value: Buffer } {
  const framed = (schemaId: number, payload: Buffer): Buffer =>
    Buffer.concat([Buffer.of(0), Buffer.from(Int32Array.of(schemaId).buffer).swap32(), payload]);
  const row = {
    serial,
    ...(generation < 4 && random.chance(0.5) && { note: `note ${serial}` }),
    ...(generation > 0 && {
      lines: Array.from({ length: random.below(3) }, (_, at) => ({
        sku: `sku ${at}`,
        ...(generation > 2 && random.chance(0.5) && { count: at }),
      })),
    }),
  };
  const payload = TYPES[generation]!.toBuffer(row);
  if (!random.chance(0.03)) return { key: Buffer.from(JSON.stringify(row)), value: framed(id, payload) };
  const value = random.pick([framed(id, payload.subarray(0, -1)), framed(2 ** 30, payload), Buffer.from('text')]);
  return { key: Buffer.from(UNREADABLE), value };
}

export function isUnreadable({ key }: LogRecord): boolean {
  return `${Buffer.from(key!)}` === UNREADABLE;
}

export function schemaIdOf({ value }: LogRecord): number {
  return Buffer.from(value!).readInt32BE(1);
}

export function isTypedRowOf(record: LogRecord, row: Row): boolean {
  if (isUnreadable(record) || row._kafka_schema_id !== schemaIdOf(record)) return false;
  return isDeepStrictEqual(plain(row), JSON.parse(`${Buffer.from(record.key!)}`));
}

/** Without nulls and the record's own columns. */
function plain(cell: Cell): unknown {
  if (typeof cell === 'bigint') return Number(cell);
  if (cell instanceof Uint8Array) return `${Buffer.from(cell)}`;
  if (Array.isArray(cell)) return cell.map(plain);
  if (typeof cell !== 'object' || cell === null) return cell;
  const fields = Object.entries(cell).filter(([name, value]) => value !== null && !name.startsWith('_kafka_'));
  return Object.fromEntries(fields.map(([name, value]) => [name, plain(value)]));
}
