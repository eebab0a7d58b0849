import { expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { ReplicaReplacement, type ReplicaReplacementOptions } from './replica-replacement.ts';

const on = (...brokers: number[]) => brokers.map((brokerId) => ({ brokerId, replicaId: 1000 + brokerId }));

it.each([
  ['at rest', { replicas: on(1, 2, 4), removing: [] }, [1, 2], true],
  ['at rest without a majority in sync', { replicas: on(1, 2, 4), removing: [] }, [1], false],
  ['that joins', { replicas: on(1, 2, 4), removing: on(3), movedFrom: [1, 2, 3] }, [1, 3], true],
  ['that takes the place of the only one', { replicas: on(4), removing: on(1), movedFrom: [1] }, [1], true],
  ['that leaves', { replicas: on(1, 2, 3), removing: on(4), movedFrom: [1, 2, 4] }, [1, 2, 3], false],
])('decides whether a replica %s that may have forgotten a vote gets a successor', async (_, placed, inSync, gets) => {
  const time = new SimulatedTime();
  const placement = { ...placed, groupId: 7, partition: 0, version: 1 };
  const replacement = new ReplicaReplacement({
    brokerId: 4,
    raft: { leaderOf: () => ({ ready: true, inSync }) },
    stateMachine: { image: { deletionMarkers: new Map(), topics: new Map([['orders', { partitions: [placement] }]]) } },
    changes: { execute: async () => ({ kind: 'done', result: { errorCode: 0 } }) },
    timers: time,
    log: SILENT_LOG,
    damagedReplicas: () => [{ groupId: 7, replicaId: 1004, kind: 'identity' }],
    fail: expect.unreachable,
  } as unknown as ReplicaReplacementOptions);
  replacement.task.start();
  await time.runFor(5_000);
  expect(replacement.replaced).toBe(Number(gets));
});
