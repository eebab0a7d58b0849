import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { judge, RejectJobError, RetryJobError } from './job-errors.ts';

test('an error from another realm or another copy of the package keeps its meaning', () => {
  const foreign = runInNewContext("Object.assign(new Error('No'), { name: 'RejectJobError' })");
  const renamed = Object.assign(new RejectJobError(), { name: 'InvalidOrder' });
  expect(judge(foreign, 0).error).toBe(foreign);
  expect([foreign, renamed, new Error()].map((each) => judge(each, 0).isRejected)).toEqual([true, true, false]);
});

test.each([
  [new TypeError('fetch failed', { cause: new Error('ECONNRESET') }), 'TypeError: fetch failed: ECONNRESET'],
  [Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }), 'AggregateError: ECONNREFUSED'],
  [new Error('ü'.repeat(500)), `${'ü'.repeat(126)}…`],
  [new AggregateError([new Error('Refused')]), 'AggregateError: Refused'],
  [new RetryJobError('Busy', { delayMs: Symbol() as never }), 'The handler threw a value that cannot be read'],
  ['down', 'down'],
  [undefined, 'undefined'],
])('the reason describes what was thrown (%#)', (thrown, reason) => {
  expect(judge(thrown, 0).failure.reason).toBe(reason);
});

test.each([
  [{ retryAt: new Date(1500) }, 500, false],
  [{ retryAt: new Date(0) }, 1000, false],
  [{ delayMs: 2 ** 31 - 1 }, 2 ** 31 - 1, false],
  [{ delayMs: Number.NaN }, -1, true],
])('the retry %o has the delay %d', (options, delayMs, isAttempt) => {
  const error = new RetryJobError('Busy', { ...options, countsAsAttempt: false });
  expect(judge(error, 1000).failure).toMatchObject({ delayMs, isAttempt });
});

test.each([{ retryAt: new Date(28 * 86_400_000) }, { delayMs: Infinity }])('the retry %o is too late', (options) => {
  const failure = { reason: 'A retry can wait for 24 days at most: Busy' };
  expect(judge(new RetryJobError('Busy', options), 0)).toMatchObject({ isRejected: true, failure });
});
