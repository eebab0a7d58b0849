/**
 * `npx tsx test/stored-data/make.ts BUILD LEVEL` makes fixtures for stored-data.test.ts with the broker built in the
 * directory BUILD, whose highest feature level is LEVEL. version-LEVEL.br is its data directory after kill -9, .bucket
 * is its backup and tiered records, and .json is what clients read from it. .without-wal is the directory after a
 * graceful stop.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import kafkajs from 'kafkajs';
import { readDeletions } from '../../src/broker/salvage/deletions-file.ts';
import { NodeDisk } from '../../src/node/disk/node-disk.ts';
import { builtFile } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { readCancelledJobs } from './cancelled-jobs.ts';
import { LONG_SESSION_MS, readConsumerGroups, shortenSessions } from './consumer-group-data.ts';
import { packDirectory } from './data-archive.ts';
import { readDelayedJobs } from './delayed-job-data.ts';
import { readKeptJobs } from './kept-jobs.ts';
import { readData, type SentBatch, sendIdempotent, writeFirst, writeLast } from './known-data.ts';
import { AUTHORIZER, endTransactions, fill, readSecurity, SINCE, USER, writeLater } from './later-data.ts';
import { readLetters } from './letter-data.ts';
import { readMirrors } from './mirror-data.ts';
import { readPausedTopics } from './paused-topics.ts';
import { readQueues } from './queue-data.ts';
import { readSchemas } from './schema-data.ts';
import { readShareGroups } from './share-group-data.ts';

const PORT = Number(process.env.FLOTILLA_PORT ?? 9092);
/** The time allowed for uploads and compaction. */
const HOUSEKEEPING_MS = 3_000;
const build = process.argv[2];
const level = Number(process.argv[3]);
if (build === undefined || !(level >= 1)) throw new Error('Usage: make.ts BUILD LEVEL');

const directory = mkdtempSync(join(tmpdir(), 'flotilla-stored-'));
const properties = {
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
  ...(level >= SINCE.consumerGroups && { 'group.consumer.max.session.timeout.ms': LONG_SESSION_MS }),
  ...(level >= SINCE.security && {
    ...AUTHORIZER,
    'sasl.bootstrap.credentials': `SCRAM-SHA-512=[name=${USER.username},password=${USER.password}]`,
  }),
};
const cluster = new ProcessCluster({
  directory,
  port: PORT,
  nodes: 1,
  root: build,
  program: {
    command: [process.execPath, builtFile('flotilla-broker.cjs', build)],
    env: { ...process.env, UV_THREADPOOL_SIZE: '8' },
  },
  properties: (id) => ({
    ...(level >= SINCE.hosts && { 'broker.host': `host-${id}` }),
    ...(level >= SINCE.schemas && { 'schema.registry.listener': `127.0.0.1:${PORT + 250 + id - 1}` }),
    ...properties,
  }),
});
process.once('exit', () => void cluster.endAll('SIGKILL'));
const kafka = new kafkajs.Kafka({
  brokers: cluster.bootstrap,
  logLevel: kafkajs.logLevel.NOTHING,
  retry: { retries: 20 },
});

/** A broker joins and is lost for good, with one of the two replicas of a topic. */
async function loseBroker(id: number): Promise<void> {
  if (level < SINCE.recovery) return;
  await cluster.start([id]);
  const topic = `recovered-${id}`;
  await cluster.cli('topics', 'create', topic, '--replication-factor', '2', '--config', 'retention.ms=-1');
  await fill(kafka, topic, {});
  await cluster.broker(id).end('SIGKILL');
  await setTimeout(HOUSEKEEPING_MS);
  await cluster.cli('recover', '--lost', `${id}`, '--execute');
  await fill(kafka, topic, {});
}

async function declareTable(topic: string): Promise<void> {
  if (level < SINCE.typedTables) return;
  const configs = [
    `table=shop.${topic}`,
    'columns=price decimal(18,8), "a b" timestamptz seconds',
    'partition.spec=day(at)',
  ];
  if (level >= SINCE.schemaChoices)
    configs.push(
      'key.decode=true',
      'key.message=Id',
      'schema.message=Order',
      'schema.version=2',
      'debezium.types=true',
    );
  await cluster.cli('topics', 'alter', topic, ...configs.map((config) => `iceberg.${config}`));
}

