import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { comparison } from './comparison/comparison.ts';
import { Runner } from './runner.ts';

test('the comparison measures the clusters that it warmed up, in every cell and round', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }).setTimerTickMode('nextTimerAsync');
  const log = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => {
    vi.useRealTimers();
    log.mockRestore();
  });
  const started = [];
  const kindOf = (name) => ({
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
  });
  const workload = { ...comparison, heat: async () => {} };
  const cells = comparison.cells('full').map((cell) => ({ ...cell, run: async () => ({ figures: [] }) }));
  const results = { cells: [] };

  await runner.run([{ workload, cells }], results);

  expect(started).toEqual(['B', 'A']);
  expect(results.cells.map(({ runs }) => runs.length)).toEqual(cells.map(({ machineOnly }) => (machineOnly ? 2 : 4)));
});
