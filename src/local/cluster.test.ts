import { spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'dot-properties';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseBrokerConfig } from '../broker/config/parse-broker-config.ts';
import { REPLICATION_FACTORS, replicationFactor } from '../broker/config/replication-factor.ts';
import { brokers, type Column, table } from '../cli/terminal.ts';
import { DirectoryLock } from '../node/disk/directory-lock.ts';
import { BrokerProcess, lastReason } from './broker-process.ts';
import { ClusterFiles, parseId, parseNodes, parseProperties } from './cluster-files.ts';
import { readable } from './logs.ts';
import { inspectProcess } from './process-identity.ts';

let directory: string;
let environment: NodeJS.ProcessEnv;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  environment = { FLOTILLA_DIR: join(directory, 'c'), FLOTILLA_PORT: '21400' };
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const plan = (nodes?: number, properties: Record<string, string> = {}) =>
  ClusterFiles.plan(environment, { nodes, properties });

describe('ClusterFiles', () => {
  it('writes valid properties for each broker', () => {
    for (const [nodes, voters, replicas] of [
      [1, 1, 1],
      [2, 1, 2],
      [3, 3, 3],
      [4, 3, 3],
      [7, 5, 3],
    ] as const) {
      const files = plan(nodes);
      files.write();
      for (const id of files.ids) {
        const { config, warnings } = parseBrokerConfig(readFileSync(files.propertiesFile(id), 'utf8'));
        expect(warnings).toEqual([]);
        expect(config['node.id']).toBe(id);
        expect(config.advertised[0]!.port).toBe(21_400 + id - 1);
        expect(config['raft.listener'].port).toBe(21_500 + id - 1);
        expect(config['http.listener'].port).toBe(21_600 + id - 1);
        expect(config['controller.quorum.voters']).toHaveLength(voters);
        // The default replication factor follows the broker count, without a restart.
        for (const name of REPLICATION_FACTORS) {
          expect([replicationFactor(config, name, nodes), replicationFactor(config, name, 7)]).toEqual([replicas, 3]);
        }
        expect(config['log.dirs']).toBe(join(directory, 'c', `broker-${id}`, 'data'));
      }
      rmSync(join(directory, 'c'), { recursive: true });
    }
  });

  it('keeps properties across starts, with later values overriding earlier ones and defaults', () => {
    plan(3, { 'log.level': 'debug', 'default.replication.factor': '1' }).write();
    plan(undefined, { 'log.level': 'warn' }).write();
    const files = ClusterFiles.open(environment);
    const properties = parse(readFileSync(files.propertiesFile(2), 'utf8'));
    expect(properties).toMatchObject({ 'log.level': 'warn', 'default.replication.factor': '1' });
  });

  it('can grow but not shrink, and keeps its port range', () => {
    plan(1).write();
    expect(plan().nodes).toBe(1);
    plan(3).write();
    expect(() => plan(1)).toThrow('has 3 brokers. To shrink it, keep it running');
    const { config } = parseBrokerConfig(readFileSync(plan().propertiesFile(3), 'utf8'));
    expect(config['controller.quorum.voters']).toHaveLength(1);
    environment.FLOTILLA_PORT = '21450';
    expect(() => plan()).toThrow('start at 21400, but FLOTILLA_PORT is 21450');
    environment.FLOTILLA_PORT = undefined;
    expect(plan().port).toBe(21_400);
  });

  it('keeps its initial voters after brokers have left', () => {
    plan(5).write();
    ClusterFiles.plan(environment, { nodes: 4, properties: {}, mayShrink: true }).write();
    expect(plan()).toMatchObject({ ids: [1, 2, 3, 4], voters: [1, 2, 3, 4, 5], storedIds: [1, 2, 3, 4, 5] });
  });

  it('creates a secure cluster once, with keys and passwords that only the owner can read', async () => {
    const secure = () => ClusterFiles.plan(environment, { nodes: undefined, properties: {}, secure: true });
    const files = secure();
    await files.secure!.create(files.bootstrapServers);
    files.write();
    const text = readFileSync(files.propertiesFile(1), 'utf8');
    const { config, warnings } = parseBrokerConfig(text);
    expect(warnings).toEqual([]);
    expect(config.advertised).toEqual([{ name: 'SASL_SSL', host: 'localhost', port: 21_400 }]);
    expect(config['raft.tls.mode']).toBe('required');
    const { authorization = '' } = ClusterFiles.open(environment).httpHeaders;
    expect(authorization).toMatch(/^Bearer \w{30}$/);
    expect(readFileSync(files.propertiesFile(1), 'utf8')).toContain(authorization.slice('Bearer '.length));
    expect(secure().httpHeaders).toEqual({ authorization });
    const directory = files.secure!.directory;
    for (const name of readdirSync(directory)) {
      const { mode } = statSync(join(directory, name));
      expect(mode & 0o077, name).toBe(name === 'ca.pem' ? 0o044 : 0);
    }
    await plan().secure!.create(files.bootstrapServers);
    plan().write();
    expect(readFileSync(files.propertiesFile(1), 'utf8')).toBe(text);

    environment.FLOTILLA_DIR = join(directory, 'open');
    plan().write();
    expect(secure).toThrow('was created without --secure');
  });

  it('writes nothing while planning, and names the directory when there is no cluster', () => {
    plan(3);
    expect(existsSync(join(directory, 'c'))).toBe(false);
    expect(() => ClusterFiles.open(environment)).toThrow(`There is no cluster in ${join(directory, 'c')}`);
  });

  it('rejects invalid numbers, ports and properties', () => {
    expect(() => plan(3).checkId(4)).toThrow('There is no broker 4');
    expect(() => parseNodes('0')).toThrow('--nodes 0');
    expect(() => parseNodes('101')).toThrow('1 to 100');
    expect(() => parseId('1.5')).toThrow('"1.5"');
    expect(() => parseProperties(['a'])).toThrow('"a" is not KEY=VALUE');
    expect(() => parseProperties(['log.dirs=/tmp'])).toThrow(
      /log.dirs is set by .*flotilla local and cannot be overridden/,
    );
    expect(parseProperties(['a.b=c=d', 'e='])).toEqual({ 'a.b': 'c=d', e: '' });
    environment.FLOTILLA_PORT = 'x';
    expect(() => plan()).toThrow('FLOTILLA_PORT=x');
  });
});

