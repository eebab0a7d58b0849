import { execFile } from 'node:child_process';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ROOT } from '../../../test/support/build.ts';
import { PATIENT, startCluster } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import { connectSocket } from '../../node/net/node-network.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { nodeClock, nodeTimers } from '../../node/node-time.ts';
import type { Socket } from '../../std/network.ts';
import type { Cluster } from '../../testing/testing.d.cts';
import type { ClientMachine } from '../clients.ts';
import { openQueueOn } from '../open-queue.ts';
import type { ClientOptions } from '../queue.d.cts';
import { QueueWorker } from '../queue-worker.ts';
import { settingsKey } from './settings-key.ts';
import { SharedConnections } from './shared-connections.ts';

describe('the queues and workers of a process', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ brokers: 3, properties: PATIENT });
  });
  afterAll(() => cluster.stop());

  test('need at most 90 connections for 30 of each, and the last one closes them all', async () => {
    const open = new Set<Socket>();
    const time = { clock: nodeClock, timers: nodeTimers };
    const machine: ClientMachine = {
      ...time,
      random: nodeRandom,
      shared: new SharedConnections(time),
      async connect(endpoint, timeoutMs) {
        const socket = await connectSocket(endpoint, timeoutMs);
        const destroy = socket.destroy.bind(socket);
        open.add(socket);
        socket.destroy = () => open.delete(socket) && destroy();
        return socket;
      },
    };
    const problems: string[] = [];
    let done = 0;
    const start = (topic: string) => {
      const options = { brokers: cluster.brokers, topic };
      const onError = ({ message }: Error) => message.includes('does not exist') || problems.push(message);
      const worker = QueueWorker.start({ ...options, group: topic, onError }, () => done++, machine);
      return Promise.all([openQueueOn(machine, options), worker]);
    };
    const pairs = await Promise.all(Array.from({ length: 30 }, (_, at) => start(`jobs-${at}`)));
    await Promise.all(pairs.map(([queue]) => queue.add({ value: 'first' })));
    await until(() => done === 30);
    expect(open.size).toBeLessThanOrEqual(90);

    const [queue, worker] = pairs.pop()!;
    await Promise.all(pairs.flatMap(([{ close }, { stop }]) => [close(), stop()]));
    await queue.add({ value: 'second' });
    await until(() => done === 31);
    await Promise.all([queue.close(), worker.stop()]);
    await until(() => open.size === 0);
    expect(problems).toEqual([]);
  });

  test('keep it alive until the worker has stopped and the last call has ended, although a queue stays open', async () => {
    const program = `import { openQueue, startWorker } from 'flotilla/queue';
      const options = { brokers: process.argv.slice(1), topic: 'script' };
      const queue = await openQueue(options);
      await queue.add({ value: 'job', delayMs: 300 });
      const stopAndCount = () => worker.stop().then(() => queue.counts('script'));
      const worker = await startWorker({ ...options, group: 'script' }, () => {
        stopAndCount().then(({ waiting }) => console.log('waiting', waiting));
      });`;
    const args = ['--input-type=module', '--eval', program, ...cluster.brokers];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, timeout: 30_000 });
    expect(stdout).toBe('waiting 0\n');
  });
});

describe('the settings', () => {
  const sasl = { mechanism: 'plain', username: 'alice', password: 'secret' } as const;
  const keyOf = (options: Partial<ClientOptions>) => settingsKey({ brokers: ['a:1'], topic: 'jobs', ...options });

  test('are equal if their contents are, whatever the topic, the order of the fields and the sandbox', () => {
    const ssl = runInNewContext('({ ca: [new Uint8Array([1, 2])], servername: "a" })');
    expect(keyOf({ sasl: { ...sasl }, ssl, topic: 'other' })).toBe(
      keyOf({ sasl, ssl: { servername: 'a', ca: [Buffer.from([1, 2])] } }),
    );
  });

  test('differ in each broker, credential and TLS option, also if an object hides it', () => {
    const keys = [
      {},
      { brokers: ['b:1'] },
      { clientId: 'other' },
      { sasl },
      { sasl: { ...sasl, username: 'bob' } },
      { sasl: { ...sasl, password: 'guess' } },
      { sasl: { ...sasl, mechanism: 'scram-sha-256' as const } },
      { ssl: true },
      { ssl: { rejectUnauthorized: false } },
      { ssl: { cert: Buffer.from('a') } },
      { ssl: { cert: Buffer.from('b') } },
      { ssl: Object.create({ cert: 'a' }) },
      { ssl: Object.create({ cert: 'b' }) },
      ...[1, 2].map(() => ({ ssl: { secureContext: createSecureContext() } })),
      ...[1, 2].map(() => ({ ssl: { checkServerIdentity: () => undefined } })),
    ].map(keyOf);
    expect(new Set(keys).size).toBe(keys.length);
  });
});
