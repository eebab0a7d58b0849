/** brokers.per.host with real processes. */
import { expect, onTestFinished, test } from 'vitest';
import { withFewThreads } from '../support/broker-process.ts';
import { build, builtFile } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';

test('a supervisor runs its brokers, restarts one, takes them along when killed, and stops them', async () => {
  build();
  const cluster = await ProcessCluster.create({
    nodes: 1,
    brokersPerHost: 2,
    program: withFewThreads([process.execPath, builtFile('flotilla.cjs'), 'broker']),
    properties: (id, layout) => ({
      'broker.host': 'a',
      'wal.dir': layout.fileOf(id, 'wal'),
      'disk.reserve.bytes': 0,
      'wal.segment.bytes': 2 ** 20,
    }),
  });
  onTestFinished(() => cluster.close());

  const first = cluster.spawn(1);
  await first.serves(2);
  expect(first.output).toMatch(new RegExp(`"node":1001,"listener":"127.0.0.1:${cluster.port + 1}"`));
  process.kill(Number(/"broker":1001,"pid":(\d+)/.exec(first.output)![1]), 'SIGKILL');
  const twice = cluster.spawn(1);
  expect(await twice.ended()).toBe(2);
  expect(twice.lastLine).toContain(`is in use by another process: process ${first.pid}`);
  await first.serves(3);

  first.signal('SIGKILL');
  // The brokers share its standard error, so this waits for them too.
  await first.ended();
  expect(first.output.match(/its supervisor has died/g)).toHaveLength(2);

  const second = cluster.spawn(1);
  await second.serves(2);
  expect(await second.end('SIGTERM')).toBe(0);
  expect(second.output.match(/"msg":"Stopped"/g)).toHaveLength(2);
});
