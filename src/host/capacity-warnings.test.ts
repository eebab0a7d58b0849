import { expect, test } from 'vitest';
import { capacityWarnings } from './capacity-warnings.ts';

test.each([
  [1, 1, 100e6, []],
  [4, 4, 1_400e6, []],
  [4, 3, 1_400e6, [/brokers.per.host=4 .* 3 cores/]],
  [4, 4, 1_399e6, [/about 1400 MB .* 1399 MB/]],
])('%i brokers on %i cores with %i bytes', (count, cores, memoryBytes, warnings) => {
  expect(capacityWarnings(count, { cores, memoryBytes })).toEqual(warnings.map((each) => expect.stringMatching(each)));
});
