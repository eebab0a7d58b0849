import { expect, test, vi } from 'vitest';
import { PartitionPipeline, type SentBatch } from './partition-pipeline.ts';

const batches = () => Array.from({ length: 3 }, () => ({ onOldest: undefined })) as [SentBatch, SentBatch, SentBatch];

test('a pipeline pipelines to one leader, and switches only when no batch is in flight', () => {
  const pipeline = new PartitionPipeline();
  const [a, b, c] = batches();
  expect([pipeline.admit(a, 1, 1), pipeline.admit(b, 1, 1), pipeline.admit(c, 2, 2)]).toEqual([true, true, false]);
  pipeline.ended(a, false);
  expect(pipeline.admit(c, 2, 3)).toBe(false);
  pipeline.ended(b, false);
  expect(pipeline.admit(c, 2, 4)).toBe(true);
});

test('after a failure, nothing is sent until no batch is in flight', () => {
  const pipeline = new PartitionPipeline();
  const [a, b] = batches();
  pipeline.admit(a, 1, 1);
  pipeline.admit(b, 1, 1);
  pipeline.ended(a, true);
  expect(pipeline.admit(a, 1, 2)).toBe(false);
  pipeline.ended(b, false);
  expect(pipeline.admit(a, 1, 3)).toBe(true);
});

test('no batch overtakes one that was held back', () => {
  const pipeline = new PartitionPipeline();
  const [a] = batches();
  pipeline.holdBack(1);
  expect([pipeline.admit(a, 1, 1), pipeline.admit(a, 1, 2)]).toEqual([false, true]);
});

test('a batch whose result came early learns of an earlier failure when its turn comes', () => {
  const pipeline = new PartitionPipeline();
  const [a, b, c] = batches();
  for (const batch of [a, b, c]) pipeline.admit(batch, 1, 1);
  c.onOldest = vi.fn(() => pipeline.hasFailure);
  pipeline.ended(b, false);
  expect(c.onOldest).not.toHaveBeenCalled();
  pipeline.ended(a, true);
  expect(c.onOldest).toHaveReturnedWith(true);
});
