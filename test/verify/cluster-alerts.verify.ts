/**
 * Triggers each alert on a real cluster, checks `flotilla doctor`, applies the runbook and waits for the alert to
 * resolve. Uses the shipped rules with shorter durations.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import kafkajs, { type Consumer, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { compileShim, shimEnvironment } from '../chaos/faults/compile.ts';
import { ShimControl } from '../chaos/faults/shim-control.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { PrivateDisk } from './private-disk.ts';
import { type Prometheus, startPrometheus } from './prometheus.ts';
import { startVersitygw, VERSITYGW_KEYS, type Versitygw } from './versitygw.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const MONITORING = join(ROOT, 'monitoring');
const BROKERS = [1, 2, 3];
const PORT = Number(process.env.FLOTILLA_PORT ?? 28_600);
const bootstrap = BROKERS.map((id) => `127.0.0.1:${PORT + id - 1}`);
/** `for: 5m` becomes 3 s. */
const WINDOWS: Readonly<Record<string, string>> = {
  '[2m]': '[10s]',
  '[5m]': '[15s]',
  '[10m]': '[15s]',
  '[15m]': '[60s]',
  '[1h]': '[30s]',
  '6 * 3600': '60',
  '> 300': '> 20',
};
const MEGABYTE = 2 ** 20;
const DISK_BYTES = 400 * MEGABYTE;
const DAY_MS = 86_400_000;

const run = promisify(execFile);
const kafka = new kafkajs.Kafka({ brokers: bootstrap, logLevel: kafkajs.logLevel.NOTHING });
const folder = mkdtempSync(join(tmpdir(), 'flotilla-cluster-alerts-'));
const clusterFolder = join(folder, 'cluster');
const controls = new Map<number, ShimControl>();
let shim: string;
let store: Versitygw;
let prometheus: Prometheus;
let producer: Producer;
let consumer: Consumer;
let releasePorts = () => {};
let producing: NodeJS.Timeout | undefined;
/** A cluster of its own, with a certificate. */
let secure: { readonly port: number; readonly http: number; readonly file: string; process?: ChildProcess };

const environment = () => ({
  ...process.env,
  FLOTILLA_DIR: clusterFolder,
  FLOTILLA_PORT: `${PORT}`,
  ...shimEnvironment(shim, folder, clusterFolder),
});
const program = (...args: string[]) => [join(ROOT, 'dist/scripts/cluster.js'), ...args];
const cluster = (...args: string[]) => run(process.execPath, program(...args), { env: environment() });
const flotilla = (...args: string[]) =>
  run(process.execPath, [join(ROOT, 'dist/src/flotilla.cjs'), ...args, '--bootstrap-server', bootstrap.join()]);
const instanceOf = (id: number) => `127.0.0.1:${PORT + 200 + id - 1}`;
const dataOf = (id: number) => join(clusterFolder, `broker-${id}`, 'data');

async function until(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 500));
}

async function isFiring(alert: string, labels: Readonly<Record<string, string>> = {}): Promise<boolean> {
  const wanted = Object.entries(labels);
  return (await prometheus.firing()).some(
    (each) => each.name === alert && wanted.every(([name, value]) => each.labels[name] === value),
  );
}

const ends = (alert: string) => until(async () => !(await isFiring(alert)));

const fires = (alert: string, labels?: Readonly<Record<string, string>>) => until(() => isFiring(alert, labels));
const doctorSays = (code: string) => until(async () => (await problems()).includes(code));

async function problems(): Promise<string[]> {
  const { stdout } = await flotilla('doctor', '--json', '--timeout', '5').catch((error: { stdout: string }) => error);
  return stdout === '' ? [] : JSON.parse(stdout).problems.map(({ code }: { code: string }) => code);
}

