import { describe, expect, it } from 'vitest';
import {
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

it('reads escapes in a separator', () => {
  expect(['\\t', '\\x1f', '\\\\t', '\\', '::'].map(separatorText)).toEqual(['\t', '\x1f', '\\t', '\\', '::']);
});
