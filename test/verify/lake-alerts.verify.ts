/**
 * Triggers each export alert on a real cluster, applies the runbook and waits for the alert to resolve. Uses the
 * shipped rules with shorter durations.
 */
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs, { type Producer } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CatalogMaintenance } from '../../src/iceberg/catalog-maintenance.ts';
import { FolderCatalog } from '../../src/iceberg/folder-catalog.ts';
import type { Update } from '../../src/iceberg/table-change.ts';
import { refIdOf, snapshotById, type TableMetadata } from '../../src/iceberg/table-metadata.ts';
import { liveFiles } from '../../src/modules/lake/export/live-files.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { staticCredentials } from '../../src/node/s3/credentials.ts';
import { S3ObjectStore } from '../../src/node/s3/s3-object-store.ts';
import { build, ROOT } from '../support/build.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { pairsOf } from '../support/cluster-layout.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { BreakableBucket, BUCKET } from './breakable-bucket.ts';
import { startReferenceCatalog } from './iceberg-programs.ts';
import { type Prometheus, startPrometheus } from './prometheus.ts';
import { s3Properties, VERSITYGW_KEYS } from './versitygw.ts';

const MONITORING = join(ROOT, 'monitoring');
const PORT = Number(process.env.FLOTILLA_PORT ?? 28_100);
/** An attempt that finds no bucket takes 30 s, and three of them have to fail. */
const SECONDS: readonly (readonly [shipped: string, here: string])[] = [
  ['[15m]', '[150s]'],
  ['[5m]', '[75s]'],
  ['for: 5m', 'for: 5s'],
  ['for: 2m', 'for: 2s'],
  ['> 30\n', '> 0.5\n'],
  ['> 3600\n', '> 60\n'],
  ['1h', '60s'],
  ['_total[1d]', '_total[60s]'],
];
const TOPICS = ['sound', 'dropped', 'remade', 'rolled', 'retyped', 'untagged', 'doubled', 'thinned', 'alone'];

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'flotilla-alerts-'));
const clockFile = join(folder, 'clock');
let bucket: BreakableBucket;
let store: S3ObjectStore;
let catalog: FolderCatalog;
let prometheus: Prometheus;
let producer: Producer;
let releasePorts = () => {};
let producing: NodeJS.Timeout | undefined;
/** The topics being written. Each commit uses bucket space. */
let active = TOPICS;

// libfaketime shifts the brokers' wall clock by the offset in the file, such as "-2h".
const variables = {
  LD_PRELOAD: execFileSync('sh', ['-c', 'command -v libfaketime.so'], { encoding: 'utf8' }).trim(),
  FAKETIME_TIMESTAMP_FILE: clockFile,
  FAKETIME_CACHE_DURATION: '1',
  FAKETIME_DONT_FAKE_MONOTONIC: '1',
  FAKETIME_DONT_RESET: '1',
};
const brokers = new ScriptCluster({ directory: join(folder, 'cluster'), port: PORT, variables, isBuilt: true });
/** A broker of its own, whose tables are in a REST catalog. */
const second = new ScriptCluster({ directory: join(folder, 'second'), port: PORT + 10, nodes: 1, isBuilt: true });
const targets = brokers.ids.map((id) => brokers.address(id, 'http'));
const flotilla = (...words: string[]) => brokers.cli(...words);
const newTopic = [
  '--partitions',
  '1',
  '--config',
  'iceberg.enable=true',
  '--config',
  'iceberg.commit.interval.ms=5000',
];

