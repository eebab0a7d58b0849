import { expect, it } from 'vitest';
import { smallCluster } from './small-cluster.ts';

/** A sync takes up to one and a half times this. Two of them in a row stay below the limit for a stalled disk. */
const SLOW_DISK_MS = 950;

it.each([1, 2, 3, 4])('elects leaders with one broker down and slow disks on the others (seed %i)', async (seed) => {
  const { time, random, brokers, untilReady } = await smallCluster(seed, 3);
  const [dead, ...survivors] = brokers;
  for (const broker of survivors) broker.slowDiskMs = SLOW_DISK_MS;
  dead!.crash(random, false);
  expect(await untilReady(survivors, time.now)).toBeLessThan(8_000);
});
