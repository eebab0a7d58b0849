import { expect, test } from 'vitest';
import { milliseconds, recordsPerSecond } from '../workloads/figures.ts';
import { comparedRows, drawComparison, renderComparison } from './report.ts';

const run = (system: string, round: number, rate: number, p50: number) => ({
  system,
  round,
  load: 0,
  stealShare: 0,
  figures: [recordsPerSecond(rate), milliseconds('p50', p50)],
});
const cellOf = (...runs: ReturnType<typeof run>[]) => ({
  workload: 'compare',
  cell: 'compare-a',
  label: 'A & B',
  runs,
});

test('a higher rate counts for Flotilla, and a higher latency against it, in noisy runs too', () => {
  const rows = comparedRows([
    cellOf(run('Flotilla', 0, 300, 4), run('Kafka', 0, 100, 2), run('Kafka', 1, 100, 2), {
      ...run('Flotilla', 1, 100, 4),
      stealShare: 0.5,
    }),
  ]);
  expect(renderComparison(rows).split('\n').slice(2, 4)).toEqual([
    '| A & B | records/s | 200 | 100 | inconclusive (1.00–3.00) |',
    '| A & B: p50 | ms | 4 | 2 | 0.50x (0.50–0.50) |',
  ]);
  expect(rows[0]!.ratio.median).toBe(2);
  expect(drawComparison(rows)).toMatch(/A &amp; B<.*>inconclusive<.*p50<.*>0.50x</s);
});

test('a Kafka that fsyncs gets a last column, and the ratio stays that to the default one', () => {
  const cell = cellOf(run('Flotilla', 0, 300, 4), run('Kafka', 0, 100, 2), run('Kafka-fsync', 0, 50, 9));
  expect(renderComparison(comparedRows([cell]))).toContain('| 300 | 100 | 3.00x | 50 |');
});

test('work that failed on one system has no row', () => {
  expect(comparedRows([cellOf(run('Flotilla', 0, 300, 4)), cellOf()])).toEqual([]);
});
