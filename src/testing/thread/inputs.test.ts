import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { parseInput } from './inputs.ts';

test('fail() knows every error by the name that kafkajs reports', () => {
  const errors: { type: string; code: number }[] = createRequire(import.meta.url)(
    'kafkajs/src/protocol/error',
  ).errorCodes;
  const parsed = errors.map(({ type }) => parseInput('fail', { match: { api: 'Produce' }, error: type }).error);
  expect(parsed).toEqual(errors.map(({ code }) => code));
});
