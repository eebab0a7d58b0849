import { expect, test } from 'vitest';
import { BacklogAge } from './backlog-age.ts';

test('a long backlog needs few marks, and its age is overstated by an eighth at most', () => {
  const backlog = new BacklogAge();
  const seconds = 20_000;
  for (let second = 0; second < seconds; second++) backlog.note({ from: 0, to: second + 1 }, 1000 * second);
  expect(backlog.markCount).toBeLessThan(150);
  for (let from = 0; from < seconds; from += 97) {
    backlog.note({ from, to: seconds }, 1000 * seconds);
    const excess = from - backlog.sinceMs! / 1000;
    expect(excess).toBeGreaterThanOrEqual(0);
    expect(excess).toBeLessThanOrEqual((seconds - from) / 8);
  }
  backlog.note({ from: seconds, to: seconds }, 1000 * seconds);
  expect(backlog.sinceMs).toBeUndefined();
});