beforeAll(async () => {
  const claim = await claimPorts(2);
  releasePorts = claim.release;
  writeFileSync(clockFile, '+0');
  bucket = await BreakableBucket.start(claim.ports[0]!);
  const { endpoint } = bucket;
  const credentials = staticCredentials(VERSITYGW_KEYS);
  store = new S3ObjectStore({ region: 'us-east-1', bucket: BUCKET, endpoint, credentials });
  catalog = new FolderCatalog({ store, warehouse: '', environment: { clock: nodeClock, random: nodeRandom } });
  build();
  await brokers.command(
    'start',
    `iceberg.warehouse=s3://${BUCKET}`,
    ...pairsOf(s3Properties(endpoint)),
    'iceberg.retention.hold.bytes=200000',
    'log.retention.check.interval.ms=1000',
  );
  for (const topic of TOPICS) {
    await flotilla('topics', 'create', topic, ...newTopic, '--replication-factor', topic === 'alone' ? '1' : '3');
  }
  const limits = ['--config', 'segment.bytes=20000', '--config', 'retention.bytes=20000'];
  await flotilla('topics', 'create', 'short', ...newTopic, ...limits);
  let rules = readFileSync(join(MONITORING, 'iceberg-export.rules.yml'), 'utf8');
  for (const [shipped, here] of SECONDS) {
    expect(rules).toContain(shipped);
    rules = rules.replaceAll(shipped, here);
  }
  const jobs = { flotilla: [...targets, second.address(1, 'http')] };
  prometheus = await startPrometheus({ port: claim.ports[1]!, jobs, rules });
  producer = new kafkajs.Kafka({ brokers: brokers.bootstrap, logLevel: kafkajs.logLevel.NOTHING }).producer();
  await producer.connect();
  producing = setInterval(() => {
    // Sends may fail while a broker is killed.
    for (const topic of active) producer.send({ topic, messages: [{ value: 'a' }] }).catch(() => {});
  }, 1_000);
  await until(async () => (await prometheus.query('offload_rows_total > 5')).length >= TOPICS.length);
}, 900_000);

afterAll(async () => {
  clearInterval(producing);
  await producer?.disconnect();
  await prometheus?.stop();
  await brokers.command('stop').catch(() => {});
  await bucket?.close();
  releasePorts();
  rmSync(folder, { recursive: true, force: true });
}, 120_000);

async function until(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 500));
}

async function isFiring(alert: string, topic: string): Promise<boolean> {
  return (await prometheus.firing()).some(({ name, labels }) => name === alert && labels.table === `kafka.${topic}`);
}

const fires = (alert: string, topic: string) => until(() => isFiring(alert, topic));
const ends = (alert: string, topic: string) => until(async () => !(await isFiring(alert, topic)));

async function errorTypes(topic: string): Promise<(string | undefined)[]> {
  const found = await prometheus.query(`increase(offload_errors_total{table="kafka.${topic}"}[75s]) > 0`);
  return [...new Set(found.map(({ metric }) => metric.error_type))];
}

/** Changes a table as another writer would, retrying on conflicts. Returns the previous metadata. */
async function change(
  topic: string,
  updates: (metadata: TableMetadata) => readonly Update[],
  edit = (metadata: TableMetadata) => metadata,
): Promise<TableMetadata> {
  for (;;) {
    const table = (await catalog.load({ namespace: ['kafka'], name: topic }))!;
    const edited = { ...table, metadata: edit(table.metadata) };
    const outcome = await catalog.commit(edited, { requirements: [], updates: updates(table.metadata) });
    if (typeof outcome === 'object') return table.metadata;
  }
}

async function drop(topic: string): Promise<ReadonlyMap<string, Uint8Array>> {
  const dropped = new Map<string, Uint8Array>();
  for (;;) {
    const { objects } = await store.list(`kafka/${topic}/`);
    if (objects.length === 0) return dropped;
    for (const { key } of objects) dropped.set(key, (await store.read(key))!);
    // A table that has lost only some of its files is corrupt, and reports another error.
    const keys = objects.map(({ key }) => key);
    const versions = keys.filter((key) => key.endsWith('.metadata.json'));
    await store.remove(versions.length > 0 ? versions : keys);
  }
}

/** Counts missing and duplicated rows; undefined if verification is unavailable. */
async function wrongRows(topic: string): Promise<number | undefined> {
  const stdout = await flotilla('lake', 'verify', topic, '--json').catch((error: { stdout: string }) => error.stdout);
  const partitions: { duplicates: number; missing: number }[] = JSON.parse(stdout || '[]');
  return partitions[0] && partitions[0].duplicates + partitions[0].missing;
}

