import { expect, test } from 'vitest';
import { PartitionLane } from './partition-lane.ts';

test('a lane pipelines to one leader, and turns to the next only when all batches are back', () => {
  const lane = new PartitionLane();
  expect([lane.admit(1, 1), lane.admit(1, 1), lane.admit(2, 2)]).toEqual([true, true, false]);
  lane.ended(false);
  expect(lane.admit(2, 3)).toBe(false);
  lane.ended(false);
  expect(lane.admit(2, 4)).toBe(true);
});

test('after a failure nothing is sent until all batches are back', () => {
  const lane = new PartitionLane();
  lane.admit(1, 1);
  lane.admit(1, 1);
  lane.ended(true);
  expect(lane.admit(1, 2)).toBe(false);
  lane.ended(false);
  expect(lane.admit(1, 3)).toBe(true);
});

test('no batch overtakes one that was held back', () => {
  const lane = new PartitionLane();
  lane.holdBack(1);
  expect([lane.admit(1, 1), lane.admit(1, 2)]).toEqual([false, true]);
});
