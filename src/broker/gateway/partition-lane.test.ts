import { expect, test, vi } from 'vitest';
import { PartitionLane, type SentBatch } from './partition-lane.ts';

const batches = () => Array.from({ length: 3 }, () => ({ onOldest: undefined })) as [SentBatch, SentBatch, SentBatch];

test('a lane pipelines to one leader, and switches only when no batch is in flight', () => {
  const lane = new PartitionLane();
  const [a, b, c] = batches();
  expect([lane.admit(a, 1, 1), lane.admit(b, 1, 1), lane.admit(c, 2, 2)]).toEqual([true, true, false]);
  lane.ended(a, false);
  expect(lane.admit(c, 2, 3)).toBe(false);
  lane.ended(b, false);
  expect(lane.admit(c, 2, 4)).toBe(true);
});

test('after a failure, nothing is sent until no batch is in flight', () => {
  const lane = new PartitionLane();
  const [a, b] = batches();
  lane.admit(a, 1, 1);
  lane.admit(b, 1, 1);
  lane.ended(a, true);
  expect(lane.admit(a, 1, 2)).toBe(false);
  lane.ended(b, false);
  expect(lane.admit(a, 1, 3)).toBe(true);
});

test('no batch overtakes one that was held back', () => {
  const lane = new PartitionLane();
  const [a] = batches();
  lane.holdBack(1);
  expect([lane.admit(a, 1, 1), lane.admit(a, 1, 2)]).toEqual([false, true]);
});

test('a batch whose result came early learns of an earlier failure when its turn comes', () => {
  const lane = new PartitionLane();
  const [a, b, c] = batches();
  for (const batch of [a, b, c]) lane.admit(batch, 1, 1);
  c.onOldest = vi.fn(() => lane.hasFailure);
  lane.ended(b, false);
  expect(c.onOldest).not.toHaveBeenCalled();
  lane.ended(a, true);
  expect(c.onOldest).toHaveReturnedWith(true);
});
