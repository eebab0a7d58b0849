import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { checkObjectKey, compareObjectKeys } from './object-key.ts';

it('orders keys by their UTF-8 bytes', async () => {
  const character = fc.constantFrom('a', '\u07ff', '\ud7ff', '\ue000', '\uffff', '\u{10000}', '\u{10ffff}');
  const key = fc.array(character, { maxLength: 4 }).map((characters) => characters.join(''));
  await fc.assert(
    fc.property(key, key, (a, b) => {
      expect(Math.sign(compareObjectKeys(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
    }),
    { seed: 1, numRuns: 1000 },
  );
});

it('refuses keys that a store would lose or rewrite, and says why', () => {
  for (const key of [
    '',
    '/a',
    'a/',
    'a//b',
    '.',
    '../a',
    'a/../b',
    'a/./b',
    'a\0',
    'a\nb',
    '\ud800',
    'ü'.repeat(513),
  ]) {
    expect(() => checkObjectKey(key), key).toThrow(/^The key /);
  }
  for (const key of ['a', 'a=1/b%20 +.parquet', 'ü/\u{1f600}', '.hidden/..a', 'a'.repeat(1024)]) checkObjectKey(key);
});