/** Expects verification to detect `damage`, and to pass after the runbook's rollback. */
async function mismatch(topic: string, damage: () => Promise<unknown>): Promise<void> {
  const { metadata } = (await catalog.load({ namespace: ['kafka'], name: topic }))!;
  const sound = refIdOf(metadata, 'main')!;
  await damage();
  await until(async () => ((await wrongRows(topic)) ?? 0) > 0);
  await fires('IcebergOffloadMismatch', topic);
  await change(
    topic,
    () => [
      { action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': sound },
      { action: 'remove-properties', removals: ['flotilla.snapshot-id'] },
    ],
    ({ refs, ...rest }) => ({ ...rest, refs: { main: refs!.main! } }),
  );
  await until(async () => (await wrongRows(topic)) === 0);
  await ends('IcebergOffloadMismatch', topic);
}

test('the shipped rules pass their promtool tests', async () => {
  await run('promtool', ['test', 'rules', join(MONITORING, 'iceberg-export.test.yml')]);
});

test('every panel of the dashboard has something to show, and nothing fires', async () => {
  const { panels } = JSON.parse(readFileSync(join(MONITORING, 'iceberg-export.dashboard.json'), 'utf8')) as {
    panels: { title: string; targets: { expr: string }[] }[];
  };
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      const expression = expr.replaceAll('$table', '.*').replaceAll('$__rate_interval', '30s').replace(/ > 0$/, '');
      expect((await prometheus.query(expression)).length, `${title}: ${expression}`).toBeGreaterThan(0);
    }
  }
  expect(await prometheus.firing()).toEqual([]);
});

