import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeIdClaims, encodeIdClaims, ID_WINDOW_MS_MAX, idClaimsProblem } from './id-claims.ts';

const CLAIM = { index: 0, hash: Buffer.alloc(12), runAtMs: undefined, windowMs: 0, replaces: false };

test('claims decode as they were encoded, and are valid', async () => {
  const claim = fc.record({
    hash: fc.uint8Array({ minLength: 12, maxLength: 12 }).map((bytes) => Buffer.from(bytes)),
    runAtMs: fc.option(fc.integer({ min: 0, max: 10 ** 13 - 1 }), { nil: undefined }),
    windowMs: fc.integer({ min: 0, max: ID_WINDOW_MS_MAX }),
    replaces: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(claim, { minLength: 1 }), (parts) => {
      const claims = parts.map((each, at) => ({ ...each, index: 2 * at }));
      expect(decodeIdClaims(encodeIdClaims(claims))).toEqual(claims);
      expect(idClaimsProblem(encodeIdClaims(claims), 2 * claims.length)).toBeUndefined();
    }),
  );
});

test.each([
  ['a part of an entry', encodeIdClaims([CLAIM]).subarray(1), 'entries of 32 bytes'],
  ['a record beyond the batch', encodeIdClaims([{ ...CLAIM, index: 2 }]), 'records of the batch'],
  ['one record twice', encodeIdClaims([CLAIM, CLAIM]), 'ascending order'],
  ['a negative time', encodeIdClaims([{ ...CLAIM, runAtMs: -2 }]), 'The time of a job'],
  ['a time that no row can hold', encodeIdClaims([{ ...CLAIM, runAtMs: 2 ** 48 }]), 'The time of a job'],
  ['a window that is too long', encodeIdClaims([{ ...CLAIM, windowMs: ID_WINDOW_MS_MAX + 1 }]), 'The window'],
])('claims with %s are rejected', (_, bytes, problem) => {
  expect(idClaimsProblem(bytes, 2)).toContain(problem);
});
