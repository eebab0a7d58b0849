/**
 * No public name in released.json may disappear. Metric labels are checked on running brokers, in
 * test/compat/metrics.test.ts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { DAMAGE_EVENTS, RECOVERY_EVENTS } from '../simulation/cluster/coverage.ts';
import { type Interfaces, listInterfaces, METRIC_LABELS, namesMissingIn, RELEASED } from './interfaces.ts';

let now: Interfaces;
beforeAll(async () => {
  now = await listInterfaces();
}, 120_000);

test('every released name is still there', () => {
  expect(namesMissingIn(now, { ...RELEASED, [METRIC_LABELS]: [] })).toEqual([]);
});

test('every name is in released.json: `npm run interfaces` adds new ones', () => {
  expect(namesMissingIn(RELEASED, now)).toEqual([]);
});

test('brokers log the events that the simulation looks for', () => {
  expect(now['log events']).toEqual(expect.arrayContaining([...RECOVERY_EVENTS, ...DAMAGE_EVENTS]));
});

test('a failed command still exits with 1 (broker exit codes: test/compat/process.test.ts)', async () => {
  const file = fileURLToPath(new URL('../../scripts/cluster.ts', import.meta.url));
  const environment = { ...process.env, FLOTILLA_DIR: join(tmpdir(), 'flotilla-is-not-here') };
  const child = spawn(process.execPath, ['--import', 'tsx', file, 'status'], { env: environment, stdio: 'ignore' });
  expect(await once(child, 'exit')).toEqual([1, null]);
});
