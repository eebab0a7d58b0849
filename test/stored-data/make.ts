/**
 * `npx tsx test/stored-data/make.ts BUILD LEVEL` makes fixtures for stored-data.test.ts with the broker built in the
 * directory BUILD, whose highest feature level is LEVEL. version-LEVEL.br is its data directory after kill -9, .bucket
 * is its backup and tiered records, and .json is what clients read from it.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import kafkajs from 'kafkajs';
import { readConsumerGroups } from './consumer-group-data.ts';
import { packDirectory } from './data-archive.ts';
import { readData, type SentBatch, sendIdempotent, writeFirst, writeLast } from './known-data.ts';
import { AUTHORIZER, endTransactions, fill, readSecurity, SINCE, USER, writeLater } from './later-data.ts';
import { readSchemas } from './schema-data.ts';

const PORT = Number(process.env.FLOTILLA_PORT ?? 9092);
/** The time allowed for uploads and compaction. */
const HOUSEKEEPING_MS = 3_000;
const build = process.argv[2];
const level = Number(process.argv[3]);
if (build === undefined || !(level >= 1)) throw new Error('Usage: make.ts BUILD LEVEL');

const directory = mkdtempSync(join(tmpdir(), 'flotilla-stored-'));
const properties = {
  'controller.quorum.voters': `1@127.0.0.1:${PORT + 100}`,
  'default.replication.factor': 1,
  'offsets.topic.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'wal.segment.bytes': 2 ** 20,
  'wal.max.bytes': 2 ** 22,
  'disk.reserve.bytes': 0,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.num.partitions': 1,
  'remote.storage.url': `file://${directory}/bucket`,
  'remote.log.manager.task.interval.ms': 100,
  'log.retention.check.interval.ms': 100,
  'log.cleaner.backoff.ms': 100,
  ...(level >= SINCE.security && {
    ...AUTHORIZER,
    'sasl.bootstrap.credentials': `SCRAM-SHA-512=[name=${USER.username},password=${USER.password}]`,
  }),
};
const kafka = new kafkajs.Kafka({
  brokers: [`127.0.0.1:${PORT}`],
  logLevel: kafkajs.logLevel.NOTHING,
  retry: { retries: 20 },
});

async function start(id = 1): Promise<ChildProcess> {
  const port = PORT + id - 1;
  const file = join(directory, `broker-${id}.properties`);
  const own = {
    'node.id': id,
    ...(level >= SINCE.hosts && { 'broker.host': `host-${id}` }),
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'raft.listener': `127.0.0.1:${port + 100}`,
    'http.listener': `127.0.0.1:${port + 200}`,
    ...(level >= SINCE.schemas && { 'schema.registry.listener': `127.0.0.1:${port + 250}` }),
    'log.dirs': join(directory, id === 1 ? 'data' : `data-${id}`),
  };
  const lines = Object.entries({ ...own, ...properties }).map(([key, value]) => `${key}=${value}`);
  writeFileSync(file, lines.join('\n'));
  const program = join(build!, 'dist', 'src', 'flotilla-broker.js');
  const broker = spawn(process.execPath, [program, file], {
    env: { ...process.env, UV_THREADPOOL_SIZE: '8' },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  process.once('exit', () => broker.kill('SIGKILL'));
  const isReady = (): Promise<boolean> =>
    fetch(`http://127.0.0.1:${port + 200}/readyz`).then(
      ({ status }) => status === 200,
      () => false,
    );
  while (!(await isReady())) await setTimeout(50);
  return broker;
}

async function end(broker: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  const ended = once(broker, 'exit');
  broker.kill(signal);
  await ended;
}

function flotilla(...words: string[]): void {
  const program = join(build!, 'dist', 'src', 'flotilla.cjs');
  execFileSync(process.execPath, [program, ...words, '--bootstrap-server', `127.0.0.1:${PORT}`]);
}

/** A broker joins and is lost for good, with one of the two replicas of a topic. */
async function loseBroker(id: number): Promise<void> {
  if (level < SINCE.recovery) return;
  const broker = await start(id);
  const topic = `recovered-${id}`;
  flotilla('topics', 'create', topic, '--replication-factor', '2', '--config', 'retention.ms=-1');
  await fill(kafka, topic, {});
  await end(broker, 'SIGKILL');
  await setTimeout(HOUSEKEEPING_MS);
  flotilla('recover', '--lost', `${id}`, '--execute');
  await fill(kafka, topic, {});
}

function declareTable(topic: string): void {
  if (level < SINCE.typedTables) return;
  const configs = [
    `table=shop.${topic}`,
    'columns=price decimal(18,8), "a b" timestamptz seconds',
    'partition.spec=day(at)',
  ];
  flotilla('topics', 'alter', topic, ...configs.map((config) => `iceberg.${config}`));
}

/** Once for the checkpoint and once for the WAL. */
const digested: SentBatch[] = [];
async function sendDigested(): Promise<void> {
  if (level >= SINCE.digests) digested.push(await sendIdempotent(PORT, 'zstd', 0));
}

const first = await start();
const sent = await writeFirst(kafka, PORT);
await writeLater(kafka, PORT, { level, part: 'first' });
await loseBroker(2);
declareTable('recovered-2');
await sendDigested();
await setTimeout(HOUSEKEEPING_MS);
await end(first, 'SIGTERM');
const second = await start();
await writeLast(kafka, PORT);
await writeLater(kafka, PORT, { level, part: 'last' });
await loseBroker(3);
declareTable('recovered-3');
await sendDigested();
await setTimeout(HOUSEKEEPING_MS);
if (level >= SINCE.bucket) flotilla('backup', 'now');
await end(second, 'SIGKILL');

const name = fileURLToPath(new URL(`version-${level}`, import.meta.url));
writeFileSync(`${name}.br`, packDirectory(join(directory, 'data')));
if (level >= SINCE.bucket) writeFileSync(`${name}.bucket`, packDirectory(join(directory, 'bucket')));

const third = await start();
if (level >= SINCE.transactions) await endTransactions(kafka);
const data = await readData(kafka);
const security = level >= SINCE.security ? await readSecurity(PORT) : undefined;
const consumers = level >= SINCE.consumerGroups ? await readConsumerGroups(PORT) : undefined;
const schemas = level >= SINCE.schemas ? await readSchemas(PORT) : undefined;
await end(third, 'SIGKILL');
// One record per line.
writeFileSync(
  `${name}.json`,
  `${JSON.stringify({ sent, digested, data, security, consumers, schemas }).replaceAll('],["', '],\n["')}\n`,
);
rmSync(directory, { recursive: true });
