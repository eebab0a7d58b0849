/**
 * `npm run side-by-side -- DIRECTORY` runs the version in DIRECTORY (a work tree of an older commit) and this one in
 * one cluster. It upgrades, rolls back and upgrades again, broker by broker, while producers write. It exits with 1
 * unless every record is stored once and in order, all replicas are equal, and a new feature level can be raised only
 * at the end. Ports start at FLOTILLA_PORT. `--tls` enables mutual TLS between brokers.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import kafkajs, { type Kafka } from 'kafkajs';
import { withClient } from '../../src/cli/connection-options.ts';
import { raiseFeatureLevel, readFeatureLevel } from '../../src/client/feature-level.ts';
import { TestAuthority } from '../../src/local/test-authority.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { build, builtFile, ROOT } from '../support/build.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

const PORT = Number(process.env.FLOTILLA_PORT ?? 9092);
const CONNECTION = { bootstrapServer: [{ host: '127.0.0.1', port: PORT }], timeout: 30 };
const TOPIC = 'written-all-the-time';
const PARTITIONS = 3;
const RECORDS_PER_SEND = 20;

const { values, positionals } = parseArgs({ options: { tls: { type: 'boolean' } }, allowPositionals: true });
const [given] = positionals;
if (given === undefined) throw new Error('Usage: npm run side-by-side -- DIRECTORY [--tls]');
for (const root of [resolve(given), ROOT]) build(root);
// Both versions manage the same brokers.
const newer = new ScriptCluster({ port: PORT });
const { ids, bootstrap, directory, environment } = newer;
const older = new ScriptCluster({ port: PORT, directory, root: resolve(given) });

async function tlsProperties(): Promise<string[]> {
  const authority = await TestAuthority.create();
  const keyStore = join(directory, 'broker.pem');
  const trustStore = join(directory, 'ca.pem');
  writeFileSync(keyStore, await authority.keyStoreOf('broker', ['127.0.0.1']), { mode: 0o600 });
  writeFileSync(trustStore, authority.certificate);
  return [
    'raft.tls.mode=required',
    `listener.name.raft.ssl.keystore.location=${keyStore}`,
    `listener.name.raft.ssl.truststore.location=${trustStore}`,
  ];
}

async function run(tree: ScriptCluster, ...words: string[]): Promise<void> {
  const stdout = await tree.command(...words);
  console.log(`${tree === older ? 'older' : 'newer'} version, ${words.join(' ')}: ${stdout.trim().split('\n')[0]}`);
}

async function upgrade(restarts: number, ...options: string[]): Promise<void> {
  const words = ['upgrade', ...options, '--bootstrap-server', bootstrap.join()];
  const { stdout } = await promisify(execFile)(builtFile('flotilla.cjs'), words, { env: environment });
  console.log(`flotilla upgrade ${options.join(' ')}\n${stdout}`);
  const restarted = stdout.match(/^Restarting broker \d+$/gm)?.length ?? 0;
  if (restarted !== restarts) throw new Error(`${restarted} brokers were restarted instead of ${restarts}`);
}

function rollBack(): Promise<void> {
  return upgrade(ids.length, '--all', '--restart-command', `'${join(older.root, 'cluster.sh')}' restart {id}`);
}

/** The first broker must fail to start with the older version, and the rollback must stop there. */
async function expectRollbackFails(): Promise<void> {
  const refusal = await rollBack().catch((error: { stdout: string; stderr: string }) => error);
  if (refusal?.stdout.match(/^Restarting broker \d+$/gm)?.length !== 1)
    throw new Error('The older version was not kept out');
  console.log(`going back after the level was raised:\n${refusal.stdout}${refusal.stderr}`);
}

/** Writes numbers into a partition until it is told to stop; resolves with how many were acknowledged. */
async function write(kafka: Kafka, partition: number, isWanted: () => boolean): Promise<number> {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  let next = 0;
  while (isWanted()) {
    const messages = Array.from({ length: RECORDS_PER_SEND }, (_, step) => ({ partition, value: `${next + step}` }));
    await producer.send({ topic: TOPIC, acks: -1, messages });
    next += RECORDS_PER_SEND;
  }
  await producer.disconnect();
  return next;
}

/** Describes the first problem with the records, or returns undefined. */
async function check(kafka: Kafka, counts: readonly number[]): Promise<string | undefined> {
  const consumer = kafka.consumer({ groupId: 'checker' });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  const next = counts.map(() => 0);
  const problem = await new Promise<string | undefined>((settle, reject) => {
    const run = readEachOnce(consumer, ({ partition, message }) => {
      const expected = next[partition]!++;
      if (message.value?.toString() !== `${expected}`) {
        settle(`Partition ${partition} has ${message.value} at offset ${message.offset} instead of ${expected}`);
      }
      if (next.every((count, index) => count === counts[index])) settle(undefined);
    });
    run.catch(reject);
    setTimeout(() => settle(`Only ${next} of ${counts} records are there`), 60_000).unref();
  });
  await consumer.disconnect();
  return problem;
}

async function expectLevel(isRaised: boolean): Promise<void> {
  const levels = await withClient(CONNECTION, raiseFeatureLevel);
  console.log(`raise the feature level: ${levels.refusal ?? `from ${levels.before} to ${levels.now}`}`);
  if ((levels.now === HIGHEST_FEATURE_LEVEL) !== isRaised) throw new Error(`The feature level is ${levels.now}`);
}

let isWriting = true;
try {
  await run(older, 'start', ...(values.tls ? await tlsProperties() : []));
  const addsLevel = (await withClient(CONNECTION, readFeatureLevel)).highest < HIGHEST_FEATURE_LEVEL;
  const kafka = new kafkajs.Kafka({
    brokers: bootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 50, maxRetryTime: 1000 },
  });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS }], waitForLeaders: true });
  await admin.disconnect();
  const writers = Promise.all(Array.from({ length: PARTITIONS }, (_, index) => write(kafka, index, () => isWriting)));
  for (const id of ids) {
    await run(newer, 'restart', `${id}`);
    if (addsLevel && id < ids.length) await expectLevel(false);
  }
  for (const id of ids) {
    // A rollback does not always follow a graceful stop.
    await run(newer, 'kill', `${id}`);
    await run(older, 'restart', `${id}`);
  }
  await upgrade(ids.length);
  await run(newer, 'start', '--keep-level');
  await rollBack();
  await upgrade(ids.length, '--raise');
  await expectLevel(true);
  if (addsLevel) await expectRollbackFails();
  await upgrade(addsLevel ? 1 : 0);
  isWriting = false;
  const counts = await writers;
  const problem = await check(kafka, counts);
  if (problem !== undefined) throw new Error(problem);
  await run(newer, 'scrub');
  console.log(`${counts.reduce((sum, count) => sum + count, 0)} records, each there once and in order`);
} finally {
  await newer.close();
}
process.exit();
