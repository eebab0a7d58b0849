import { describe, expect, it } from 'vitest';
import { brokerId, groupId, replicaId } from '../../src/std/brands.ts';
import { smallCluster } from './small-cluster.ts';

async function withoutGroups() {
  const cluster = await smallCluster(1, 0);
  const { time, brokers } = cluster;
  const [first, second, third] = brokers.map((broker) => broker.driver!);
  const heartbeatsPerSecond = async () => {
    const before = first!.metrics.heartbeatsSent;
    await time.runFor(90_000);
    return (first!.metrics.heartbeatsSent - before) / 90;
  };
  const shareGroup = async () => {
    const voters = brokers.slice(0, 2).map((broker) => ({
      replicaId: replicaId(broker.brokerId),
      brokerId: broker.brokerId,
      storeId: broker.storeIdText,
    }));
    const membership = { voters, votersOutgoing: [], learners: [] };
    for (const [at, driver] of [first!, second!].entries()) {
      driver.create({
        groupId: groupId(1),
        replicaId: voters[at]!.replicaId,
        membership,
        descriptor: new Uint8Array(0),
      });
    }
    await time.runUntilTrue(() => third!.leaderOf(groupId(1))?.ready === true, 5_000);
  };
  return { ...cluster, first: first!, heartbeatsPerSecond, shareGroup };
}

const [FAST, SLOW] = [1000 / 150, 1000 / 900];

describe('brokers that vote in no group together', () => {
  it('exchange heartbeats slowly, and never take each other for dead when the pace changes', async () => {
    const { brokers, first, heartbeatsPerSecond, shareGroup } = await withoutGroups();
    expect(await heartbeatsPerSecond()).toBeCloseTo(2 * SLOW, 0);
    await shareGroup();
    expect(await heartbeatsPerSecond()).toBeCloseTo(FAST + SLOW, 0);
    void first.remove(groupId(1), replicaId(1));
    expect(await heartbeatsPerSecond()).toBeCloseTo(2 * SLOW, 0);
    expect(brokers.map(({ driver }) => driver!.metrics.peersDied)).toEqual([0, 0, 0]);
  });

  it('notice a frozen peer within two liveness timeouts, and a fellow voter within one', async () => {
    const { time, brokers, first, shareGroup } = await withoutGroups();
    await shareGroup();
    for (const broker of brokers.slice(1)) broker.pause();
    await time.runFor(1_100);
    expect(first.isBrokerLive(brokerId(2))).toBe(false);
    await time.runFor(900);
    expect(first.isBrokerLive(brokerId(3))).toBe(false);
  });
});