describe.concurrent('a table that somebody changed', () => {
  afterAll(() => {
    active = ['sound', 'alone'];
  });

  test('dropped, and brought back', async () => {
    const dropped = await drop('dropped');
    await fires('IcebergOffloadConsecutiveFailures', 'dropped');
    expect(await errorTypes('dropped')).toEqual(['gone']);
    for (const [key, content] of dropped) await store.put(key, [content]);
    await ends('IcebergOffloadConsecutiveFailures', 'dropped');
  });

  test('dropped and recreated', async () => {
    await drop('remade');
    await fires('IcebergOffloadConsecutiveFailures', 'remade');
    await flotilla('lake', 'rewind', 'remade', '--to', 'earliest', '--yes');
    await ends('IcebergOffloadConsecutiveFailures', 'remade');
    expect(await wrongRows('remade')).toBe(0);
  });

  test('with duplicate rows after a rewind', () =>
    mismatch('doubled', () => flotilla('lake', 'rewind', 'doubled', '--to', 'earliest', '--yes')));

  test('without some of its rows', () =>
    mismatch('thinned', async () => {
      const identifier = { namespace: ['kafka'], name: 'thinned' };
      const watermark = { prefix: 'flotilla.', tag: 'flotilla' };
      const options = { ...identifier, watermark, snapshotAgeMaxMs: 1e9, graceMs: 1e9, timeoutMs: 60_000 };
      const machine = { clock: nodeClock, timers: nodeTimers, random: nodeRandom };
      const { value: file } = await liveFiles(catalog, identifier, machine).next();
      await new CatalogMaintenance(catalog, options, machine).replaceRows(file!.path, []);
    }));

  test('rolled back to an older snapshot', async () => {
    const before = await change('rolled', (metadata) => {
      const parent = snapshotById(metadata, refIdOf(metadata, 'main')!)!['parent-snapshot-id']!;
      return [{ action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': parent }];
    });
    await fires('IcebergOffloadConsecutiveFailures', 'rolled');
    expect(await errorTypes('rolled')).toEqual(['rolledBack']);
    const newest = refIdOf(before, 'main')!;
    await change('rolled', () => [
      { action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch', 'snapshot-id': newest },
    ]);
    await ends('IcebergOffloadConsecutiveFailures', 'rolled');
  });

  test('with a column of another type', async () => {
    const before = await change('retyped', ({ schemas, ...metadata }) => {
      const schema = schemas.find((each) => each['schema-id'] === metadata['current-schema-id'])!;
      const fields = schema.fields.map((field) => (field.name === 'value' ? { ...field, type: 'long' } : field));
      return [
        { action: 'add-schema', schema: { ...schema, fields }, 'last-column-id': metadata['last-column-id'] },
        { action: 'set-current-schema', 'schema-id': -1 },
      ];
    });
    await fires('IcebergOffloadConsecutiveFailures', 'retyped');
    expect(await errorTypes('retyped')).toEqual(['unsupported']);
    await change('retyped', () => [{ action: 'set-current-schema', 'schema-id': before['current-schema-id'] }]);
    await ends('IcebergOffloadConsecutiveFailures', 'retyped');
  });

  test('without its watermark: the history still has it, so nothing has to fire', async () => {
    const rows = async () => (await prometheus.query('sum(offload_rows_total{table="kafka.untagged"})'))[0]!.value;
    await change(
      'untagged',
      ({ properties }) => [
        {
          action: 'remove-properties',
          removals: Object.keys(properties!).filter((key) => key.startsWith('flotilla.')),
        },
      ],
      ({ refs, ...metadata }) => ({ ...metadata, refs: { main: refs!.main! } }),
    );
    const before = await rows();
    await until(async () => (await rows()) > before + 5);
    expect(await isFiring('IcebergOffloadConsecutiveFailures', 'untagged')).toBe(false);
  });
});

test('an export that is paused for too long loses records', async () => {
  await flotilla('topics', 'alter', 'short', 'iceberg.pause=true');
  const value = Buffer.alloc(10_000, 1);
  const send = () => producer.send({ topic: 'short', messages: [{ value }] });
  const hold = async () => (await prometheus.query('sum(offload_retained_bytes{table="kafka.short"})'))[0]!.value;
  while ((await hold()) < 165_000) await send();
  await fires('IcebergOffloadRecordsAtRisk', 'short');
  for (let count = 0; count < 20; count++) await send();
  await fires('IcebergOffloadLagCritical', 'short');
  await flotilla('topics', 'alter', 'short', 'iceberg.pause=false');
  await fires('IcebergOffloadRecordsLost', 'short');
  await ends('IcebergOffloadRecordsAtRisk', 'short');
  await ends('IcebergOffloadLagCritical', 'short');
  await ends('IcebergOffloadRecordsLost', 'short');
});

test('the broker that exports is killed: others take over, except where it had the only replica', async () => {
  const [{ metric } = { metric: {} as Record<string, string> }] = await prometheus.query(
    'offload_lag_minutes{table="kafka.alone"}',
  );
  const id = `${targets.indexOf(metric.instance!) + 1}`;
  await brokers.command('kill', id);
  await fires('IcebergOffloadNotRunning', 'alone');
  expect((await prometheus.firing()).map(({ labels }) => labels.table)).toEqual(['kafka.alone']);
  await brokers.command('restart', id);
  await ends('IcebergOffloadNotRunning', 'alone');
});

test('the clock of the brokers jumps back', async () => {
  writeFileSync(clockFile, '-2h');
  await fires('IcebergOffloadWatermarkStale', 'sound');
  expect(await isFiring('IcebergOffloadLagCritical', 'sound')).toBe(false);
  writeFileSync(clockFile, '+0');
  await ends('IcebergOffloadWatermarkStale', 'sound');
});

test("the bucket's credentials change", async () => {
  await bucket.stopServer();
  await bucket.startServer({ secret: 'another-secret' });
  await fires('IcebergOffloadConsecutiveFailures', 'sound');
  expect(await errorTypes('sound')).toContain('denied');
  await bucket.stopServer();
  await bucket.startServer();
  await ends('IcebergOffloadConsecutiveFailures', 'sound');
});

test('the bucket has no space', async () => {
  bucket.fill();
  await fires('IcebergOffloadConsecutiveFailures', 'sound');
  bucket.makeSpace();
  await ends('IcebergOffloadConsecutiveFailures', 'sound');
});

test('the bucket is down', async () => {
  await bucket.stopServer();
  const alerts = ['IcebergOffloadLagCritical', 'IcebergOffloadWatermarkStale', 'IcebergOffloadConsecutiveFailures'];
  for (const alert of alerts) await fires(alert, 'sound');
  expect(await errorTypes('sound')).toContain('unavailable');
  await bucket.startServer();
  for (const alert of alerts) await ends(alert, 'sound');
});

test('the REST catalog is down', async () => {
  const properties = [`uri=jdbc:sqlite:${join(folder, 'catalog.db')}`];
  const catalog = await startReferenceCatalog(`file:${join(folder, 'lake')}`, { properties });
  const producer = new kafkajs.Kafka({ brokers: second.bootstrap, logLevel: kafkajs.logLevel.NOTHING }).producer();
  try {
    await second.command('start', '--nodes', '1', `iceberg.catalog.uri=${catalog.uri}`);
    await second.cli('topics', 'create', 'listed', ...newTopic);
    await producer.connect();
    const send = () => producer.send({ topic: 'listed', messages: [{ value: 'a' }] });
    await send();
    await until(async () => (await prometheus.query('offload_rows_total{table="kafka.listed"} == 1')).length === 1);
    await catalog.kill();
    await send();
    await fires('IcebergOffloadConsecutiveFailures', 'listed');
    expect(await errorTypes('listed')).toEqual(['unavailable']);
    await catalog.start();
    await ends('IcebergOffloadConsecutiveFailures', 'listed');
    await second.cli('lake', 'verify', 'listed');
  } finally {
    await producer.disconnect();
    await second.command('stop').catch(() => {});
    await catalog.stop();
  }
});