/** Queries of the dashboard that give nothing now. */
async function emptyQueries(): Promise<string[]> {
  const { panels } = JSON.parse(readFileSync(join(MONITORING, 'flotilla.dashboard.json'), 'utf8')) as {
    panels: { title: string; targets: { expr: string }[] }[];
  };
  const empty: string[] = [];
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      const expression = expr.replaceAll('$job', 'flotilla').replaceAll('$__rate_interval', '15s');
      const found = await prometheus.query(expression);
      if (!found.some(({ value }) => Number.isFinite(value))) empty.push(`${title}: ${expression}`);
    }
  }
  return empty;
}

function shippedRules(): string {
  let rules = readFileSync(join(MONITORING, 'flotilla.rules.yml'), 'utf8').replace(/for: \d+[mhd]/g, 'for: 3s');
  for (const [shipped, here] of Object.entries(WINDOWS)) {
    expect(rules).toContain(shipped);
    rules = rules.replaceAll(shipped, here);
  }
  return rules;
}

function writeCertificate(days: number): void {
  const validity = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + days * DAY_MS };
  const subject = [['CN', 'broker']] as const;
  const { key, certificate } = issueCertificate({ subject, hosts: ['localhost'], ...validity });
  writeFileSync(join(folder, 'broker.pem'), key + certificate);
}

function startSecureBroker(): void {
  writeCertificate(365);
  const properties = {
    'node.id': 1,
    listeners: `SSL://127.0.0.1:${secure.port}`,
    'ssl.keystore.location': join(folder, 'broker.pem'),
    'http.listener': `127.0.0.1:${secure.http}`,
    'raft.listener': `127.0.0.1:${secure.port + 1}`,
    'controller.quorum.voters': `1@127.0.0.1:${secure.port + 1}`,
    'log.dirs': join(folder, 'secure'),
  };
  writeFileSync(
    secure.file,
    Object.entries(properties)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(''),
  );
  secure.process = spawn(process.execPath, [join(ROOT, 'dist/src/flotilla-broker.cjs'), secure.file], {
    stdio: 'ignore',
  });
}

beforeAll(async () => {
  const compiled = compileShim(folder);
  if ('missing' in compiled) throw new Error(compiled.missing);
  shim = compiled.path;
  for (const id of BROKERS) controls.set(id, new ShimControl(join(folder, `broker-${id}.control`)));
  const claim = await claimPorts(4);
  releasePorts = claim.release;
  const [port = 0, securePort = 0, , secureHttp = 0] = claim.ports;
  secure = { port: securePort, http: secureHttp, file: join(folder, 'secure.properties') };
  store = await startVersitygw();
  store.makeBucket('backup');
  // Builds what is out of date.
  await run(join(ROOT, 'cluster.sh'), ['help'], { timeout: 600_000 });
  await cluster(
    'start',
    'remote.storage.url=s3://backup',
    'backup.interval.ms=2000',
    `s3.endpoint=${store.endpoint}`,
    's3.region=us-east-1',
    `s3.access-key-id=${VERSITYGW_KEYS.accessKeyId}`,
    `s3.secret-access-key=${VERSITYGW_KEYS.secretAccessKey}`,
    'log.retention.check.interval.ms=1000',
    'wal.segment.bytes=4194304',
    'wal.max.bytes=67108864',
    'disk.free.min.bytes=10000000',
    'disk.reserve.bytes=10000000',
  );
  startSecureBroker();
  for (const topic of ['orders', 'strict', 'read']) await flotilla('topics', 'create', topic, '--partitions', '3');
  const jobs = { flotilla: BROKERS.map(instanceOf), 'flotilla-secure': [`127.0.0.1:${secure.http}`] };
  prometheus = await startPrometheus({ port, jobs, rules: shippedRules() });
  producer = kafka.producer();
  consumer = kafka.consumer({ groupId: 'reading' });
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topic: 'orders' });
  await consumer.run({ eachBatch: () => Promise.resolve() });
  producing = setInterval(() => {
    for (const topic of ['orders', 'strict']) producer.send({ topic, messages: [{ value: 'a' }] }).catch(() => {});
  }, 200);
}, 600_000);

