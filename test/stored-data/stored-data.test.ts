/** Data stored by older versions must open without loss. make.ts creates the fixtures for each version. */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import kafkajs from 'kafkajs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Deletions, readDeletions } from '../../src/broker/salvage/deletions-file.ts';
import { salvageDirectory } from '../../src/broker/salvage/salvage-directory.ts';
import { withClient } from '../../src/cli/connection-options.ts';
import { brokerHosts } from '../../src/client/admin/broker-hosts.ts';
import { raiseFeatureLevel } from '../../src/client/feature-level.ts';
import { NodeDisk } from '../../src/node/disk/node-disk.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { readCancelledJobs } from './cancelled-jobs.ts';
import { type ConsumerGroupData, readConsumerGroups } from './consumer-group-data.ts';
import { unpackDirectory } from './data-archive.ts';
import { fetchFreeJobs, readDelayedJobs } from './delayed-job-data.ts';
import { readKeptJobs } from './kept-jobs.ts';
import { type KnownData, readData, type SentBatch, sendBatch } from './known-data.ts';
import { AUTHORIZER, endTransactions, readSecurity, SINCE, USER } from './later-data.ts';
import { readLetters } from './letter-data.ts';
import { readMirrors } from './mirror-data.ts';
import { readPausedTopics } from './paused-topics.ts';
import { readQueues, withScheduleDefaults } from './queue-data.ts';
import { namesRememberedTick } from './schedule-data.ts';
import { readSchemas, registryAt } from './schema-data.ts';
import { readShareGroups, type ShareGroupData } from './share-group-data.ts';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const levels = readdirSync(HERE)
  .flatMap((file) => /^version-(\d+)\.br$/.exec(file)?.[1] ?? [])
  .map(Number);
const SECURED = {
  ...AUTHORIZER,
  'listener.security.protocol.map': 'EXTERNAL:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
};
const logLevel = kafkajs.logLevel.NOTHING;
const clientOf = ({ bootstrap }: InspectedCluster) => new kafkajs.Kafka({ brokers: bootstrap, logLevel });

/** Ignores the offsets taken by ending open transactions, which differ if a restore ended them. */
function comparable({ topics: { transactions, ...topics }, ...rest }: KnownData) {
  return { ...rest, topics, transactions: transactions?.partitions[0]?.records.slice(0, -1) };
}

/** The level cannot be raised while brokers that were lost for good are registered. */
async function removeLostBrokers(cluster: InspectedCluster): Promise<void> {
  const admin = clientOf(cluster).admin();
  await admin.connect();
  const partitionAssignment = [{ partition: 0, replicas: [1] }];
  await admin.alterPartitionReassignments({
    topics: [2, 3].map((id) => ({ topic: `recovered-${id}`, partitionAssignment })),
  });
  await admin.disconnect();
  for (const id of ['2', '3']) await vi.waitFor(() => runFlotilla(cluster, 'cluster', 'unregister', id), 20_000);
}

async function hostsIn(port: number): Promise<Record<number, string>> {
  return Object.fromEntries(
    await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, brokerHosts),
  );
}