describe('BrokerProcess', () => {
  it('ignores another process that has reused the pid', () => {
    const files = plan(1);
    files.write();
    const broker = new BrokerProcess(files, 1);
    expect(broker.exitedUnexpectedly()).toBe(false);
    const identity = inspectProcess(process.pid, files.pidFile(1))?.identity as string;
    writeFileSync(files.pidFile(1), identity);
    expect(broker.live()?.pid).toBe(process.pid);
    writeFileSync(files.pidFile(1), identity.replace(/^\d+ \S+/, `${process.pid} 12345`));
    // On macOS, the file's time counts too.
    utimesSync(files.pidFile(1), 0, 0);
    expect(broker.live()).toBeUndefined();
    expect(broker.exitedUnexpectedly()).toBe(true);
    expect(() => broker.signal('SIGKILL')).toThrow('Broker 1 is not running');
    broker.forget();
    expect(broker.exitedUnexpectedly()).toBe(false);
  });

  it('detects whether a process is running, paused or gone', async () => {
    const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], { stdio: 'ignore' });
    const pid = child.pid as number;
    const files = plan(1);
    files.write();
    writeFileSync(files.pidFile(1), inspectProcess(pid, files.pidFile(1))?.identity as string);
    const broker = new BrokerProcess(files, 1);
    // Until exec completes, the child is still a copy of its parent.
    while (broker.require().rssBytes! <= 2 ** 20) await new Promise((resolve) => setTimeout(resolve, 1));
    broker.signal('SIGSTOP');
    while (broker.live()?.stopped !== true) await new Promise((resolve) => setTimeout(resolve, 1));
    expect(() => broker.require()).toThrow('Broker 1 is paused');
    broker.signal('SIGKILL');
    expect(await broker.waitForEnd(10_000)).toBe(true);
  });
});

