/**
 * `npx tsx scripts/bench/mirror.ts copy|size|lag --from KAFKA`: mirrors records of 1 KB from a running Kafka into three new brokers.
 * `copy` compares the rate with that of MirrorMaker 2, from the first record to the last. `size` compares a topic with one that has
 * ten times the records and 1,000 partitions. `lag` measures a steady light load, and then the promotion of its topic.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Argument } from 'commander';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { readPartitions } from '../../src/client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { listOffsets } from '../../src/client/list-offsets.ts';
import { Producer } from '../../src/client/producer.ts';
import { partitionsOf } from '../../src/client/topic-partition.ts';
import { createTopic, deleteTopics } from '../../src/client/topics.ts';
import { builtFile } from '../../test/support/build.ts';
import { until } from '../../test/support/until.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { rssMegabytesOf } from './machine.ts';

const VALUE = randomBytes(1024);
/** Java's default of 16 KB holds so many. */
const BATCH_RECORDS = 15;
const PARTITIONS = { usual: 12, many: 1000 };
const LIGHT = { perSecond: 100, seconds: 30 };

const command = clusterCommand('mirror')
  .addArgument(new Argument('<comparison>').choices(['copy', 'size', 'lag']))
  .requiredOption('--from <SERVERS>', 'a Kafka in which topics may be created')
  .option('--mirror-maker <PROGRAM>', 'for copy', 'connect-mirror-maker.sh')
  .option('--records <N>', 'records in the topic', Number, 1_000_000)
  .option('--rounds <N>', 'runs of each side', Number, 3)
  .parse();
const options = command.opts<{
  from: string;
  mirrorMaker: string;
  records: number;
  rounds: number;
  main: string;
  port: number;
}>();
const source = connect(options.from);
const topics: string[] = [];

type Start = (cluster: BenchCluster, topic: string) => ChildProcess;

function connect(servers: string): KafkaClient {
  return createClient({ bootstrapServer: parseEndpoints(servers), timeout: 120 });
}

async function fill(partitions: number, count: number): Promise<string> {
  const topic = `mirror-bench-${randomBytes(4).toString('hex')}`;
  topics.push(topic);
  await createTopic(source, topic, { partitions, replicationFactor: 1 });
  await until(() => partitionsOf(source, topic).then(Boolean, () => false));
  const producer = await Producer.open(source, topic);
  const step = BATCH_RECORDS * partitions;
  for (let sent = 0; sent < count; sent += step) {
    const recordAt = (_: unknown, at: number) => ({ partition: at % partitions, timestamp: Date.now(), value: VALUE });
    await producer.send(Array.from({ length: Math.min(step, count - sent) }, recordAt));
  }
  return topic;
}

function mirrorWords({ bootstrap }: BenchCluster, ...words: string[]): string[] {
  return [builtFile('flotilla.cjs'), 'mirror', ...words, '--from', options.from, '-b', bootstrap.join()];
}

const startMirror: Start = (cluster, topic) =>
  spawn(process.execPath, mirrorWords(cluster, 'run', '--topics', topic), { stdio: ['ignore', 'ignore', 'inherit'] });

const startMirrorMaker: Start = ({ directory, bootstrap }, topic) => {
  const properties = {
    clusters: 'kafka, flotilla',
    'kafka.bootstrap.servers': options.from,
    'flotilla.bootstrap.servers': bootstrap.join(),
    'kafka->flotilla.enabled': true,
    topics: topic,
    'replication.policy.class': 'org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
    'kafka.consumer.isolation.level': 'read_committed',
    'replication.factor': 3,
    'offset-syncs.topic.location': 'target',
    'emit.heartbeats.enabled': false,
    'sync.topic.acls.enabled': false,
  };
  const file = join(directory, 'mirror.properties');
  writeFileSync(
    file,
    Object.entries(properties)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  return spawn(options.mirrorMaker, [file], { stdio: 'ignore' });
};

async function whileMirroring<T>(
  start: Start,
  topic: string,
  work: (target: KafkaClient, child: ChildProcess, cluster: BenchCluster) => Promise<T>,
): Promise<T> {
  let result: T;
  await withCluster(options, async (cluster) => {
    const [target, child] = [connect(cluster.bootstrap.join()), start(cluster, topic)];
    const ended = once(child, 'exit');
    try {
      await until(() => partitionsOf(target, topic).then(Boolean, () => false), 300_000);
      result = await work(target, child, cluster);
    } finally {
      child.kill('SIGKILL');
      target.close();
      await ended;
    }
  });
  return result!;
}

function copy(start: Start, topic: string, count: number): Promise<Figures> {
  return whileMirroring(start, topic, async (target, child) => {
    const partitions = await partitionsOf(target, topic);
    let first: { atMs: number; copied: number } | undefined;
    let peak = 0;
    for (let copied = 0; copied < count; await sleep(200)) {
      copied = (await listOffsets(target, partitions, 'latest')).reduce<number>((sum, end) => sum + (end ?? 0), 0);
      if (copied > 0) first ??= { atMs: performance.now(), copied };
      peak = Math.max(peak, ...rssMegabytesOf([child.pid!]));
    }
    return { 'records/s': (1000 * (count - first!.copied)) / (performance.now() - first!.atMs), 'peak MB': peak };
  });
}

async function measureLag(): Promise<void> {
  const topic = await fill(PARTITIONS.usual, PARTITIONS.usual);
  await whileMirroring(startMirror, topic, async (target, _, cluster) => {
    const count = LIGHT.perSecond * LIGHT.seconds;
    const ranges = (await partitionsOf(target, topic)).map((each) => ({ ...each, from: 1 }));
    await until(async () => (await listOffsets(target, ranges, 'latest')).every((end) => end === 1));
    const lagsMs: number[] = [];
    async function read(): Promise<void> {
      for await (const { records } of readPartitions(target, ranges)) {
        for (const { timestamp } of records) lagsMs.push(Date.now() - timestamp);
        if (lagsMs.length >= count) return;
      }
    }
    const reading = read();
    const producer = await Producer.open(source, topic);
    for (let sent = 0; sent < count; sent++)
      await Promise.all([producer.send([{ timestamp: Date.now(), value: VALUE }]), sleep(1000 / LIGHT.perSecond)]);
    const stoppedMs = performance.now();
    await promisify(execFile)(process.execPath, mirrorWords(cluster, 'promote', topic));
    await (await Producer.open(target, topic)).send([{ timestamp: Date.now(), value: VALUE }]);
    const pauseMs = performance.now() - stoppedMs;
    await reading;
    const at = (share: number): number => lagsMs.toSorted((a, b) => a - b)[Math.floor(share * count)]!;
    console.log(
      `From send to a consumer of the copy: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms. The producer paused for ${Math.round(pauseMs)} ms`,
    );
  });
}

async function compareCopies(): Promise<void> {
  const { records, rounds } = options;
  const topic = await fill(PARTITIONS.usual, records);
  const mirror = (): Promise<Figures> => copy(startMirror, topic, records);
  if (command.args[0] === 'copy')
    return inTurns(rounds, { 'MirrorMaker 2': () => copy(startMirrorMaker, topic, records), mirror });
  const large = await fill(PARTITIONS.many, 10 * records);
  return inTurns(rounds, { usual: mirror, large: () => copy(startMirror, large, 10 * records) });
}

try {
  await (command.args[0] === 'lag' ? measureLag() : compareCopies());
} finally {
  await deleteTopics(source, topics);
  source.close();
}