describe.each(levels)('version %i', (level) => {
  const stored = (ending: string): Buffer => readFileSync(`${HERE}version-${level}.${ending}`);
  const {
    sent,
    digested = [],
    data,
    security,
    consumers,
    shares,
    delayed,
    queues,
    keptJobs,
    cancelled,
    letters,
    mirrors,
    schemas,
    paused = [],
    deletions,
  } = JSON.parse(`${stored('json')}`) as {
    sent: SentBatch;
    digested?: SentBatch[];
    data: KnownData;
    security?: string[];
    consumers?: ConsumerGroupData;
    shares?: ShareGroupData;
    delayed?: unknown[];
    queues?: { schedules: object[] }[];
    keptJobs?: unknown[];
    cancelled?: unknown[];
    letters?: unknown[];
    mirrors?: unknown[];
    schemas?: unknown[];
    paused?: string[];
    deletions?: Deletions;
  };

  async function start(prepare?: (dataDirectory: string) => unknown, recover?: (cluster: InspectedCluster) => unknown) {
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-stored-'));
    const bucket = `file://${folder}`;
    const hasBucket = level >= SINCE.bucket;
    if (hasBucket) unpackDirectory(stored('bucket'), folder);
    const properties = {
      ...(hasBucket && { 'remote.storage.url': bucket, 'remote.log.manager.task.interval.ms': 100 }),
      ...(security && SECURED),
    };
    const cluster = await InspectedCluster.create(1, properties);
    onTestFinished(async () => {
      await cluster.close();
      rmSync(folder, { recursive: true });
    });
    await prepare?.(cluster.dataDirectory(1));
    await cluster.startBroker(1);
    await recover?.(cluster);
    await cluster.untilReady(1);
    return { cluster, bucket };
  }

  async function expectEverything(cluster: InspectedCluster): Promise<void> {
    expect(comparable(await readData(clientOf(cluster)))).toEqual(comparable(data));
    expect(cluster.failures).toEqual([]);
    // Without its digest, the retry of a kafkajs batch would be stored again.
    for (const batch of digested) expect(await sendBatch(cluster.kafkaPort(1), batch)).toBe(batch.offset);
    if (shares) expect((await readShareGroups(cluster.kafkaPort(1))).progress).toEqual(shares.progress);
    if (delayed) expect(await readDelayedJobs(cluster.kafkaPort(1))).toEqual(delayed);
    if (queues) expect(await readQueues(cluster.kafkaPort(1))).toEqual(withScheduleDefaults(queues));
    if (letters) expect(await readLetters(cluster.kafkaPort(1))).toEqual(letters);
    if (mirrors) expect(await readMirrors(cluster.kafkaPort(1))).toEqual(mirrors);
    if (cancelled) expect(await readCancelledJobs(cluster.kafkaPort(1))).toEqual(cancelled);
    if (keptJobs) expect(await readKeptJobs(cluster.kafkaPort(1))).toEqual(keptJobs);
    if (schemas) expect(await readSchemas(cluster.kafkaPort(1))).toEqual(schemas);
    if (security === undefined) return;
    expect(await readSecurity(cluster.kafkaPort(1))).toEqual(security);
    const user = new kafkajs.Kafka({ brokers: cluster.externalBootstrap, sasl: USER, logLevel }).admin();
    await user.connect();
    expect(await user.listTopics()).toEqual([]);
    await user.disconnect();
  }

  test('all data is readable before and after the feature level is raised', async () => {
    const { cluster } = await start((directory) => unpackDirectory(stored('br'), directory));
    if (level >= SINCE.transactions) await endTransactions(clientOf(cluster));
    await expectEverything(cluster);
    const port = cluster.kafkaPort(1);
    expect(await flotillaJson(cluster, 'cluster', 'status')).toMatchObject({
      featureLevel: Math.max(level, FLOOR_LEVEL),
    });
    if (consumers) expect(await readConsumerGroups(port)).toEqual(consumers);
    if (shares) expect(await readShareGroups(port)).toEqual(shares);
    expect(await readPausedTopics(port)).toEqual(paused);
    // A retry, as after a lost acknowledgement.
    expect(await sendBatch(port, sent)).toBe(sent.offset);
    if (level >= SINCE.hosts) expect(await hostsIn(port)).toMatchObject({ 2: 'host-2', 3: 'host-3' });
    if (level >= SINCE.recovery) await removeLostBrokers(cluster);
    expect(
      (await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, raiseFeatureLevel)).now,
    ).toBe(HIGHEST_FEATURE_LEVEL);
    await cluster.stopBroker(1);
    await cluster.startBroker(1);
    await cluster.untilReady(1);
    await expectEverything(cluster);
    const { id } = await registryAt(port).call<{ id: number }>('POST', '/subjects/new/versions', { schema: '"int"' });
    // The fixture's highest id belongs to a deleted schema.
    expect(id).toBe(schemas ? 13 : 1);
    if (level >= SINCE.previousTicks) expect(await namesRememberedTick(port)).toBe(true);
    if (delayed) expect(await fetchFreeJobs(port)).toEqual(['4-4#1', '4-4#1']);
    if (level < SINCE.bucket) return;
    // The old backup is continued in today's format.
    await runFlotilla(cluster, 'backup', 'now');
    expect(await runFlotilla(cluster, 'backup', 'verify', '--deep')).toMatchObject({ code: 0 });
  });

  if (level >= SINCE.checkpointCopy) {
    test('all data is readable without the WAL', async () => {
      const { cluster } = await start(
        async (directory) => {
          unpackDirectory(stored('without-wal'), directory);
          if (deletions) expect(await readDeletions(await NodeDisk.at(directory))).toEqual(deletions);
          await salvageDirectory(await NodeDisk.at(directory), { isDryRun: false });
        },
        (started) => runFlotilla(started, 'recover', '--execute'),
      );
      await expectEverything(cluster);
      expect(await sendBatch(cluster.kafkaPort(1), sent)).toBe(sent.offset);
    });
  }

  if (level < SINCE.bucket) return;
  test('all data is restored from its backup', async () => {
    const { cluster, bucket } = await start();
    await runFlotilla(cluster, 'restore', '--from', bucket, '--replication-factor', '1');
    await runFlotilla(cluster, 'topics', 'confirm-retention', '--all');
    if (level >= SINCE.transactions) await endTransactions(clientOf(cluster));
    await expectEverything(cluster);
    if (consumers === undefined) return;
    const groups = consumers.groups.map(() => ({ groupState: 'Empty' }));
    expect(await readConsumerGroups(cluster.kafkaPort(1))).toMatchObject({ configs: consumers.configs, groups });
  });
});