describe('BrokerProcess beside another cluster', () => {
  let server: Server;
  beforeEach(async () => {
    const status = JSON.stringify({ nodeId: 1, clusterId: 'theirs', leaders: 1, ready: true });
    server = createServer((_, response) => response.end(status));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  });
  afterEach(() => server.close());
  const brokerWith = (port: 'kafka' | 'http'): BrokerProcess => {
    const { port: taken } = server.address() as AddressInfo;
    environment.FLOTILLA_PORT = `${port === 'kafka' ? taken : taken - 200}`;
    const files = plan(1);
    files.write();
    return new BrokerProcess(files, 1);
  };

  it('does not start if a port is taken, and names the process', async () => {
    await expect(brokerWith('kafka').checkFree()).rejects.toThrow(
      `Port ${environment.FLOTILLA_PORT}, which broker 1 needs, is taken by process ${process.pid} (`,
    );
  });

  it('does not count a broker of another cluster as ready', async () => {
    const broker = brokerWith('http');
    expect(await broker.status()).toBeUndefined();
    const data = join(directory, 'c', 'broker-1', 'data');
    mkdirSync(data);
    writeFileSync(join(data, 'meta.properties'), 'cluster.id=ours\n');
    expect(await broker.status()).toBeUndefined();
    writeFileSync(join(data, 'meta.properties'), 'cluster.id=theirs\n');
    expect(await broker.status()).toMatchObject({ ready: true });
  });

  it('does not use or delete a data directory that a broker in another container holds', async () => {
    const files = plan(1);
    files.write();
    const lock = await DirectoryLock.acquire(files.dataDirectory(1));
    await expect(new BrokerProcess(files, 1).checkFree()).rejects.toThrow(
      'Broker 1 is running, but was not started from here',
    );
    await lock.release();
    await (await new BrokerProcess(files, 1).lockData())?.release();
  });
});

describe('human-readable output', () => {
  it('finds why a broker exited: its last logged error, or a startup failure printed after it', () => {
    const line = (level: number, msg: string) => JSON.stringify({ level, msg });
    const damaged = line(50, 'A flush in the WAL is corrupt');
    expect(lastReason([line(50, 'old'), damaged, line(30, 'Joined the cluster')].join('\n'))).toBe(
      'A flush in the WAL is corrupt',
    );
    expect(lastReason(`${damaged}\nThis broker needs an empty data directory\n`)).toBe(
      'This broker needs an empty data directory',
    );
    expect(lastReason('TypeError: x\n    at y.js:1\n\nNode.js v20.20.2\n')).toBe('    at y.js:1');
    expect(lastReason(line(30, 'Serving clients'))).toBeUndefined();
    expect(lastReason('')).toBeUndefined();
  });

  it('aligns a table', () => {
    const rows = [
      { a: 'x', b: 1 },
      { a: 'long', b: 100 },
    ];
    const columns: Column<{ a: string; b: number }>[] = [
      { title: 'A', text: (row) => row.a },
      { title: 'B', align: 'right', text: (row) => `${row.b}` },
    ];
    expect(table(columns, rows)).toBe('A       B\nx       1\nlong  100');
  });

  it('names brokers', () => {
    expect([brokers([2]), brokers([1, 3]), brokers([1, 2, 3])]).toEqual([
      'broker 2',
      'brokers 1 and 3',
      'brokers 1, 2 and 3',
    ]);
  });

  it('formats JSON log lines and leaves other lines unchanged', () => {
    expect(readable('{"level":40,"time":0,"pid":1,"hostname":"h","peer":2,"msg":"Link is down"}')).toBe(
      '00:00:00.000 warn  Link is down peer=2',
    );
    const login = JSON.stringify({ level: 40, time: 0, user: 'eve\u001b[2J\nroot', msg: 'Refused\r' });
    expect(readable(login)).toBe('00:00:00.000 warn  Refused\\r user=eve\\x1b[2J\\nroot');
    expect(readable('Segmentation fault')).toBe('Segmentation fault');
  });
});
