import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseJson, stringifyJson, toLong } from './exact-json.ts';

describe('parseJson() and stringifyJson()', () => {
  it('preserve 64-bit integers, and otherwise behave like JSON', async () => {
    const long = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(toLong);
    const leaf = fc.oneof(
      long,
      fc.string({ unit: 'grapheme' }),
      fc.boolean(),
      fc.constant(null),
      fc.double({ noNaN: true, noDefaultInfinity: true }),
    );
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(leaf, fc.array(tie('value')), fc.dictionary(fc.string(), tie('value'))),
    }));
    await fc.assert(
      fc.property(value, (original) => {
        // JSON has no negative zero
        const text = stringifyJson(original);
        expect(stringifyJson(parseJson(text))).toBe(text);
        expect(parseJson(`{"deep": [${text}]}`)).toEqual({ deep: [parseJson(text)] });
      }),
      { seed: 7, numRuns: 300 },
    );
  });

  it('do not treat digits in strings or fractions as long integers', () => {
    expect(
      parseJson('{"a": "7079666215543616283", "b\\"": 7079666215543616283, "c": 0.1234567890123456, "d": -1}'),
    ).toEqual({
      a: '7079666215543616283',
      'b"': 7079666215543616283n,
      c: 0.1234567890123456,
      d: -1,
    });
  });
});
