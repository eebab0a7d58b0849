import { expect, test } from 'vitest';
import { loaders } from '../installed-copy.cjs';
import type { Load } from '../internals.ts';
import { retrySettings } from '../retry-settings.ts';
import { RetryBudget } from './retry-budget.ts';

const load: Load = (path) => loaders[path]();
const error = Object.assign(new Error('No leader'), { retriable: true });
const policyOf = (retries: number) => ({ ...retrySettings({ retries }, load), outageMs: 0, endMs: Infinity });

test('a call without retries still outlasts a failover', () => {
  const budget = new RetryBudget(policyOf(0), load);
  expect(budget.spend({ error, isFailover: true })).toBeUndefined();
  expect(budget.spend({ error, isFailover: false })).toMatchObject({ cause: error, retryCount: 0 });
});

test('unlimited retries end at the deadline of a disconnect', () => {
  const policy = policyOf(Number.MAX_SAFE_INTEGER);
  const budget = new RetryBudget(policy, load);
  expect(budget.spend({ error, isFailover: false })).toBeUndefined();
  policy.endMs = 0;
  expect(budget.spend({ error, isFailover: true })?.name).toBe('KafkaJSNumberOfRetriesExceeded');
});
