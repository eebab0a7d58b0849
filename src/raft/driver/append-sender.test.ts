import { describe, expect, it } from 'vitest';
import type { SimulatedBroker } from '../../../test/simulation/simulated-broker.ts';
import { smallCluster } from '../../../test/simulation/small-cluster.ts';
import { groupId } from '../../std/brands.ts';

const GROUP = groupId(1);

describe('AppendSender', () => {
  it('sends each follower one message per entry, and the last commit index after a short delay', async () => {
    const { time, brokers } = await smallCluster(1, 1);
    const groupOn = (broker: SimulatedBroker) => broker.driver!.get(GROUP)!;
    const leader = brokers.find((broker) => groupOn(broker).isReady)!;
    const followers = brokers.filter((broker) => broker !== leader);
    const { metrics } = leader.driver!;
    const before = metrics.appendMessagesSent;
    for (let id = 1; id <= 20; id++) {
      const payload = Buffer.alloc(8);
      payload.writeDoubleBE(id);
      let isApplied = false;
      groupOn(leader).propose([payload], ({ kind }) => {
        isApplied = kind === 'applied';
      });
      await time.runUntilTrue(() => isApplied);
    }
    expect(metrics.appendMessagesSent - before).toBe(2 * 20);
    const { lastIndex } = groupOn(leader);
    expect(followers.map((broker) => groupOn(broker).appliedIndex)).toEqual([lastIndex - 1, lastIndex - 1]);
    await time.runFor(60);
    expect(followers.map((broker) => groupOn(broker).appliedIndex)).toEqual([lastIndex, lastIndex]);
    expect(metrics.appendMessagesSent - before).toBe(2 * 20 + 2);
  });
});
