import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { smallCluster } from '../../../test/simulation/small-cluster.ts';
import { DriverTime } from './driver-time.ts';

test('a sleep counts before the input, and only the beginning of a pause counts after it', () => {
  const time = new DriverTime(new SimulatedTime(), 1_000, 100, () => {});
  time.wakeBy(150);
  time.beforeInput(6_000);
  expect(time.nowMs).toBe(150);
  expect(time.afterInput(6_000)).toBe(4_800);
  expect(time).toMatchObject({ nowMs: 200, lateMs: 4_850 });
});

test('an idle driver wakes only for heartbeats, and keeps up with real time', async () => {
  const { time, brokers } = await smallCluster(1, 3);
  const driver = brokers[0]!.driver!;
  const [passes, nowMs] = [driver.metrics.passes, driver.nowMs];
  await time.runFor(100 * driver.config.heartbeatIntervalMs);
  expect(driver.metrics.passes - passes).toBeLessThan(3 * 105);
  expect(driver.nowMs - nowMs).toBeGreaterThan(98 * driver.config.heartbeatIntervalMs);
});

test.each([910, 960, 1_000])(
  'an idle driver finds a frozen peer within 50 ms of a timeout of %i ms',
  async (livenessTimeoutMs) => {
    const { time, brokers } = await smallCluster(1, 3, { livenessTimeoutMs });
    const driver = brokers[0]!.driver!;
    const peer = driver.peers.get(brokers[1]!.brokerId)!;
    for (const broker of brokers.slice(1)) broker.pause();
    await time.runUntilTrue(() => !peer.live);
    expect(driver.nowMs - peer.lastHeardMs).toBeLessThanOrEqual(livenessTimeoutMs + 51);
  },
);
