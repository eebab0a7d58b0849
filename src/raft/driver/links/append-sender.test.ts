import { describe, expect, it } from 'vitest';
import type { SimulatedBroker } from '../../../../test/simulation/simulated-broker.ts';
import { smallCluster } from '../../../../test/simulation/small-cluster.ts';
import { groupId } from '../../../std/brands.ts';
import type { Wal } from '../../../wal/wal.ts';

const GROUP = groupId(1);

function propose({ driver }: SimulatedBroker, group: number, id: number): Promise<string> {
  const payload = Buffer.alloc(8);
  payload.writeDoubleBE(id);
  return new Promise((resolve) => driver!.get(groupId(group))!.propose([payload], ({ kind }) => resolve(kind)));
}

describe('AppendSender', () => {
  it('sends each follower one message per entry, and the last commit index after a short delay', async () => {
    const { time, brokers } = await smallCluster(1, 1);
    const groupOn = (broker: SimulatedBroker) => broker.driver!.get(GROUP)!;
    const leader = brokers.find((broker) => groupOn(broker).isReady)!;
    const followers = brokers.filter((broker) => broker !== leader);
    const { metrics } = leader.driver!;
    const before = metrics.appendMessagesSent;
    for (let id = 1; id <= 20; id++) expect(await time.settle(propose(leader, 1, id))).toBe('applied');
    expect(metrics.appendMessagesSent - before).toBe(2 * 20);
    const { lastIndex } = groupOn(leader);
    expect(followers.map((broker) => groupOn(broker).appliedIndex)).toEqual([lastIndex - 1, lastIndex - 1]);
    await time.runFor(60);
    expect(followers.map((broker) => groupOn(broker).appliedIndex)).toEqual([lastIndex, lastIndex]);
    expect(metrics.appendMessagesSent - before).toBe(2 * 20 + 2);
  });

  it.each([
    { name: 'append', queuedBytes: 0, messages: 1 },
    { name: 'control', queuedBytes: 1, messages: 0 },
  ])(
    'acknowledges on the $name channel if $queuedBytes bytes of entries are queued',
    async ({ queuedBytes, messages }) => {
      const { time, brokers } = await smallCluster(1, 1);
      const followers = brokers.map(({ driver }) => driver!).filter((driver) => !driver.get(GROUP)!.isReady);
      for (const { transport, metrics } of followers) {
        transport.queuedBytes = () => queuedBytes;
        metrics.appendMessagesSent = 0;
      }
      expect(await time.settle(propose(brokers[1]!, 1, 1))).toBe('applied');
      await time.runFor(60);
      expect(followers.map(({ metrics }) => metrics.appendMessagesSent)).toEqual([messages, messages]);
    },
  );

  it('keeps an applied entry in memory only until the slowest follower has it', async () => {
    const { time, brokers } = await smallCluster(1, 1);
    const leader = brokers[1]!;
    const { entryCache } = leader.driver!.storage as Wal;
    brokers[0]!.slowDiskMs = 100;
    expect(await time.settle(propose(leader, 1, 1))).toBe('applied');
    expect(entryCache.bytes).toBeGreaterThan(0);
    await time.runFor(500);
    expect(entryCache.bytes).toBe(0);
  });

  it("sends a commit index with another group's entries", async () => {
    const { time, brokers } = await smallCluster(1, 4);
    const leader = brokers[1]!;
    const { metrics } = leader.driver!;
    metrics.appendMessagesSent = 0;
    await time.settle(propose(leader, 1, 1));
    await time.runFor(30);
    await time.settle(propose(leader, 4, 2));
    await time.runFor(30);
    expect(brokers[0]!.driver!.get(GROUP)!.appliedIndex).toBe(leader.driver!.get(GROUP)!.lastIndex);
    expect(metrics.appendMessagesSent).toBe(2 * 2);
  });
});
