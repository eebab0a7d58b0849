/** `flotilla/queue` from the packed package while processes are killed, under lasting faults, and on Apache Kafka. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { alterConfigs } from '../../src/client/configs.ts';
import { Producer } from '../../src/client/producer.ts';
import { createTopic } from '../../src/client/topics.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { openQueue, RejectJobError, startWorker } from '../../src/queue/queue.ts';
import { QueueWorker, type WorkerMachine } from '../../src/queue/queue-worker.ts';
import type { Socket } from '../../src/std/network.ts';
import { ClientNetwork, pause } from '../chaos/clients/network.ts';
import { ChaosCluster } from '../chaos/cluster/chaos-cluster.ts';
import { compileShim } from '../chaos/faults/compile.ts';
import { JobQueue, QUEUE } from '../chaos/workload/job-queue.ts';
import { build, ROOT } from '../support/build.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';
import { startKafka } from './start-kafka.ts';

const FAULT_MS = 8_000;
const PAUSE_MS_MAX = 5_000;
const SLOW_FLUSH_MS = 1_700;

/** Packs without the package's scripts, which would build again under other running checks. */
function installInto(project: string): void {
  build();
  const source = join(project, 'source');
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  mkdirSync(source);
  for (const name of ['dist', 'cluster.sh']) cpSync(join(ROOT, name), join(source, name), { recursive: true });
  writeFileSync(join(source, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(project, 'package.json'), '{}');
  const npm = (...args: string[]): string =>
    execFileSync('npm', [...args, '--loglevel=error'], { cwd: project, encoding: 'utf8' }).trim();
  npm('install', '--no-audit', `./${npm('pack', source)}`);
}

describe('on Flotilla', () => {
  let project: string;
  let cluster: ChaosCluster;

  beforeAll(async () => {
    project = mkdtempSync(join(tmpdir(), 'flotilla-queue-'));
    installInto(project);
    const shim = compileShim(project);
    if ('missing' in shim) throw new Error(shim.missing);
    cluster = await ChaosCluster.open({
      directory: join(project, 'cluster'),
      chaosDirectory: join(project, 'controls'),
      program: join(project, 'node_modules/flotilla/cluster.sh'),
      port: Number(process.env.FLOTILLA_PORT ?? 28_600),
      nodes: 3,
      properties: {},
      seed: 1,
      shim: shim.path,
      brokerLinks: true,
    });
    await cluster.start();
  });
  afterAll(async () => {
    await cluster?.destroy();
    rmSync(project, { recursive: true });
  });

  const leaderOf = async (topic: string) => (await new ClientNetwork(cluster.endpoints).leaderIds(topic))!.get(0)!;

  test('ten workers finish 100,000 jobs of one partition while workers and brokers are killed', async () => {
    const queue = new JobQueue(cluster, project);
    onTestFinished(() => queue.close());
    await queue.start(10);
    await queue.add(100_000);
    for (let step = 1; step <= 9; step++) {
      await until(() => queue.done.size >= step * 9_000, 120_000);
      queue.replaceWorker();
      if (step % 3 !== 1) continue;
      const leader = await leaderOf(QUEUE.topic);
      await cluster.kill(leader);
      expect(queue.done.size).toBeLessThan(99_000);
      await cluster.restart(leader);
    }
    expect(await queue.finish()).toEqual([]);
    console.log(`${queue.done.size} jobs were done, with ${queue.repeated} repetitions`);
  });

  const sockets = new Map<Socket, number>();
  const machine: WorkerMachine = {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    async connect(endpoint, timeoutMs) {
      const socket = await connectSocket(endpoint, timeoutMs);
      sockets.set(socket, endpoint.port);
      return socket;
    },
  };

  /** One worker has a backlog in three partitions. The victim leads the first. */
  async function measure(name: string, harm: (victim: number) => unknown, faultMs = FAULT_MS) {
    const topic = name.replaceAll(/\W+/g, '-');
    await withClient({ bootstrapServer: cluster.endpoints, timeout: 60 }, async (client) => {
      await createTopic(client, topic, { partitions: 3 });
      const records = Array.from({ length: 15_000 }, (_, at) => ({ timestamp: Date.now(), partition: at % 3 }));
      await (await Producer.open(client, topic)).send(records);
    });
    const lastMs = new Map<number, number>();
    let [pauseMs, retried] = [0, 0];
    const options = { brokers: cluster.bootstrap, topic, group: topic, concurrency: 6 };
    const worker = await QueueWorker.start(
      options,
      ({ partition, attempt }) => {
        pauseMs = Math.max(pauseMs, performance.now() - (lastMs.get(partition) ?? Infinity));
        lastMs.set(partition, performance.now());
        if (attempt > 1) retried++;
        return pause(100);
      },
      machine,
    );
    onTestFinished(() => cluster.heal().then(worker.stop));
    await until(() => lastMs.size === 3, 60_000);
    await Promise.all([harm(await leaderOf(topic)), pause(faultMs)]);
    pauseMs = Math.max(pauseMs, performance.now() - Math.min(...lastMs.values()));
    console.log(`${name}: a partition paused for ${Math.round(pauseMs)} ms, and ${retried} jobs lost an attempt`);
    return { pauseMs, retried };
  }

  const peersOf = (victim: number): number[] => cluster.ids.filter((id) => id !== victim);
  const slowDown = (id: number, flushMs: number): void => cluster.control(id).set('syncDelayUs', flushMs * 1000);
  const HELD = { held: true };

  test('fault: all disks are slow, which costs no attempt', async () => {
    const { pauseMs, retried } = await measure(
      'all disks slow',
      () => cluster.ids.map((id) => slowDown(id, SLOW_FLUSH_MS)),
      2 * FAULT_MS,
    );
    expect(pauseMs).toBeGreaterThan(SLOW_FLUSH_MS);
    expect(pauseMs).toBeLessThan(6 * SLOW_FLUSH_MS);
    expect(retried).toBe(0);
  });

  test.each(
    Object.entries<(victim: number) => unknown>({
      'a killed broker': (victim) => cluster.kill(victim),
      'a rolling restart': async () => {
        for (const id of cluster.ids) await cluster.restart(id);
      },
      'a frozen broker': (victim) => cluster.pause(victim),
      // As after a change of address, new connections work.
      'connections that go silent': (victim) => {
        for (const [socket, port] of sockets)
          if (port === cluster.kafkaPort(victim)) Object.assign(socket, { write: () => true });
      },
      'a broker that hears no peer': (victim) => peersOf(victim).map((peer) => cluster.setLink(peer, victim, HELD)),
      'a broker that no peer hears': (victim) => peersOf(victim).map((peer) => cluster.setLink(victim, peer, HELD)),
      'a one-way cut between two brokers': (victim) => cluster.setLink(victim, peersOf(victim)[0]!, HELD),
      'a starved broker': async (victim) => {
        for (const endMs = performance.now() + FAULT_MS; performance.now() < endMs; await pause(25)) {
          cluster.pause(victim);
          await pause(475);
          cluster.resume(victim);
        }
      },
      'one disk with flushes of 1 s': (victim) => slowDown(victim, 1_000),
      'one disk that hangs': (victim) => slowDown(victim, FAULT_MS),
    }),
  )('fault: %s', async (name, harm) => {
    expect((await measure(name, harm)).pauseMs).toBeLessThan(PAUSE_MS_MAX);
  });

  test('fault: one broker is killed, and the other disks are slow', async () => {
    const harm = (victim: number) =>
      Promise.all([...peersOf(victim).map((id) => slowDown(id, SLOW_FLUSH_MS)), cluster.kill(victim)]);
    expect((await measure('one killed, other disks slow', harm, 30_000)).pauseMs).toBeLessThan(25_000);
  });
});

test('on Kafka, jobs are accepted, retried, rejected and renewed, and aborted ones are skipped', async () => {
  const address = await startKafka();
  await withClient({ bootstrapServer: parseEndpoints(address), timeout: 180, isQuiet: true }, async (client) => {
    await createTopic(client, 'jobs', { partitions: 3 });
    await alterConfigs(client, { kind: 'group', name: 'workers' }, [
      { name: 'share.record.lock.duration.ms', value: '15000' },
    ]);
  });
  const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 10 } });
  const producer = kafka.producer({ transactionalId: 'jobs' });
  await producer.connect();
  const values = ['long', 'bad', 'invalid', ...Array(500).keys()];
  for (const [end, sent] of [
    ['abort', ['aborted']],
    ['commit', values],
  ] as const) {
    const transaction = await producer.transaction();
    const messages = sent.map((value) => ({ value: `${value}` }));
    await transaction.send({ topic: 'jobs', messages, compression: kafkajs.CompressionTypes.GZIP });
    await transaction[end]();
  }
  await producer.disconnect();

  const required = { brokers: [address], topic: 'jobs', group: 'workers' };
  const options = { ...required, concurrency: 10, attempts: 3 };
  await expect(startWorker({ ...options, backoffMs: 1 }, () => {})).rejects.toThrow('option backoffMs');
  await expect(startWorker({ ...options, orderByKey: true }, () => {})).rejects.toThrow('option orderByKey');
  const queue = await openQueue({ brokers: [address], topic: 'added' });
  onTestFinished(queue.close);
  await expect(queue.add({ value: 'later', delayMs: 1000 })).rejects.toThrow('would ignore the delay');
  expect(await queue.add({ value: 'now' })).toMatchObject({ offset: 0 });
  const tried: string[] = [];
  const problems: string[] = [];
  const start = () =>
    startWorker(
      { ...options, onError: ({ message }, job) => job ?? problems.push(message) },
      async ({ value, attempt }) => {
        if (`${value}` === 'long') await pause(18_000);
        tried.push(`${value} ${attempt}`);
        if (`${value}` === 'bad') throw new Error('It failed');
        if (`${value}` === 'invalid') throw new RejectJobError();
      },
    );
  const workers = await Promise.all([start(), start()]);
  const expected = [...values.map((value) => `${value} 1`), 'bad 2', 'bad 3'];
  await until(() => tried.length >= expected.length, 90_000).finally(() =>
    Promise.all(workers.map(({ stop }) => stop())),
  );
  expect(problems).toEqual([]);
  expect(tried.sort()).toEqual(expected.sort());

  const letters = async () => {
    const { output } = await runFlotilla({ bootstrap: [address] }, 'consume', 'dlq.workers', '--json');
    const records = output
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line));
    return records.map(({ value, headers }) => `${value} ${JSON.stringify(headers)}`).sort();
  };
  await expect
    .poll(letters, { timeout: 60_000, interval: 1000 })
    .toEqual([
      expect.stringMatching(/^bad .*__dlq.errors.group\W+(value\W+)?workers.*delivery.count\W+(value\W+)?3/),
      expect.stringMatching(/^invalid .*Offset rejected by client/),
    ]);
  const downgrade = `org.apache.kafka.tools.FeatureCommand --bootstrap-server ${address} downgrade --feature share.version=1`;
  execFileSync('kafka-class', downgrade.split(' '));
  await expect(startWorker(required, () => {})).rejects.toThrow(/share.version=2.*set deadLetterTopic: false/);
});
