import { expect, test } from 'vitest';
import { namePattern } from './holders.ts';

test.each([
  ['billing', 'billing'],
  ['console-consumer-48213', 'console-consumer-*'],
  ['web-3b241101-abcd-4255-beef-4136c566a962', 'web-*'],
  ['web-7d9f8c6b5-x2k4p', 'web-*'],
  ['cache_0.8374_reader', 'cache_*_reader'],
  ['worker17', 'worker*'],
  ['web-v2', 'web-v2'],
])('%s has the pattern %s', (name, pattern) => {
  expect(namePattern(name)).toBe(pattern);
});
