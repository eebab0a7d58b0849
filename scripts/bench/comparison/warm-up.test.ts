import { expect, test } from 'vitest';
import { milliseconds, recordsPerSecond } from '../workloads/figures.ts';
import { warmUp } from './warm-up.ts';

test.each([
  ['rate', [50, 100, 100, 120, 118, 122].map(recordsPerSecond)],
  ['latency', [9, 5, 5, 6].map((ms) => milliseconds('p50', ms))],
])('a warm-up ends when the %s has stopped improving for three rounds', async (_, rounds) => {
  expect(await warmUp(async () => ({ figures: [rounds.shift()!] }))).toBe(true);
  expect(rounds).toEqual([]);
});

test('a system that keeps getting faster is not warm', async () => {
  let round = 0;
  expect(await warmUp(async () => ({ figures: [recordsPerSecond(1.1 ** round++)] }))).toBe(false);
});
