import { expect, test } from 'vitest';
import { produceTimeoutMs } from './produce-timeout.ts';

const image = { topics: new Map([['t', { partitions: [{ replicas: [1] }, { replicas: [1, 2, 3] }] }]]) };

test.each([
  [0, [0], 5_000],
  [30_000, [0], 30_000],
  [100, [1], 100],
  [100, [0, 1], 100],
])('a timeout of %i ms for the partitions %j becomes %i ms', (timeoutMs, partitions, expected) => {
  const topicData = [{ name: 't', partitionData: partitions.map((index) => ({ index })) }];
  expect(produceTimeoutMs({ timeoutMs, topicData } as never, image as never)).toBe(expected);
});
