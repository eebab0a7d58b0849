/** brokers.per.host with real processes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { ROOT } from '../support/script-cluster.ts';
import { until } from '../support/until.ts';

const PROGRAM = [join(ROOT, 'dist', 'src', 'flotilla.cjs'), 'broker'];

test('a supervisor runs its brokers, restarts one, takes them along when killed, and stops them', async () => {
  // Builds what is out of date.
  execFileSync(join(ROOT, 'cluster.sh'), ['help'], { env: { ...process.env, FLOTILLA_NO_INSTALL: '1' } });
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-host-'));
  const { ports, release } = await claimPorts(6);
  const started: BrokerProcess[] = [];
  onTestFinished(async () => {
    for (const each of started) each.signal('SIGKILL');
    await Promise.all(started.map((each) => each.ended()));
    release();
    rmSync(directory, { recursive: true });
  });
  const properties = {
    'node.id': 1,
    'broker.host': 'a',
    'brokers.per.host': 2,
    listeners: `PLAINTEXT://127.0.0.1:${ports[0]}`,
    'raft.listener': `127.0.0.1:${ports[2]}`,
    'http.listener': `127.0.0.1:${ports[4]}`,
    'controller.quorum.voters': `1@127.0.0.1:${ports[2]}`,
    'log.dirs': join(directory, 'data'),
    'wal.dir': join(directory, 'wal'),
    'disk.reserve.bytes': 0,
    'wal.segment.bytes': 2 ** 20,
  };
  const start = (): BrokerProcess => {
    const supervisor = BrokerProcess.start(join(directory, 'host.properties'), properties, {}, PROGRAM);
    started.push(supervisor);
    return supervisor;
  };
  const serving = (host: BrokerProcess, count: number): Promise<void> =>
    until(() => {
      if (host.exitCode !== undefined) throw new Error(`The supervisor ended: ${host.output}`);
      return host.output.split('Serving clients').length > count;
    });

  const first = start();
  await serving(first, 2);
  expect(first.output).toMatch(new RegExp(`"node":1001,"listener":"127.0.0.1:${ports[1]}"`));
  process.kill(Number(/"broker":1001,"pid":(\d+)/.exec(first.output)![1]), 'SIGKILL');
  const twice = start();
  expect(await twice.ended()).toBe(2);
  expect(twice.lastLine).toContain(`is in use by another process: process ${first.pid}`);
  await serving(first, 3);

  first.signal('SIGKILL');
  // The brokers share its standard error, so this waits for them too.
  await first.ended();
  expect(first.output.match(/its supervisor has died/g)).toHaveLength(2);

  const second = start();
  await serving(second, 2);
  second.signal('SIGTERM');
  expect(await second.ended()).toBe(0);
  expect(second.output.match(/"msg":"Stopped"/g)).toHaveLength(2);
});
