/**
 * Triggers each alert on a real cluster, checks `flotilla doctor`, applies the runbook and waits for the alert to
 * resolve. Uses the shipped rules with shorter durations.
 */
import { execFile } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs, { type Consumer, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { compileShim, shimEnvironment } from '../chaos/faults/compile.ts';
import { ShimControl } from '../chaos/faults/shim-control.ts';
import { BrokerProcess, BUILT, FROM_SOURCES } from '../support/broker-process.ts';
import { build, ROOT } from '../support/build.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { pairsOf } from '../support/cluster-layout.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { startMailer } from '../support/queue-workers.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { PrivateDisk } from './private-disk.ts';
import { type Prometheus, startPrometheus } from './prometheus.ts';
import { s3Properties, startVersitygw, type Versitygw } from './versitygw.ts';

const MONITORING = join(ROOT, 'monitoring');
const PORT = Number(process.env.FLOTILLA_PORT ?? 28_600);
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
const folder = mkdtempSync(join(tmpdir(), 'flotilla-cluster-alerts-'));
const directory = join(folder, 'cluster');
const shim = compileShim(folder);
if ('missing' in shim) throw new Error(shim.missing);
const variables = shimEnvironment(shim.path, folder, directory);
const brokers = new ScriptCluster({ directory, port: PORT, variables, isBuilt: true });
/** A cluster of its own, with a certificate. */
const secure = await ProcessCluster.create({ nodes: 1, program: { command: BUILT } });
const controls = new Map(brokers.ids.map((id) => [id, new ShimControl(join(folder, `broker-${id}.control`))]));
const kafka = new kafkajs.Kafka({ brokers: brokers.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
let store: Versitygw;
let prometheus: Prometheus;
let producer: Producer;
let consumer: Consumer;
let releasePorts = () => {};
let producing: NodeJS.Timeout | undefined;

const cluster = (...words: string[]) => brokers.command(...words);
const flotilla = (...words: string[]) => brokers.cli(...words);
const instanceOf = (id: number) => brokers.address(id, 'http');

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
  const stdout = await flotilla('doctor', '--json', '--timeout', '5').catch(
    (error: { stdout: string }) => error.stdout,
  );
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

async function writeCertificate(days: number): Promise<void> {
  const validity = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + days * DAY_MS };
  const subject = [['CN', 'broker']] as const;
  const { key, certificate } = await issueCertificate({ subject, hosts: ['localhost'], ...validity });
  writeFileSync(join(folder, 'broker.pem'), key + certificate);
}

beforeAll(async () => {
  const claim = await claimPorts(1);
  releasePorts = claim.release;
  store = await startVersitygw();
  store.makeBucket('backup');
  build();
  await cluster(
    'start',
    'remote.storage.url=s3://backup',
    'backup.interval.ms=2000',
    ...pairsOf(s3Properties(store.endpoint)),
    's3.region=us-east-1',
    'log.retention.check.interval.ms=1000',
    'wal.segment.bytes=4194304',
    'wal.max.bytes=67108864',
    'disk.free.min.bytes=10000000',
    'disk.reserve.bytes=10000000',
  );
  await writeCertificate(365);
  secure.spawn(1, { listeners: `SSL://${secure.bootstrap[0]}`, 'ssl.keystore.location': join(folder, 'broker.pem') });
  for (const topic of ['orders', 'strict', 'read']) await flotilla('topics', 'create', topic, '--partitions', '3');
  const jobs = { flotilla: brokers.ids.map(instanceOf), 'flotilla-secure': [secure.address(1, 'http')] };
  prometheus = await startPrometheus({ port: claim.ports[0]!, jobs, rules: shippedRules() });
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
  await secure.close();
  for (const control of controls.values()) control.heal();
  await cluster('stop').catch(() => {});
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
  const worker = await startMailer({ brokers: brokers.bootstrap }, { topic: 'orders' });
  // The WAL has a line of its own only if it has a volume of its own.
  const hidden = [expect.stringContaining('flotilla_wal_disk_free_bytes')];
  await expect.poll(emptyQueries, { timeout: 60_000, interval: 1_000 }).toEqual(hidden);
  await worker.stop();
  await flotilla('groups', 'delete', 'mailer');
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
  const partition = readdirSync(brokers.dataDirectory(2), { recursive: true, encoding: 'utf8' }).find((path) =>
    /orders.*\/0+\.log$/.test(path),
  )!;
  const file = openSync(join(brokers.dataDirectory(2), partition), 'r+');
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
  const disk = await PrivateDisk.mount(brokers.dataDirectory(3), DISK_BYTES);
  try {
    // An empty directory takes the place of the old one.
    await brokers.commandThrough(disk.inside().flat(), 'restart', '3');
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
  rmSync(brokers.dataDirectory(3), { recursive: true });
  await cluster('restart', '3');
  await ends('FlotillaUnderReplicated');
});

test('an expiring certificate is replaced', async () => {
  await writeCertificate(3);
  await fires('FlotillaCertificateExpires', { job: 'flotilla-secure' });
  await writeCertificate(365);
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
  const other = new BrokerProcess(brokers.fileOf(3, 'broker.properties'), { command: FROM_SOURCES });
  await fires('FlotillaVersionsMixed');
  await other.end('SIGTERM');
  await cluster('restart', '3');
  await ends('FlotillaVersionsMixed');
});
