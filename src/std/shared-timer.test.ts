import { expect, test, vi } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { onSharedTimer } from './shared-timer.ts';

test('tasks that start at different times run on one timer, at their interval', async () => {
  const time = new SimulatedTime();
  const after = vi.spyOn(time, 'after');
  const runs: string[] = [];
  const repeat = (name: string) =>
    onSharedTimer(time, 250, () => {
      runs.push(`${name} ${time.now}`);
      repeat(name);
    });
  repeat('a');
  await time.runFor(100);
  repeat('b');
  await time.runFor(450);
  expect(runs).toEqual(['a 250', 'b 250', 'a 500', 'b 500']);
  expect(after.mock.calls.filter(([delayMs]) => delayMs === 250)).toHaveLength(3);
});

test('a cancelled task does not run, even in the running round, and the others do', async () => {
  const time = new SimulatedTime();
  const runs: string[] = [];
  onSharedTimer(time, 250, () => runs.push('alone')).cancel();
  const first = onSharedTimer(time, 250, () => {
    onSharedTimer(time, 250, () => runs.push('next round'));
    first.cancel();
    second.cancel();
  });
  const second = onSharedTimer(time, 250, () => runs.push('second'));
  await time.runFor(1_000);
  expect(runs).toEqual(['next round']);
});