afterAll(async () => {
  clearInterval(producing);
  await Promise.all([consumer?.disconnect(), producer?.disconnect()]);
  await prometheus?.stop();
  secure?.process?.kill('SIGKILL');
  for (const control of controls.values()) control.heal();
  if (shim !== undefined) await cluster('stop').catch(() => {});
  await store?.stop();
  releasePorts();
  rmSync(folder, { recursive: true, force: true });
}, 120_000);

test('the shipped rules pass their promtool tests', async () => {
  await run('promtool', ['test', 'rules', join(MONITORING, 'flotilla.test.yml')]);
});

test('nothing fires while nothing is wrong', async () => {
  await until(async () => (await prometheus.query('min_over_time(flotilla_ready[10s]) == 1')).length === 4);
  await until(async () => (await prometheus.firing()).length === 0);
});

test('a broker is killed, and started again', async () => {
  await flotilla('topics', 'alter', 'strict', 'min.insync.replicas=3');
  await cluster('kill', '3');
  await fires('FlotillaBrokerDown', { instance: instanceOf(3) });
  await doctorSays('broker-away');
  await fires('FlotillaUnderReplicated');
  await fires('FlotillaNextFailureStopsWrites');
  await doctorSays('next-failure-stops-writes');
  await fires('FlotillaTooFewReplicas');
  await doctorSays('too-few-replicas');
  await fires('FlotillaProduceErrors', { error: 'NOT_ENOUGH_REPLICAS' });
  await expect.poll(emptyQueries, { timeout: 60_000, interval: 1_000 }).toEqual([]);
  await flotilla('topics', 'alter', 'strict', 'min.insync.replicas=2');
  await ends('FlotillaTooFewReplicas');
  await ends('FlotillaProduceErrors');
  await cluster('restart', '3');
  for (const alert of ['BrokerDown', 'UnderReplicated', 'NextFailureStopsWrites']) await ends(`Flotilla${alert}`);
});

test('two of three brokers are killed, and restarting one restores the quorum', async () => {
  await cluster('kill', '2', '3');
  await fires('FlotillaQuorumLost');
  await doctorSays('no-controller');
  await fires('FlotillaNoLeader');
  await doctorSays('no-leader');
  // After a restart the survivor waits for a quorum, and exports fewer metrics.
  await cluster('restart', '1');
  await fires('FlotillaQuorumLost');
  await cluster('restart', '2');
  await ends('FlotillaQuorumLost');
  await ends('FlotillaNoLeader');
  await cluster('restart', '3');
  await ends('FlotillaBrokerDown');
});

test('a broker keeps restarting', async () => {
  await ends('FlotillaRestarts');
  for (let count = 0; count < 3; count++) await cluster('restart', '3');
  await fires('FlotillaRestarts', { instance: instanceOf(3) });
  await doctorSays('restarts');
  await ends('FlotillaRestarts');
});

test('a consumer group is stuck', async () => {
  await producer.send({ topic: 'read', messages: Array.from({ length: 30 }, () => ({ value: 'a' })) });
  const admin = kafka.admin();
  await admin.connect();
  const partitions = [0, 1, 2].map((partition) => ({ partition, offset: '0' }));
  await admin.setOffsets({ groupId: 'billing', topic: 'read', partitions });
  await admin.disconnect();
  await fires('FlotillaGroupBehind', { group: 'billing', topic: 'read' });
  await flotilla('groups', 'reset-offsets', 'billing', '--topic', 'read', '--to', 'latest');
  await ends('FlotillaGroupBehind');
});

test('records exceed max.message.bytes', async () => {
  await flotilla('topics', 'alter', 'read', 'max.message.bytes=1000');
  const value = Buffer.alloc(5_000, 1);
  const sending = setInterval(() => {
    producer.send({ topic: 'read', messages: [{ value }] }).catch(() => {});
  }, 500);
  try {
    await fires('FlotillaProduceErrors', { error: 'MESSAGE_TOO_LARGE' });
    await flotilla('topics', 'alter', 'read', 'max.message.bytes=1000000');
    await ends('FlotillaProduceErrors');
  } finally {
    clearInterval(sending);
  }
});

