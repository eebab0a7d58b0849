import { expect, test } from 'vitest';
import { capacityWarnings } from './capacity-warnings.ts';

test.each([
  [1, 1, []],
  [4, 4, []],
  [4, 3, [/brokers.per.host=4 .* 3 cores/]],
])('%i brokers on %i cores', (count, cores, warnings) => {
  expect(capacityWarnings(count, cores)).toEqual(warnings.map((each) => expect.stringMatching(each)));
});
