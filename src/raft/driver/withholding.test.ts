import { describe, expect, it } from 'vitest';
import { encodeCommand } from '../../../test/simulation/list-state-machine.ts';
import type { SimulatedBroker } from '../../../test/simulation/simulated-broker.ts';
import { smallCluster } from '../../../test/simulation/small-cluster.ts';
import { groupId } from '../../std/brands.ts';
import type { ProposalOutcome } from '../raft-group.ts';

const GROUP = groupId(1);
const FROM_CLIENT = { isRefusedOnFullDisk: true };

/** One group on three brokers; the leader first. */
async function oneGroup(seed: number) {
  const { time, brokers } = await smallCluster(seed, 1);
  const leader = brokers.find((broker) => broker.driver?.get(GROUP)?.role === 'leader')!;
  const followers = brokers.filter((broker) => broker !== leader) as [SimulatedBroker, SimulatedBroker];
  let nextId = 1;
  /** Waits a while and returns the outcome. */
  const propose = async (options = {}): Promise<string> => {
    let outcome: ProposalOutcome | undefined;
    const done = (ended: ProposalOutcome): void => {
      outcome = ended;
    };
    leader.driver!.get(GROUP)!.propose([encodeCommand(nextId++, 2_000)], done, options);
    await time.runFor(300);
    return outcome?.kind === 'refused' ? outcome.reason : (outcome?.kind ?? 'nothing');
  };
  const setFull = async (broker: SimulatedBroker, isFull: boolean): Promise<void> => {
    broker.driver!.diskFull = isFull;
    await time.runFor(1_000);
  };
  const itemsOf = (broker: SimulatedBroker): number => broker.listOf(GROUP)!.items.length;
  const inSync = (): readonly number[] => leader.driver!.get(GROUP)!.inSyncBrokers;
  return { time, leader, followers, propose, setFull, itemsOf, inSync };
}

describe('Withholding', () => {
  it('skips a follower whose disk is full, and catches it up when it has space', async () => {
    const { leader, followers, propose, setFull, itemsOf, inSync } = await oneGroup(1);
    const [other, full] = followers;
    expect(await propose(FROM_CLIENT)).toBe('applied');
    await setFull(full, true);
    expect([await propose(FROM_CLIENT), await propose()]).toEqual(['applied', 'applied']);
    expect([leader, other, full].map(itemsOf)).toEqual([3, 3, 1]);
    expect(inSync()).not.toContain(full.brokerId);
    await setFull(full, false);
    expect(itemsOf(full)).toBe(3);
    expect(inSync()).toHaveLength(3);
  });

  it('rejects client writes when no quorum has space, but replicates entries that free space', async () => {
    const { leader, followers, propose, setFull, itemsOf } = await oneGroup(2);
    for (const follower of followers) await setFull(follower, true);
    expect([await propose(FROM_CLIENT), await propose()]).toEqual(['diskFull', 'applied']);
    expect([leader, ...followers].map(itemsOf)).toEqual([1, 1, 1]);
  });

  it('replicates to a full follower when the quorum needs it', async () => {
    const { time, followers, propose, setFull, itemsOf } = await oneGroup(3);
    const [other, full] = followers;
    await setFull(full, true);
    expect(await propose(FROM_CLIENT)).toBe('applied');
    other.pause();
    await time.runFor(2_000);
    expect([await propose(FROM_CLIENT), await propose()]).toEqual(['diskFull', 'applied']);
    expect(itemsOf(full)).toBe(2);
  });

  it('lets a full follower take over a state that has shrunk, once', async () => {
    const { leader, followers, propose, setFull, itemsOf } = await oneGroup(4);
    const full = followers[1];
    let storedBytes = 1_000;
    leader.driver!.get(GROUP)!.stateMachine.storedBytes = () => storedBytes;
    await setFull(full, true);
    await propose(FROM_CLIENT);
    expect(itemsOf(full)).toBe(0);
    storedBytes = 500;
    await propose();
    await setFull(full, true);
    expect(itemsOf(full)).toBe(2);
    await propose(FROM_CLIENT);
    await setFull(full, true);
    expect(itemsOf(full)).toBe(2);
  });

  it('moves leaderships from a full disk to one with space, and none to a full one', async () => {
    const { time, leader, followers, setFull } = await oneGroup(5);
    const [other, full] = followers;
    await setFull(full, true);
    expect(await time.settle(leader.driver!.get(GROUP)!.transferLeadership(full.brokerId))).toBe(false);
    await setFull(leader, true);
    expect(other.driver!.get(GROUP)!.role).toBe('leader');
    await time.runFor(3_000);
    expect(other.driver!.get(GROUP)!.currentTerm).toBe(leader.driver!.get(GROUP)!.currentTerm);
  });
});
