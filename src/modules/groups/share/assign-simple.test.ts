import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { assignSimple } from './assign-simple.ts';

const NAMES = ['a', 'b', 'c'];
const counts = fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 3, maxLength: 3 });

function assign(subscriptions: readonly string[][], partitionCounts: readonly number[]): string[][] {
  const members = subscriptions.map((subscribedTopicNames) => ({
    memberId: '',
    rackId: null,
    clientId: '',
    clientHost: '',
    subscribedTopicNames,
  }));
  const topics = NAMES.map((name, at) => ({
    topicId: name,
    name,
    partitionCount: partitionCounts[at]!,
    firstPartitionCount: 0,
    starts: [],
  }));
  return assignSimple({ members, topics }).map((own) =>
    own.flatMap(({ topicName, partitions }) => partitions.map((each) => topicName + each)),
  );
}

it('gives every subscribed partition a member, and every member a partition of its topics', async () => {
  await fc.assert(
    fc.property(fc.array(fc.subarray(NAMES, { minLength: 1 })), counts, (subscriptions, partitionCounts) => {
      const assignment = assign(subscriptions, partitionCounts);
      const subscribed = partitionCounts.filter((_, at) => subscriptions.flat().includes(NAMES[at]!));
      expect(new Set(assignment.flat()).size).toBe(subscribed.reduce((sum, each) => sum + each, 0));
      expect(
        assignment.every((own, at) => own.length > 0 && own.every((each) => subscriptions[at]!.includes(each[0]!))),
      ).toBe(true);
    }),
  );
});

it('is even, and moves partitions only to a new member', async () => {
  const spread = (sizes: number[]) => Math.max(...sizes) - Math.min(...sizes);
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), counts, (size, partitionCounts) => {
      const [before, after] = [size, size + 1].map((length) => assign(Array(length).fill(NAMES), partitionCounts));
      const all = after!.flat();
      expect(spread(after!.map((own) => own.length))).toBeLessThanOrEqual(1);
      expect(spread(all.map((each) => all.filter((other) => other === each).length))).toBeLessThanOrEqual(1);
      expect(before!.every((own, at) => after![at]!.every((each) => own.includes(each)))).toBe(true);
    }),
  );
});
