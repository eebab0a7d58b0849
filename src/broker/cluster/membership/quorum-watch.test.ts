import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import type { LeaderAnnouncement, RaftGroup } from '../../../raft/raft-group.ts';
import { brokerId, type GroupId, groupId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { QuorumWatch } from './quorum-watch.ts';

const PARTITIONS = [1, 2].map((id) => groupId(METADATA_GROUP_ID + id));

/** Broker 1 of three, with the metadata and two partitions. */
function stage() {
  const time = new SimulatedTime();
  const live = new Set([1, 2, 3]);
  const leaderless = new Set<number>();
  const lost = new Set<GroupId>();
  const lines: string[] = [];
  const group = {
    membership: { voters: [1, 2, 3].map((id) => ({ brokerId: brokerId(id) })), votersOutgoing: [] },
  } as unknown as RaftGroup;
  const machine = time.machine();
  const watch = new QuorumWatch({
    brokerId: brokerId(1),
    raft: {
      get: () => group,
      leaderOf: (id) => (leaderless.has(id) ? undefined : ({} as LeaderAnnouncement)),
      isBrokerLive: (id) => live.has(id),
    },
    partitions: () => PARTITIONS.map((id, partition) => ({ group, groupId: id, topic: 'orders', partition })),
    lostGroups: () => lost,
    retiredStores: () => new Set(),
    clock: machine,
    timers: machine,
    log: {
      ...SILENT_LOG,
      info: (_, message) => void lines.push(message),
      warn: (_, message) => void lines.push(`Warning: ${message}`),
    },
    fail: (error) => {
      throw error;
    },
  });
  watch.task.start();
  return { time, live, leaderless, lost, lines };
}

test('A lost quorum logs one warning with advice, and one line when it returns', async () => {
  const { time, live, leaderless, lines } = stage();
  await time.runFor(60_000);
  expect(lines).toEqual([]);
  for (const id of [2, 3]) live.delete(id);
  for (const id of [METADATA_GROUP_ID, ...PARTITIONS]) leaderless.add(id);
  await time.runFor(600_000);
  expect(lines).toEqual([
    'Warning: The cluster has no controller: start brokers 2, 3, which are offline or unreachable. 2 of 2 local partitions have no leader and accept no records',
  ]);
  leaderless.clear();
  await time.runFor(600_000);
  expect(lines.slice(1)).toEqual([
    'The quorum is back: the cluster has a controller and all local partitions have a leader',
  ]);
});

test('Leaderless partitions are reported while the cluster has a controller', async () => {
  const { time, live, leaderless, lines } = stage();
  for (const id of [2, 3]) live.delete(id);
  leaderless.add(PARTITIONS[1]!);
  await time.runFor(60_000);
  expect(lines).toEqual([
    'Warning: 1 of 2 local partitions have no leader and accept no records. For orders-1, start brokers 2, 3, which are offline or unreachable',
  ]);
  leaderless.add(METADATA_GROUP_ID);
  await time.runFor(60_000);
  expect(lines).toHaveLength(2);
  expect(lines[1]).toMatch(/^Warning: The cluster has no controller/);
});

test('A permanently lost majority suggests a recovery instead of waiting', async () => {
  const { time, leaderless, lost, lines } = stage();
  for (const id of PARTITIONS) leaderless.add(id);
  await time.runFor(60_000);
  lost.add(PARTITIONS[1]!);
  await time.runFor(60_000);
  expect(lines.slice(1)).toEqual([
    'Warning: 2 of 2 local partitions have no leader and accept no records. orders-1 has permanently lost its majority: run flotilla recover',
  ]);
});

test('An election is not reported as an outage', async () => {
  const { time, leaderless, lines } = stage();
  leaderless.add(METADATA_GROUP_ID);
  await time.runFor(3_000);
  leaderless.clear();
  await time.runFor(60_000);
  expect(lines).toEqual([]);
});
