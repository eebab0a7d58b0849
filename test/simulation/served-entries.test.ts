import { expect, it } from 'vitest';
import { groupId } from '../../src/std/brands.ts';
import { encodeCommand } from './list-state-machine.ts';
import { smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);

it('applied entries stay in memory only on a leader, and only while a follower lacks them', async () => {
  const { time, random, brokers } = await smallCluster(1, 1, {}, 'list');
  const leader = brokers.find(({ driver }) => driver!.get(GROUP)!.isReady)!;
  const [follower, absent] = brokers.filter((broker) => broker !== leader);
  const group = leader.driver!.replicas.get(GROUP)!;
  const write = async (id: number): Promise<void> => {
    group.propose([encodeCommand(id, 100)], () => {});
    await time.runUntilTrue(() => follower!.listOf(GROUP)!.items.length === id, 10_000);
  };
  absent!.crash(random, false);
  await write(1);
  const index = group.lastIndex;
  const areInMemory = (): boolean[] =>
    [leader, follower!].map(({ driver }) =>
      Array.isArray(driver!.storage.readEntries(driver!.get(GROUP)!.replicaId, index, index, 1)),
    );
  expect(areInMemory()).toEqual([true, false]);

  absent!.start();
  await time.runUntilTrue(() => group.isFlushedBy(3, index), 10_000);
  await write(2);
  expect(areInMemory()).toEqual([false, false]);
});
