import { expect, test } from 'vitest';
import { mirrorProblem } from '../../admin-api/mirror.ts';
import { PartitionProgress } from './partition-progress.ts';

test('a failure is reported once it has repeated for longer than a failover takes', () => {
  const progress = new PartitionProgress({ topic: 'orders', partition: 0 }, 0);
  const problem = mirrorProblem('It has no leader', 'Wait', false);
  const seen = [0, 5000, 11_000].map((atMs) => {
    progress.noteFailure(problem, atMs);
    return progress.problem;
  });
  progress.noteStored(1, 0);
  expect([...seen, progress.problem]).toEqual([undefined, undefined, problem, undefined]);
});
