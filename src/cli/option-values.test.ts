import { describe, expect, it } from 'vitest';
import {
  collectConfig,
  commaList,
  pointInTimeOrUtcDate,
  positiveNumber,
  seedRange,
  separatorText,
  timeOf,
  wholeNumber,
} from './option-values.ts';

describe('option values', () => {
  it('accepts valid values', () => {
    expect(wholeNumber(0)('0')).toBe(0);
    expect(wholeNumber(1, 7)('7')).toBe(7);
    expect(positiveNumber('0.5')).toBe(0.5);
    expect(seedRange('3..3')).toEqual([3, 3]);
    expect(commaList('a,,b')).toEqual(['a', 'b']);
    expect(commaList('')).toEqual([]);
  });

  it.each([
    ['retention.ms=7d', '604800000'],
    ['retention.ms=-1', '-1'],
    ['retention.bytes=7MB', '7000000'],
    ['retention.ms=', null],
    ['cleanup.policy=[]', ''],
  ])('passes the config %s on as %s', (text, value) => {
    expect(collectConfig(text)).toMatchObject([{ value }]);
  });

  it.each(['retention.bytes=7m', 'retention.ms=1w'])('names the units for %s', (text) => {
    expect(() => collectConfig(text)).toThrow('has no such unit. Write it like');
  });

  it('does not take an empty cleanup.policy, which keeps all records, for a reset', () => {
    expect(() => collectConfig('cleanup.policy=')).toThrow('cleanup.policy=[]');
  });

  it.each(['', '-1', '1.5', '0x10', '1e3', '8', 'seven'])('rejects "%s" as a whole number from 1 to 7', (text) => {
    expect(() => wholeNumber(1, 7)(text)).toThrow('Expected a whole number from 1 to 7');
  });

  it.each(['', ' ', '0', '-3', 'Infinity', '60x'])('rejects "%s" as a number above 0', (text) => {
    expect(() => positiveNumber(text)).toThrow('Expected a number above 0');
  });

  it.each(['', '5', '5..', '5..x', '5..4', '-1..3'])('rejects "%s" as a range of seeds', (text) => {
    expect(() => seedRange(text)).toThrow('FIRST..LAST');
  });
});

it('parses dates and ages, and rejects lookalikes', () => {
  expect(timeOf('2030-01-31T12:00+01:00', 0)).toBe(Date.UTC(2030, 0, 31, 11));
  expect(timeOf('2030-01-31', 0)).toBe(new Date(2030, 0, 31).getTime());
  expect(timeOf('2m', 500_000)).toBe(380_000);
  for (const text of ['12', '2030-02-30', '2030-13-01', '2030-01-01Tnoon', '5w'])
    expect(timeOf(text, 0)).toBeUndefined();
});

it.each([
  '2030-01-31',
  '2030-01-31 00:00:00 UTC',
  '2030-01-31 01:00:00 +0100',
  'Thu Jan 31 00:00:00 UTC 2030',
  'Thu, 31 Jan 2030 00:00:00 GMT',
  '1896048000000',
])('reads %s as a time', (text) => expect(pointInTimeOrUtcDate(text)).toBe(Date.UTC(2030, 0, 31)));

it.each([
  '2026/12/29 23:37:55',
  '2026-1-5 3:04',
  '2026.01.12',
  '2026-12',
  '2026',
  '12/29/2026',
  '1/2/26, 11:30 PM',
  '12.29.2026',
  'December 31, 2026 23:30 PST',
  '29-Feb-2028',
  '28 feb 30 00:30:31 +0530',
  '2026-02-28T24:00:00Z',
  '2026-12-29t23:37:55z',
  'Tue Dec 29 2026 23:37:55 GMT+0100 (Central European Standard Time)',
  '1970/01/01 UTC',
])('reads %s as Date.parse does', (text) => expect(pointInTimeOrUtcDate(text)).toBe(Date.parse(text)));

it.each([
  '2026-02-30',
  '2026/02/29 12:00',
  'Thu, 31 Apr 2026 00:00:00 GMT',
  '2/30/30',
  '12',
  '45',
  'Dec 29 12:00',
  'Dez 5 2026',
  '01.12.2026',
])('rejects %s, which Date.parse would misread', (text) =>
  expect(() => pointInTimeOrUtcDate(text)).toThrow('Expected a time'),
);

it('reads escapes in a separator', () => {
  expect(['\\t', '\\x1f', '\\\\t', '\\', '::'].map(separatorText)).toEqual(['\t', '\x1f', '\\t', '\\', '::']);
});
