import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { fetchedPieces } from '../../client/consumer/fetched-pieces.ts';
import { encodeRecordBatch, type NewRecord } from '../../kafka-protocol/records.ts';
import { indentJson } from './indent-json.ts';
import { RecordFilter } from './record-filter.ts';
import { excerptOf } from './record-row.ts';

const ORDER = {
  key: Buffer.from('customer-39'),
  value: Buffer.from(
    '{"status":"failed","note":"on hold","id":9223372036854775807,"total":1.50,"user":{"zip":"01067","vip":true,"tel":null},"items":[{"sku":"a"},{"sku":"b"}],"tags":["x","y"],"geo.city":"K\\u00f6ln"}',
  ),
  headers: [{ key: 'content-type', value: Buffer.from('application/json') }],
};

/** Goes through the filter for whole batches first, as a search does. */
function finds(filter: RecordFilter, record: Omit<NewRecord, 'timestamp'> = ORDER): boolean {
  const fetched = { records: encodeRecordBatch([{ ...record, timestamp: 0 }]), abortedTransactions: null };
  return [...fetchedPieces(fetched, { topic: 't', partition: 0, from: 0 }, filter.mayMatch)].some(({ records }) =>
    records.some(filter.accepts),
  );
}

it.each([
  ['"status": "failed"', true],
  ['"note": "failed"', false],
  ['content-type: application/json', true],
  ['content-type: failed', false],
  ['failed ', true],
  ['hold customer', true],
  ['hold supplier', false],
  ['"on hold"', true],
  ['"hold on"', false],
  ['…tus":"fai', true],
])('text %j: %s', (text, isFound) => expect(finds(new RecordFilter(text))).toBe(isFound));

it.each([
  ['"declined"', 'The card was declined today'],
  ['“card declined”', 'card declined'],
  ['José', String.raw`{"name":"Jos\u00e9"}`],
  ['JOSÉ', String.raw`{"name":"Jos\u00E9"}`],
  ['"name": "José"', String.raw`{"name":"Jos\u00e9"}`],
  ['a😀', String.raw`["a\ud83d\ude00"]`],
  ['https://a.example/b?c&d', String.raw`["https:\/\/a.example\/b?c\u0026d"]`],
  [String.raw`C:\temp`, String.raw`["C:\\temp"]`],
  [String.raw`Jos\u00e9`, String.raw`["Jos\u00e9"]`],
  ['5"', String.raw`["5\" disk"]`],
])('finds %s in %s', (text, value) => {
  expect(finds(new RecordFilter(text), { value: Buffer.from(value) })).toBe(true);
});

it('tells escaped letters and quoted phrases from others', () => {
  const value = Buffer.from(String.raw`{"name":"Jos\u00e8","note":"declined card"}`);
  for (const text of ['José', '“card declined”']) expect(finds(new RecordFilter(text), { value })).toBe(false);
});

it('takes no exponential time for a run of backslashes', () => {
  const run = '\\'.repeat(200);
  expect(finds(new RecordFilter(`${run}x`), { value: Buffer.from(run + run) })).toBe(false);
});

it('accepts the timestamps from the start up to, but without, the end', () => {
  const { accepts } = new RecordFilter('', { sinceMs: 4, untilMs: 7 });
  const times = [0, 1, 5, 4, 3, 7, 6, 8];
  expect(times.filter((timestamp) => accepts({ ...ORDER, offset: 0, timestamp }))).toEqual([5, 4, 6]);
});

it('finds any part of indented JSON', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 3 })), fc.nat(), fc.nat(80), (json, at, length) => {
      const value = JSON.stringify(json);
      const shown = [...indentJson(value)];
      const copied = shown
        .slice(at % shown.length)
        .slice(0, length)
        .join('');
      expect(finds(new RecordFilter(copied), { value: Buffer.from(value) })).toBe(true);
    }),
  );
});

it('finds a line of a hex dump', () => {
  const value = Buffer.from('\0\n\0*held');
  expect(finds(new RecordFilter(excerptOf(value, 8)!.text), { value })).toBe(true);
  expect(finds(new RecordFilter('2a 00'), { value })).toBe(false);
});

it('compares the whole key, as text or as bytes', () => {
  const keys = ['customer-39', 'customer-3', 'Customer-39', 'failed'];
  expect(keys.filter((key) => finds(new RecordFilter('', { key })))).toEqual(['customer-39']);
  expect(finds(new RecordFilter('', { key: '0x00ff' }), { key: Buffer.of(0, 255) })).toBe(true);
  expect(finds(new RecordFilter('', { key: '0x' }), { key: null })).toBe(false);
});

it.each([
  ['status=failed', 'status=fail'],
  ['"note": "on hold",', 'note != "on hold"'],
  ['id = 9223372036854775807', 'id = 9223372036854775806'],
  ['total = 1.5', 'total = "1.50"'],
  ['total >= 1.5 and total < 10', 'total > 1.5 and total < 10'],
  ['status > e', 'status > 1'],
  ['user.zip = 01067', 'user.zip = 1067'],
  ['$.user.vip == true', 'vip = true'],
  ['user.tel = null', 'user.fax = null'],
  ['user.tel', 'user.fax'],
  ['status != paid', 'state != paid'],
  ['items.sku = b', 'items.sku != b'],
  ['items[1].sku = b', 'items.0.sku = b'],
  ['tags = y', 'tags = z'],
  ['geo.city = Köln', 'geo'],
])('field %j holds and %j does not', (...fields) => {
  expect(fields.map((field) => finds(new RecordFilter('', { field })))).toEqual([true, false]);
});

it('finds no field in a value that is not JSON', () => {
  for (const value of [null, Buffer.of(255), Buffer.from('{"a":1')])
    expect(finds(new RecordFilter('', { field: 'a' }), { value })).toBe(false);
});

it.each(['a =', '= 1', 'a = 1 or b = 2', "a = 'b'", 'a = "\\x"', 'a = 1 and', 'a === 1'])(
  'rejects the field %j',
  (field) => {
    expect(() => new RecordFilter('', { field })).toThrow('JSON field: Enter conditions such as');
  },
);
