import { expect, test } from 'vitest';
import { DURATION, SIZE } from './quantities.ts';

test.each([
  [DURATION, '3d', 259_200_000n],
  [DURATION, '3 days', 259_200_000n],
  [DURATION, '1.5h', 5_400_000n],
  [DURATION, '9223372036854775807ms', 2n ** 63n - 1n],
  [SIZE, '1.5 GB', 1_500_000_000n],
  [SIZE, '1GiB', 2n ** 30n],
])('%#: a number with a unit is read, and written back exactly', (quantity, text, amount) => {
  expect(quantity.parse(text)).toBe(amount);
  expect(quantity.parse(quantity.write(amount))).toBe(amount);
});

test.each(['3', '3M', '3 months', '-3d', '1,5h', 'd', ''])('"%s" is neither a duration nor a size', (text) => {
  expect([DURATION.parse(text), SIZE.parse(text)]).toEqual([undefined, undefined]);
});
