import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { CatchUpPace } from './catch-up-pace.ts';

const MB = 1_000_000;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** A broker that commits every 10 ms. `commitMs` maps the transfer rate to the commit latency. */
function broker(commitMs: (rate: number) => number, throttle = UNLIMITED) {
  const time = new SimulatedTime();
  const machine = time.machine();
  const pace = new CatchUpPace({ clock: machine, timers: machine }, () => throttle);
  const run = async (seconds: number, isMoving: boolean): Promise<number> => {
    let rate = 0;
    for (let step = 0; step < 100 * seconds; step++) {
      if (isMoving) {
        const now = pace.of(true);
        rate = now.bytesPerSecond;
        void now.take(rate / 100);
      }
      await time.runFor(10);
      pace.didCommit(machine.monotonicMs() - commitMs(rate), machine.monotonicMs());
    }
    return rate;
  };
  return { time, pace, run };
}

test.each([20 * MB, 300 * MB])('finds the rate above which producers wait longer: %i', async (felt) => {
  const { run } = broker((rate) => (rate > felt ? 20 : 2));
  await run(5, false);
  await run(15, true);
  for (let second = 0; second < 10; second++) {
    const rate = await run(1, true);
    expect(rate).toBeGreaterThan(felt / 2);
    expect(rate).toBeLessThan(felt * 1.25);
  }
});

test('keeps a minimum rate however slow commits become', async () => {
  const { run } = broker((rate) => (rate > 0 ? 500 : 2));
  await run(5, false);
  expect(await run(10, true)).toBe(8 * MB);
});

test('does not limit urgent transfers, or any transfer while producers are idle', async () => {
  const { time, pace, run } = broker(() => 2);
  await run(1, false);
  expect(pace.of(false).bytesPerSecond).toBe(UNLIMITED);
  expect(pace.of(true).bytesPerSecond).toBe(8 * MB);
  await time.runFor(3_000);
  expect(pace.of(true).bytesPerSecond).toBe(UNLIMITED);
});

test.each([1 * MB, 500 * MB])('a throttle of %i applies to all transfers', async (throttle) => {
  const { pace, run } = broker((rate) => (rate > 0 ? 500 : 2), throttle);
  await run(1, false);
  expect(await run(3, true)).toBe(throttle);
  expect(pace.of(false).bytesPerSecond).toBe(throttle);
});