test('the disk of a broker is slow', async () => {
  controls.get(3)!.set('syncDelayUs', 200_000);
  await fires('FlotillaSlowFlushes', { instance: instanceOf(3) });
  controls.get(3)!.heal();
  await ends('FlotillaSlowFlushes');
});

test('the clock of a broker is wrong', async () => {
  controls.get(3)!.set('clockOffsetNs', 30e9);
  await fires('FlotillaClocksDisagree', { instance: instanceOf(3) });
  await doctorSays('clock-off');
  controls.get(3)!.heal();
  await ends('FlotillaClocksDisagree');
});

test('a disk corrupts data', async () => {
  const partition = readdirSync(dataOf(2), { recursive: true, encoding: 'utf8' }).find((path) =>
    /orders.*\/0+\.log$/.test(path),
  )!;
  const file = openSync(join(dataOf(2), partition), 'r+');
  writeSync(file, 'damage', 100);
  closeSync(file);
  // The scrub repairs the corruption, and reports it with its exit code.
  await expect(cluster('scrub')).rejects.toThrow();
  await fires('FlotillaDamageFound', { instance: instanceOf(2) });
  await cluster('scrub');
  await ends('FlotillaDamageFound');
});

test('a disk fills up until retention is lowered', async () => {
  await flotilla('topics', 'create', 'large', '--partitions', '1', '--config', `segment.bytes=${4 * MEGABYTE}`);
  await cluster('stop', '3');
  const disk = await PrivateDisk.mount(dataOf(3), DISK_BYTES);
  try {
    // An empty directory takes the place of the old one.
    await run(...disk.inside(process.execPath, ...program('restart', '3')), { env: environment() });
    const isNearlyFull = async () =>
      (await prometheus.query('flotilla_disk_free_bytes / flotilla_disk_total_bytes < 0.08')).length > 0;
    const messages = [{ value: Buffer.alloc(900_000, 1) }];
    while (!(await isNearlyFull())) {
      await producer.send({ topic: 'large', messages });
      // The metric lags by a second, so write slowly enough not to fill the disk meanwhile.
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    await fires('FlotillaDiskFullSoon', { instance: instanceOf(3) });
    await doctorSays('disk-nearly-full');
    await flotilla('topics', 'alter', 'large', `retention.bytes=${20 * MEGABYTE}`);
    await ends('FlotillaDiskFullSoon');
    await cluster('stop', '3');
  } finally {
    await disk.close();
  }
  rmSync(dataOf(3), { recursive: true });
  await cluster('restart', '3');
  await ends('FlotillaUnderReplicated');
});

test('an expiring certificate is replaced', async () => {
  writeCertificate(3);
  await fires('FlotillaCertificateExpires', { job: 'flotilla-secure' });
  writeCertificate(365);
  await ends('FlotillaCertificateExpires');
});

test('the backup bucket is unavailable', async () => {
  store.process.kill('SIGSTOP');
  await fires('FlotillaBackupOld');
  store.process.kill('SIGCONT');
  await ends('FlotillaBackupOld');
  await flotilla('backup', 'now');
});

test('a broker runs another version', async () => {
  await cluster('stop', '3');
  const properties = join(clusterFolder, 'broker-3', 'broker.properties');
  const other = spawn(process.execPath, ['--import', 'tsx', join(ROOT, 'src/bin/main.ts'), properties], {
    stdio: 'ignore',
  });
  const ended = new Promise((resolve) => other.once('exit', resolve));
  await fires('FlotillaVersionsMixed');
  other.kill('SIGTERM');
  await ended;
  await cluster('restart', '3');
  await ends('FlotillaVersionsMixed');
});
