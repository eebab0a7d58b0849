import { expect, test } from 'vitest';
import { TopicCursor } from './topic-cursor.ts';

test('deleted records that are already in the dead-letter table do not count as lost', () => {
  const position = { partition: 0, logStartOffset: 0, endOffset: 30, epoch: 0 };
  const cursor = TopicCursor.atStart([position, { ...position, partition: 1 }]);
  const rejected = new Map([
    [
      0,
      [
        { from: 18, to: 25 },
        { from: 3, to: 5 },
      ],
    ],
  ]);
  const gone = { ...position, logStartOffset: 20 };
  expect(cursor.skipLost([gone, { ...gone, partition: 1, logStartOffset: 4 }], rejected)).toBe(20);
  expect(cursor.lost).toEqual([
    { partition: 0, from: 0, to: 3 },
    { partition: 0, from: 5, to: 18 },
    { partition: 1, from: 0, to: 4 },
  ]);
  expect([...cursor.offsets.values()]).toEqual([20, 4]);
});
