import { expect, test } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { NoResponseError } from '../client/kafka-client.ts';
import { sleep } from '../std/sleep.ts';
import { QueueCalls } from './queue-calls.ts';

/** Its method takes as long as its argument says, and times out after 15 s. */
function setUp() {
  const time = new SimulatedTime();
  const calls = new QueueCalls({} as never, {} as never);
  const running = { now: 0, most: 0 };
  const newMethod = () =>
    calls.method(async (_, tookMs: number) => {
      running.most = Math.max(running.most, ++running.now);
      await sleep(time, Math.min(tookMs, 15_000));
      running.now--;
      if (tookMs > 15_000) throw new NoResponseError('No response');
    });
  return { time, running, newMethod, method: newMethod() };
}

const failuresOf = async (calls: Promise<unknown>[]) =>
  (await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected').length;

test('a burst of calls runs a few at a time, and one that times out fails no other', async () => {
  const { time, running, method } = setUp();
  const burst = Array.from({ length: 500 }, (_, at) => method(at === 0 ? Infinity : 500));
  expect([await time.settle(failuresOf(burst), 60_000), running.most]).toEqual([1, 8]);
});

test('an outage fails the whole burst after one timeout, and no later call', async () => {
  const { time, method } = setUp();
  expect(await time.settle(failuresOf(Array.from({ length: 500 }, () => method(Infinity))), 15_100)).toBe(500);
  await time.settle(method(10));
});

test('a burst holds up no other method', async () => {
  const { time, method, newMethod } = setUp();
  for (let left = 500; left > 0; left--) void method(500);
  await time.settle(newMethod()(10), 20);
});
