/** The broker as a process: startup, startup errors, shutdown and SIGKILL. */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, describe, expect, test } from 'vitest';
import { makePrivate } from '../../src/node/disk/private-files.ts';
import { FROM_SOURCES, MAIN, withFewThreads } from '../support/broker-process.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';

const cluster = await ProcessCluster.create({
  nodes: 1,
  program: withFewThreads(FROM_SOURCES),
  properties: () => ({
    'default.replication.factor': 1,
    'offsets.topic.replication.factor': 1,
    'group.initial.rebalance.delay.ms': 0,
    'disk.reserve.bytes': 0,
    'wal.segment.bytes': 2 ** 22,
    'wal.max.bytes': 2 ** 25,
  }),
});
const { directory, bootstrap: brokers } = cluster;
afterAll(() => cluster.close());

function client() {
  return new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
}

describe('flotilla-broker', () => {
  test.each([
    [{ 'num.partitions': 'many' }, {}, /^Property num.partitions=many is not allowed: .*Allowed: an integer from 1/],
    [{ 'log.dirs': MAIN }, {}, /main.ts/],
    [{}, { UV_THREADPOOL_SIZE: '2' }, /^UV_THREADPOOL_SIZE=2 is too small/],
  ])('refuses to start with %j %j and says why in one line', async (changes, environment, line) => {
    const broker = cluster.spawn(1, changes, withFewThreads(FROM_SOURCES, environment));
    expect(await broker.ended()).toBeGreaterThan(0);
    expect(broker.output.trim().split('\n').length).toBe(1);
    expect(broker.lastLine).toMatch(line);
  });

  test('keeps acknowledged records through kill -9, locks its data directory, and stops gracefully', async () => {
    const first = cluster.spawn(1, { 'log.retension.ms': 1 });
    await first.serves();
    expect(first.output).toContain('"msg":"Starting Flotilla development"');
    expect(first.output).toMatch(/Unknown property log.retension.ms is ignored; did you mean log.retention.ms\?/);

    const second = cluster.spawn(1, { 'http.listener': '127.0.0.1:0' });
    expect(await second.ended()).toBe(2);
    expect(second.lastLine).toMatch(/in use by another process/);

    for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
      first.signal(signal);
      const message = signal === 'SIGHUP' ? 'SIGHUP: reloading' : `Ignoring ${signal}`;
      await until(() => first.output.includes(`"msg":"${message}`));
    }

    const producer = client().producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await producer.connect();
    for (let index = 0; index < 20; index++) {
      await producer.send({ topic: 'kept', messages: [{ value: `${index}` }] });
    }
    await producer.disconnect();
    await first.end('SIGKILL');

    const other = cluster.spawn(1, { 'node.id': 2, 'controller.quorum.voters': `2@${cluster.address(1, 'raft')}` });
    expect(await other.ended()).toBe(2);
    expect(other.lastLine).toMatch(/node.id=2, but the data directory \(log.dirs\) belongs to node.id=1/);

    const again = cluster.spawn(1);
    await again.serves();
    const values: string[] = [];
    const consumer = client().consumer({ groupId: 'reader', maxWaitTimeInMs: 100 });
    const admin = client().admin();
    await admin.connect();
    await until(async () => (await admin.fetchTopicOffsets('kept').catch(() => []))[0]?.high === '20');
    await admin.disconnect();
    await consumer.connect();
    await consumer.subscribe({ topic: 'kept', fromBeginning: true });
    await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void values.push(message.value!.toString())) });
    await until(() => values.length >= 20);
    expect(values).toEqual(Array.from({ length: 20 }, (_, index) => `${index}`));
    await consumer.disconnect();

    expect(await again.end('SIGTERM')).toBe(0);
    expect(again.lastLine).toMatch(/"Stopped"/);
  });

  test('reloads its users and reopens the audit log on SIGHUP', async () => {
    const auditFile = join(directory, 'audit.log');
    const broker = cluster.spawn(1, {
      'log.dirs': join(directory, 'with-users'),
      listeners: `SASL_PLAINTEXT://${brokers[0]}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': 'PlainLoginModule required user_alice="a";',
      'audit.log.file': auditFile,
    });
    await broker.serves();
    const logIn = async (username: string): Promise<void> => {
      const sasl = { mechanism: 'plain', username, password: username[0]! } as const;
      const admin = new kafkajs.Kafka({
        brokers,
        sasl,
        logLevel: kafkajs.logLevel.NOTHING,
        retry: { retries: 0 },
      }).admin();
      await admin.connect().finally(() => admin.disconnect());
    };
    await logIn('alice');
    await expect(logIn('bob')).rejects.toThrow('Authentication failed');
    renameSync(auditFile, `${auditFile}.1`);
    writeFileSync(
      broker.propertiesFile,
      readFileSync(broker.propertiesFile, 'utf8').replace('user_alice="a"', 'user_bob="b"'),
    );
    broker.signal('SIGHUP');
    await until(() => existsSync(auditFile));
    await logIn('bob');
    await expect(logIn('alice')).rejects.toThrow('Authentication failed');
    await broker.end('SIGTERM');
    const eventsIn = (path: string) =>
      readFileSync(path, 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line))
        .map(({ audit, principal, user }) => `${audit} ${principal ?? user}`);
    expect(eventsIn(`${auditFile}.1`)).toEqual(['login User:alice', 'refusedLogin bob']);
    expect(eventsIn(auditFile)).toEqual(['login User:bob', 'refusedLogin alice']);
    expect(broker.output).not.toContain('"audit"');
  });
});

describe('a data directory with unrelated files', () => {
  function project(name: string, file: string): { path: string; modes(): string[] } {
    const path = join(directory, name);
    mkdirSync(join(path, '.git'), { recursive: true });
    for (const each of [file, '.git/hook']) writeFileSync(join(path, each), '');
    const all = (): string[] => ['.', ...readdirSync(path, { recursive: true, encoding: 'utf8' })];
    for (const each of all()) chmodSync(join(path, each), 0o755);
    return {
      path,
      modes: () => all().map((each) => `${each} ${(statSync(join(path, each)).mode & 0o777).toString(8)}`),
    };
  }

  test('is rejected at startup and by --check, and left unchanged', async () => {
    const { path, modes } = project('project', 'deploy.sh');
    const before = modes();
    const broker = cluster.spawn(1, { 'log.dirs': path });
    expect(await broker.ended()).toBe(2);
    const file = broker.propertiesFile;
    const checked = spawnSync(process.execPath, ['--import', 'tsx', MAIN, '--check', file], { encoding: 'utf8' });
    for (const said of [broker.lastLine, checked.stderr]) expect(said).toContain('but holds deploy.sh');
    expect([checked.status, modes()]).toEqual([2, before]);
  });

  test('is accepted if they are hidden files or lock files, whose modes are kept', async () => {
    const { path, modes } = project('hidden', 'yarn.lock');
    await makePrivate(path);
    expect(modes().sort()).toEqual(['. 700', '.git 755', '.git/hook 755', 'yarn.lock 755']);
  });
});
