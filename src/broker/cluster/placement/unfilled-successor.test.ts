import { expect, test } from 'vitest';
import { unfilledSuccessor } from './unfilled-successor.ts';

const GROUP = 7;
const replica = (replicaId: number, brokerId: number) => ({ replicaId, brokerId, storeId: `store ${replicaId}` });
const [LOST, SECOND, THIRD, SUCCESSOR] = [replica(1, 1), replica(2, 2), replica(3, 3), replica(4, 1)];
const BEFORE = [LOST, SECOND, THIRD];
const AFTER = [SUCCESSOR, SECOND, THIRD];

function waitsFor({ removing = [LOST], retired = [LOST], voters = AFTER, isJoint = false, hasLeader = true }) {
  const image = {
    topics: new Map([['orders', { partitions: [{ groupId: GROUP, replicas: AFTER, removing }] }]]),
    retiredStores: new Set(retired.map(({ storeId }) => storeId)),
  };
  const group = { replicaId: SUCCESSOR.replicaId, membership: { voters, votersOutgoing: isJoint ? BEFORE : [] } };
  const raft = {
    get: (id: number) => (id === GROUP ? group : undefined),
    leaderOf: () => (hasLeader ? {} : undefined),
  };
  return unfilledSuccessor({ image, brokerId: 1 } as never, raft as never);
}

test('a broker waits until the metadata records that its replica is replaced', () => {
  expect(waitsFor({})).toBe(GROUP);
  expect(waitsFor({ removing: [] })).toBeUndefined();
});

test("if another broker's lost directory keeps the replacement open, it waits only for its vote", () => {
  const retired = [LOST, THIRD];
  expect(waitsFor({ retired, voters: [] })).toBe(GROUP);
  expect(waitsFor({ retired, voters: BEFORE })).toBe(GROUP);
  expect(waitsFor({ retired, isJoint: true })).toBe(GROUP);
  expect(waitsFor({ retired })).toBeUndefined();
});

test('it waits for a leaderless partition, unless that has lost its majority', () => {
  expect(waitsFor({ voters: [], hasLeader: false })).toBe(GROUP);
  expect(waitsFor({ voters: [], hasLeader: false, retired: [LOST, THIRD] })).toBeUndefined();
});
