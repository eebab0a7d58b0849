import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { comparison } from './comparison/comparison.ts';
import type { Results } from './results.ts';
import { Runner, type RunnerOptions } from './runner.ts';

test('the comparison measures the clusters that it warmed up, in every cell and round', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }).setTimerTickMode('nextTimerAsync');
  const log = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => {
    vi.useRealTimers();
    log.mockRestore();
  });
  const started: string[] = [];
  const kindOf = (name: string) => ({
    name,
    managed: true,
    create: () => ({ pids: () => new Map(), start: async () => started.push(name), wipe: async () => {} }),
  });
  const runner = new Runner({
    kinds: [kindOf('A'), kindOf('B')],
    rounds: 2,
    scale: 'full',
    heatSecondsMin: 0,
    againMax: 0,
    limitMinutes: Number.POSITIVE_INFINITY,
    directory: tmpdir(),
    settler: { settle: async () => {} },
    save() {},
  } as unknown as RunnerOptions);
  const workload = { ...comparison, heat: async () => {} };
  const cells = comparison.cells('full').map((cell) => ({ ...cell, run: async () => ({ figures: [] }) }));
  const results = { cells: [] } as unknown as Results;

  await runner.run([{ workload, cells }], results);

  expect(started).toEqual(['B', 'A']);
  expect(results.cells.map(({ runs }) => runs.length)).toEqual(cells.map(({ machineOnly }) => (machineOnly ? 2 : 4)));
});
