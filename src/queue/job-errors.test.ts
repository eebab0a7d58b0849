import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { failureOf, isRejection, RejectJobError, RetryJobError, toError } from './job-errors.ts';

test('an error from another realm or another copy of the package keeps its meaning', () => {
  const foreign = runInNewContext("Object.assign(new Error('No'), { name: 'RejectJobError' })");
  const renamed = Object.assign(new RejectJobError(), { name: 'InvalidOrder' });
  expect(toError(foreign)).toBe(foreign);
  expect([foreign, renamed, new Error()].map(isRejection)).toEqual([true, true, false]);
});

test.each([
  [new TypeError('fetch failed', { cause: new Error('ECONNRESET') }), 'TypeError: fetch failed: ECONNRESET'],
  [Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }), 'AggregateError: ECONNREFUSED'],
  [new Error('ü'.repeat(500)), `${'ü'.repeat(126)}…`],
  [new AggregateError([new Error('Refused')]), 'AggregateError: Refused'],
  ['down', 'down'],
  [undefined, 'undefined'],
])('the reason describes what was thrown (%#)', (thrown, reason) => {
  expect(failureOf(toError(thrown), 0).reason).toBe(reason);
});

test.each([
  [{ retryAt: new Date(1500) }, 500, false],
  [{ retryAt: new Date(0) }, 1000, false],
  [{ delayMs: Infinity }, 2 ** 31 - 1, false],
  [{ delayMs: Number.NaN }, -1, true],
])('the retry %o has the delay %d', (options, delayMs, isAttempt) => {
  const error = new RetryJobError('Busy', { ...options, countsAsAttempt: false });
  expect(failureOf(error, 1000)).toMatchObject({ delayMs, isAttempt });
});
