/**
 * `npx tsx scripts/bench/old-bucket.ts`: what a bucket of 5 million tiered objects costs, against one of 50,000. The
 * brokers are real. Their states are made up, and the bucket is a mock of S3 that computes the old objects on request.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3 } from '../../test/fakes/fake-s3.ts';
import { createTopic, leadersOf, openConnection } from '../../test/support/clients/raw-client.ts';
import { metricTotal } from '../../test/support/metric-total.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { HEAP_ARGUMENTS, heapMb } from './live-heap.ts';
import { longestTurnMs, TURN_PROBE } from './longest-turn.ts';
import { MadeUpTopic } from './old-bucket/made-up-topic.ts';
import { replaceStates } from './old-bucket/replace-states.ts';
import { spreadOf } from './results.ts';

const TOPIC = 'events';
const BACKUP_ROUNDS = 8;
const READS = 21;
const TIERING_MS = 1_000;

const options = clusterCommand('old-bucket')
  .option('--objects <N>', 'objects in the old bucket; the young one has a hundredth', Number, 5_000_000)
  .option('--partitions <N>', 'partitions of replication factor 3', Number, 100)
  .option('--rounds <N>', 'runs of each size', Number, 3)
  .option('--verify', 'also time flotilla backup verify, and watch the event loop meanwhile', false)
  .option('--idle-minutes <M>', 'watch it this much longer; the search for orphans begins after ten', Number, 0)
  .parse()
  .opts<{
    objects: number;
    partitions: number;
    rounds: number;
    verify: boolean;
    idleMinutes: number;
    port: number;
    main: string;
  }>();
const PARTITIONS = [...Array(options.partitions).keys()];

async function run(objects: number): Promise<Figures> {
  const bucket = await FakeS3.start();
  const properties = {
    'remote.storage.url': `s3://${FAKE_BUCKET}`,
    's3.endpoint': bucket.endpoint,
    's3.access-key-id': FAKE_KEYS.accessKeyId,
    's3.secret-access-key': FAKE_KEYS.secretAccessKey,
    'backup.interval.ms': 3_600_000,
    'remote.log.manager.task.interval.ms': TIERING_MS,
    'log.retention.check.interval.ms': 5 * TIERING_MS,
  };
  const nodeArguments = [...HEAP_ARGUMENTS, '--require', TURN_PROBE];
  let figures: Figures = {};
  await withCluster({ ...options, nodeArguments, properties: () => properties }, async (cluster) => {
    await age(cluster, bucket, objects / options.partitions);
    figures = await measure(cluster, objects);
  }).finally(() => bucket.close());
  return figures;
}

async function age(cluster: BenchCluster, bucket: FakeS3, objects: number): Promise<void> {
  const configs = { 'backup.enable': 'false', 'segment.bytes': '100', 'retention.ms': `${365 * 86_400_000}` };
  await createTopic(cluster.endpoints[0]!, {
    name: TOPIC,
    partitions: options.partitions,
    replicationFactor: 3,
    configs,
  });
  await writeToAll(cluster);
  await cluster.cli('backup', 'now');
  const { topics } = JSON.parse(await cluster.cli('backup', 'topics', '--json')) as { topics: { topicId: string }[] };
  const topic = new MadeUpTopic([...bucket.objects.keys()][0]!.split('/')[0]!, topics[0]!.topicId, objects);
  await cluster.endAll('SIGTERM');
  bucket.madeUp = topic;
  const tiers = PARTITIONS.map((partition) => topic.stateOf(partition, bucket));
  for (const id of cluster.ids) await replaceStates(cluster.dataDirectory(id), tiers);
  await cluster.start();
  await cluster.cli(
    'topics',
    'alter',
    TOPIC,
    'backup.enable=true',
    'remote.storage.enable=true',
    'local.retention.ms=1',
  );
  await backupRounds(cluster, 2);
  await cluster.endAll('SIGTERM');
}

async function measure(cluster: BenchCluster, objects: number): Promise<Figures> {
  const figures: Record<string, number> = { 'restart, ms': await timed(() => cluster.start()) };
  const work = (async (): Promise<void> => {
    await backupRounds(cluster, 2);
    figures['first read of an old offset, ms'] = await firstReadMs(cluster, objects / options.partitions);
    if (options.verify) figures['backup verify, s'] = (await timed(() => cluster.cli('backup', 'verify'))) / 1000;
    await backupRounds(cluster, 4);
    await sleep(options.idleMinutes * 60_000);
  })();
  const turns = await Promise.all(cluster.ids.map((id) => longestTurnMs(cluster, id, () => work)));
  const rounds = await backupRounds(cluster, BACKUP_ROUNDS);
  const { point } = JSON.parse(await cluster.cli('backup', 'now', '--json')) as {
    point: { objects: number; isEven: boolean };
  };
  assert(point.isEven && point.objects >= objects, 'The recovery point lacks objects');
  const heaps = await Promise.all(cluster.ids.map((id) => heapMb(cluster, id)));
  return {
    ...figures,
    ...rounds,
    'longest turn, ms of CPU': Math.max(...turns),
    'largest heap, MB': Math.max(...heaps),
  };
}

/** Before each round, every partition gets a record and tiers an object. */
async function backupRounds(cluster: BenchCluster, rounds: number): Promise<Figures> {
  const bytesBefore = await metricTotal(cluster, 'backup_store_bytes_total');
  let cpuSeconds = 0;
  for (let left = rounds; left > 0; left--) {
    await writeToAll(cluster);
    await sleep(1.5 * TIERING_MS);
    cpuSeconds -= cluster.cpuSeconds();
    await cluster.cli('backup', 'now');
    cpuSeconds += cluster.cpuSeconds();
  }
  const bytes = (await metricTotal(cluster, 'backup_store_bytes_total')) - bytesBefore;
  return { 'backup round, ms of CPU': (1000 * cpuSeconds) / rounds, 'backup round, kB': bytes / 1000 / rounds };
}

async function writeToAll({ bootstrap }: BenchCluster): Promise<void> {
  const kafka = new kafkajs.Kafka({ brokers: bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: TOPIC, messages: PARTITIONS.map((partition) => ({ partition, value: 'new' })) });
  await producer.disconnect();
}

/** The median of reads that go to different partitions, if there are enough. */
async function firstReadMs(cluster: BenchCluster, objects: number): Promise<number> {
  const times: number[] = [];
  for (let read = 1; read <= READS; read++) {
    const partition = read % options.partitions;
    const { leaders } = await leadersOf(cluster.endpoints[0]!, TOPIC);
    const connection = await openConnection(leaders.get(partition)!);
    const fetchOffset = Math.floor((objects * read) / (READS + 2));
    const topics = [{ topic: TOPIC, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 }] }];
    const body = { maxWaitMs: 5_000, minBytes: 1, maxBytes: 1, topics, forgottenTopicsData: [] };
    const beganMs = performance.now();
    const { responses } = await connection.request(fetchApi, 11, body, 10_000);
    times.push(performance.now() - beganMs);
    connection.close();
    assert.equal(Number(Buffer.from(responses[0]!.partitions[0]!.records!).readBigInt64BE()), fetchOffset);
  }
  return spreadOf(times)!.median;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

const sizes = [options.objects / 100, options.objects];
await inTurns(options.rounds, Object.fromEntries(sizes.map((objects) => [`${objects} objects`, () => run(objects)])));
