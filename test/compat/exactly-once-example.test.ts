import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/build.ts';
import { installExample } from '../support/example.ts';
import { clusterForTest, valuesIn } from '../support/testing-package.ts';
import { until } from '../support/until.ts';

const WAIT = { timeout: 60_000 };

test('the manual shows the whole example', () => {
  const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
  expect(read('docs/transactions.md')).toContain(read('examples/exactly-once/billing.js'));
});

test('an order is billed once although one of two instances is frozen in its transaction', async () => {
  const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1, bills: 1 } });
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-example-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { cwd, args, env } = installExample('exactly-once', directory, cluster.bootstrapServers);
  const start = (INSTANCE: string) => {
    const child = spawn('sh', args, { cwd, env: { ...env, INSTANCE }, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  };

  await cluster.produce('orders', [{ value: 'a' }]);
  const fault = await cluster.fail({ api: 'Produce', topic: 'bills', times: Infinity }, 'NOT_ENOUGH_REPLICAS');
  const first = start('1');
  await until(() => fault.hits > 0);
  first.kill('SIGSTOP');
  await fault.end();
  await cluster.expireSession('billing');
  const second = start('2');
  await cluster.waitForLag('billing', 0, WAIT);
  second.kill('SIGTERM');
  expect(await once(second, 'exit')).toEqual([0, null]);

  first.kill('SIGCONT');
  await cluster.produce('orders', [{ value: 'b' }]);
  await expect.poll(() => valuesIn(cluster, 'bills'), WAIT).toContain('Bill for b');
  expect(await valuesIn(cluster, 'bills')).toEqual(['Bill for a', 'Bill for b']);
  expect(await cluster.records('bills', { uncommitted: true })).toHaveLength(3);
}, 120_000);
