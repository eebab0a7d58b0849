import { describe, expect, it } from 'vitest';
import { groupId } from '../../src/std/brands.ts';
import { encodeCommand } from './list-state-machine.ts';
import { smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);
const COMMANDS = 5;

async function written() {
  const cluster = await smallCluster(1, 1, {}, 'list');
  const { time, brokers } = cluster;
  const leader = brokers.find(({ driver }) => driver!.get(GROUP)!.isReady)!;
  const follower = brokers.find((broker) => broker !== leader)!;
  const applied = (): number => follower.listOf(GROUP)?.items.length ?? 0;
  for (let id = 1; id <= COMMANDS; id++) {
    leader.driver!.get(GROUP)!.propose([encodeCommand(id, 100)], () => {});
    await time.runUntilTrue(() => applied() === id, 10_000);
  }
  return { ...cluster, follower, applied };
}

describe('The log recovered at startup', () => {
  it('is applied as soon as the group has a leader', async () => {
    const { time, random, follower, applied } = await written();
    follower.crash(random, false);
    follower.start();
    await time.runUntilTrue(() => follower.driver?.get(GROUP)?.leader !== undefined, 10_000);
    await time.runFor(1);
    expect(follower.driver!.isReplaying).toBe(false);
    expect(applied()).toBeGreaterThanOrEqual(COMMANDS - 1);
  });

  it('waits for a leader, but not forever', async () => {
    const { time, random, brokers, follower, applied } = await written();
    for (const broker of brokers) broker.crash(random, false);
    follower.start();
    await time.runFor(1_000);
    expect([follower.driver!.isReplaying, applied()]).toEqual([true, 0]);
    await time.runFor(2_000);
    // Only a leader can confirm that the last entry is committed.
    expect([follower.driver!.isReplaying, applied()]).toEqual([false, COMMANDS - 1]);
  });
});
