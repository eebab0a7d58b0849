/**
 * No public name in released.json may disappear. Metric labels are checked on running brokers, in
 * test/compat/metrics.test.ts.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { DAMAGE_EVENTS, RECOVERY_EVENTS } from '../simulation/cluster/coverage.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import {
  type Interfaces,
  listInterfaces,
  METRIC_LABELS,
  messagesFile,
  namesMissingIn,
  RELEASED,
} from './interfaces.ts';
import { RELEASED_TYPES } from './released-types.ts';

let now: Interfaces;
let messages: Interfaces;
beforeAll(async () => {
  ({ names: now, messages } = await listInterfaces());
}, 120_000);

test('every released name is still there', () => {
  expect(namesMissingIn(now, { ...RELEASED, [METRIC_LABELS]: [] })).toEqual([]);
});

test('every name is in released.json: `npm run interfaces` adds new ones', () => {
  expect(namesMissingIn(RELEASED, now)).toEqual([]);
});

test.each(readdirSync(RELEASED_TYPES))('the messages still have every field that the brokers of %s use', (version) => {
  expect(namesMissingIn(messages, JSON.parse(readFileSync(messagesFile(version), 'utf8')))).toEqual([]);
});

test('brokers log the events that the simulation looks for', () => {
  expect(now['log events']).toEqual(expect.arrayContaining([...RECOVERY_EVENTS, ...DAMAGE_EVENTS]));
});

test('a failed command still exits with 1 (broker exit codes: test/compat/process.test.ts)', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  const reason = `There is no cluster in ${cluster.directory}; create one with`;
  await expect(cluster.command('status')).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`cluster.sh: ${reason} ./cluster.sh start\n`),
  });
  expect(await cluster.flotilla(['local', 'status'])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^flotilla: There is no cluster .* flotilla local start\n$/),
  });
});
