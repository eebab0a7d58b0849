import { expect, test } from 'vitest';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../std/feature-level.ts';
import { describeRaise } from './feature-level.ts';

test('a raise that an older broker had nothing to add to does not pass for the end of an upgrade', () => {
  expect(describeRaise({ before: FLOOR_LEVEL, now: FLOOR_LEVEL })).toContain('upgrade all brokers first');
  expect(describeRaise({ before: HIGHEST_FEATURE_LEVEL, now: HIGHEST_FEATURE_LEVEL })).toContain('the highest');
});
