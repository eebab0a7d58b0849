import { expect, it } from 'vitest';
import { RecordFilter } from './record-filter.ts';
import { excerptOf, isJsonDocument, recordRow } from './record-row.ts';

const record = (value: string) => ({ offset: 0, timestamp: 0, key: null, value: Buffer.from(value), headers: [] });

it('matches literal text ignoring case, including in headers', () => {
  expect(new RecordFilter('KÖLN').accepts(record('in Köln'))).toBe(true);
  expect(new RecordFilter('a.c').accepts(record('abc'))).toBe(false);
  expect(new RecordFilter('trace').accepts({ ...record(''), headers: [{ key: 'Trace', value: null }] })).toBe(true);
});

it('takes only a whole object or array for JSON', () => {
  const log = `[2027-01-05 14:32:07] "GET /"\n`.repeat(2000);
  const texts = [' [1, {"a": 2}]', '{"total":1 940}', '[INFO] a line of a log', log, `[${'1  2 '.repeat(9000)}`, '7'];
  expect(texts.filter((text) => isJsonDocument(Buffer.from(text)))).toEqual([texts[0]]);
});

it('cuts around the match, and never through a character', () => {
  const { value } = recordRow(0, record(`${'€'.repeat(500)}held${'€'.repeat(500)}`), new RecordFilter('held'));
  expect(value).toMatch(/^…€{7}held€{60,80}$/);
  expect(excerptOf(Buffer.from('€€'), 4)).toEqual({ text: '€', isText: true, bytes: 6, isCut: true });
  expect(excerptOf(Buffer.of(0xff, 0x41), 4)).toMatchObject({
    text: expect.stringMatching(/^ff 41 +·A$/),
    isText: false,
  });
});
