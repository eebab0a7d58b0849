import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { MetadataFreshness } from './metadata-freshness.ts';

test('MetadataFreshness reports stale metadata before the limit, and reports recovery', async () => {
  const time = new SimulatedTime();
  let isHeard = true;
  const changes: [number, boolean][] = [];
  const freshness = new MetadataFreshness({
    cluster: {
      refresh: async (timeoutMs) => {
        if (!isHeard) await new Promise<void>((resolve) => time.after(timeoutMs, resolve));
        return isHeard;
      },
    },
    clock: time,
    timers: time,
    maxMs: 10_000,
    onChange: (isStale) => changes.push([time.monotonicMs(), isStale]),
    fail: (error) => {
      throw error;
    },
  });
  freshness.start();
  await time.runFor(60_000);
  expect(changes).toEqual([]);
  isHeard = false;
  const sinceMs = time.monotonicMs();
  await time.runFor(10_000);
  expect(changes).toEqual([[expect.any(Number), true]]);
  expect(changes[0]![0] - sinceMs).toBeGreaterThan(4_000);
  isHeard = true;
  await time.runFor(4_000);
  expect(changes[1]?.[1]).toBe(false);
  freshness.stop();
});
