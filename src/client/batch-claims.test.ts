import { expect, test } from 'vitest';
import { decodeIdClaims } from '../kafka-protocol/id-claims.ts';
import { BatchClaims } from './batch-claims.ts';

test('ids whose hashes begin alike are told apart, and a duplicate follows the latest job with its id', () => {
  const claimOf = (end: string) => ({ hash: end.padStart(12, 'ÿ'), runAtMs: undefined, windowMs: 0, replaces: false });
  const claims = new BatchClaims();
  for (const [index, end] of [...'aba'].entries()) claims.add(claimOf(end), index);
  expect([...'abc'].map((end) => claims.indexOf(claimOf(end)))).toEqual([2, 1, undefined]);
  expect(decodeIdClaims(claims.encode()!).map(({ hash }) => Buffer.from(hash).toString('latin1'))).toEqual(
    [...'aba'].map((end) => claimOf(end).hash),
  );
});