async function keepFutureTimestamps(topic: string): Promise<void> {
  if (level >= SINCE.futureTimestamps) await cluster.cli('topics', 'alter', topic, 'retention.future.timestamps=keep');
}

/** Restores a topic twice, and confirms the retention of one copy. */
async function restoreCopies(topic: string): Promise<void> {
  if (level < SINCE.retentionPause) return;
  await cluster.cli('backup', 'now');
  for (const name of [`${topic}-paused`, `${topic}-confirmed`])
    await cluster.cli('restore', '--topic', topic, '--as', name, '--replication-factor', '1');
  await cluster.cli('topics', 'confirm-retention', `${topic}-confirmed`);
  await cluster.cli('backup', 'now');
}

/** Once for the checkpoint and once for the WAL. */
const digested: SentBatch[] = [];
async function sendDigested(): Promise<void> {
  if (level >= SINCE.digests) digested.push(await sendIdempotent(PORT, 'zstd', 0));
}

await cluster.start();
const sent = await writeFirst(kafka, PORT);
await writeLater(kafka, PORT, { level, part: 'first' });
await loseBroker(2);
await restoreCopies('recovered-2');
await declareTable('recovered-2');
await keepFutureTimestamps('recovered-2');
await sendDigested();
await setTimeout(HOUSEKEEPING_MS);
await cluster.broker(1).end('SIGTERM');
await cluster.start();
await writeLast(kafka, PORT);
await writeLater(kafka, PORT, { level, part: 'last' });
await loseBroker(3);
await restoreCopies('recovered-3');
await declareTable('recovered-3');
await keepFutureTimestamps('recovered-3');
await sendDigested();
await setTimeout(HOUSEKEEPING_MS);
if (level >= SINCE.consumerGroups) await shortenSessions(PORT);
if (level >= SINCE.bucket) await cluster.cli('backup', 'now');
await cluster.broker(1).end('SIGKILL');

const name = fileURLToPath(new URL(`version-${level}`, import.meta.url));
writeFileSync(`${name}.br`, packDirectory(cluster.dataDirectory(1)));
if (level >= SINCE.bucket) writeFileSync(`${name}.bucket`, packDirectory(join(directory, 'bucket')));

await cluster.start();
if (level >= SINCE.transactions) await endTransactions(kafka);
const data = await readData(kafka);
const security = level >= SINCE.security ? await readSecurity(PORT) : undefined;
const consumers = level >= SINCE.consumerGroups ? await readConsumerGroups(PORT) : undefined;
const shares = level >= SINCE.shareGroups ? await readShareGroups(PORT) : undefined;
const delayed = level >= SINCE.delayedJobs ? await readDelayedJobs(PORT) : undefined;
const cancelled = level >= SINCE.cancelledJobs ? await readCancelledJobs(PORT) : undefined;
const keptJobs = level >= SINCE.keptJobs ? await readKeptJobs(PORT) : undefined;
const letters = level >= SINCE.copiedLetters ? await readLetters(PORT) : undefined;
const mirrors = level >= SINCE.mirrors ? await readMirrors(PORT) : undefined;
const queues = level >= SINCE.jobIds ? await readQueues(PORT) : undefined;
const paused = level >= SINCE.retentionPause ? await readPausedTopics(PORT) : undefined;
const schemas = level >= SINCE.schemas ? await readSchemas(PORT) : undefined;
await cluster.broker(1).end('SIGTERM');
rmSync(join(cluster.dataDirectory(1), 'wal'), { recursive: true });
if (level >= SINCE.checkpointCopy) writeFileSync(`${name}.without-wal`, packDirectory(cluster.dataDirectory(1)));
const deletions =
  level >= SINCE.deletionsFile ? await readDeletions(await NodeDisk.at(cluster.dataDirectory(1))) : undefined;
// One record per line.
writeFileSync(
  `${name}.json`,
  `${JSON.stringify({ sent, digested, data, security, consumers, shares, delayed, queues, keptJobs, cancelled, letters, mirrors, schemas, paused, deletions }).replaceAll('],["', '],\n["')}\n`,
);
await cluster.close();
