import { expect, test } from 'vitest';
import { Shutdown } from './shutdown.ts';

test('stops all background work at once, then closes in reverse order, including what a late start adds', async () => {
  const shutdown = new Shutdown();
  const steps: string[] = [];
  shutdown.defer(() => steps.push('WAL'));
  shutdown.first(async () => steps.push(await Promise.resolve('slow task')));
  shutdown.first(() => steps.push('task'));
  shutdown.defer(() => {
    steps.push('replicas');
    shutdown.first(() => steps.push('late task'));
  });
  await shutdown.run();
  expect(steps).toEqual(['task', 'slow task', 'replicas', 'late task', 'WAL']);
});

test('a second stop waits for the first, instead of closing the WAL under running replicas', async () => {
  const shutdown = new Shutdown();
  const steps: string[] = [];
  shutdown.defer(() => steps.push('WAL'));
  shutdown.defer(async () => steps.push(await Promise.resolve('replicas')));
  void shutdown.run();
  await shutdown.run();
  expect(steps).toEqual(['replicas', 'WAL']);
});
