import { expect, it } from 'vitest';
import { sizeText } from '../std/size-text.ts';
import { DAY_MS, duration, short, whole } from './format.ts';

it('formats offsets in full, and large amounts with three digits', () => {
  expect(whole(Number.MAX_SAFE_INTEGER)).toBe('9,007,199,254,740,991');
  expect([0.25, 48_360, 13_712_000].map(short)).toEqual(['0.3', '48,360', '13.7 M']);
  expect([999, 999_999, 84.2e9].map(sizeText)).toEqual(['999 B', '1 MB', '84.2 GB']);
});

it('formats durations with at most two units', () => {
  expect([-5, 999, 130_000, 1_570_000, DAY_MS].map((ms) => duration(ms))).toEqual([
    '< 1 s',
    '< 1 s',
    '2 min 10 s',
    '26 min',
    '1 day',
  ]);
});
