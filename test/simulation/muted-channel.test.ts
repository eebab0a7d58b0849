/**
 * One channel of a link stalls while the others work. On real sockets, a flipped bit in a length field makes the
 * receiver wait for bytes that never come.
 */
import { expect, it } from 'vitest';
import { RAFT_DRIVER_DEFAULTS } from '../../src/raft/driver/raft-driver-config.ts';
import { CHANNEL } from '../../src/raft/transport.ts';
import { groupId } from '../../src/std/brands.ts';
import type { SimulatedBroker } from './simulated-broker.ts';
import { smallCluster } from './small-cluster.ts';

const SILENCE_MAX_MS = RAFT_DRIVER_DEFAULTS.channelSilenceMaxMs;
const PROBE_INTERVAL_MS = SILENCE_MAX_MS / 4;

for (const channel of [CHANNEL.append, CHANNEL.bulk, CHANNEL.forward]) {
  it(`drops a link only when channel ${channel} is silent while heartbeats arrive`, async () => {
    const { time, network, brokers } = await smallCluster(3, 3);
    const group = groupId(1);
    const leader = brokers.find((broker) => broker.driver!.get(group)!.role === 'leader')!;
    const follower = brokers.find((broker) => broker !== leader)!;
    const links = (broker: SimulatedBroker): number => broker.driver!.metrics.linksUp;
    // An idle hour drops no link.
    const before = brokers.map(links);
    await time.runFor(3_600_000);
    expect(brokers.map(links)).toEqual(before);

    expect(network.muteChannel(leader.brokerId, follower.brokerId, channel)).toBe(true);
    let applied = false;
    leader.driver!.get(group)!.propose([new Uint8Array([1, 0, 0, 0, 0, 0, 0, 0])], ({ kind }) => {
      applied = kind === 'applied';
    });
    const isEven = (): boolean =>
      applied && follower.driver!.get(group)!.appliedIndex === leader.driver!.get(group)!.lastIndex;
    const mutedMs = time.now;
    await time.runUntilTrue(() => links(follower) === links(leader) && links(leader) > before[0]!, 2 * SILENCE_MAX_MS);
    // The silence began with the last probe.
    expect(time.now - mutedMs).toBeGreaterThan(SILENCE_MAX_MS - PROBE_INTERVAL_MS - 1_000);
    expect(time.now - mutedMs).toBeLessThan(SILENCE_MAX_MS + 2_000);
    await time.runUntilTrue(isEven, 5_000);
    expect(brokers.map(links).toSorted()).toEqual([before[0]!, before[0]! + 1, before[0]! + 1]);
  });
}

it('gives a starved peer as many heartbeats to acknowledge in as a healthy one', async () => {
  const { time, network, brokers } = await smallCluster(3, 3);
  const [healthy, starved] = [brokers[0]!, brokers[1]!];
  network.block(healthy.brokerId, starved.brokerId);
  for (let turn = 0; turn < 6; turn++) {
    starved.pause();
    await time.runFor(475);
    starved.resume();
    await time.runFor(25);
  }
  expect(healthy.driver!.metrics.linksLost).toBe(0);
  await time.runFor(3_000);
  expect(healthy.driver!.metrics.linksLost).toBe(1);
});
