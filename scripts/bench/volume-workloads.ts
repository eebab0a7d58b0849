/** The workloads of volumes.ts. Each gets a new cluster whose WAL has its full size. */

import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { readAll } from '../../test/support/clients/consume-throughput.ts';
import { fill } from '../../test/support/clients/fill.ts';
import { createTopic, type TopicLeaders } from '../../test/support/clients/raw-client.ts';
import { until } from '../../test/support/until.ts';
import type { BenchCluster } from './bench-cluster.ts';
import type { Figures } from './in-turns.ts';
import type { LimitedVolume } from './limited-volume.ts';
import { heapMb } from './live-heap.ts';
import { loadCluster } from './load-cluster.ts';
import { takeSnapshot } from './machine.ts';
import { filesBelow } from './page-cache.ts';
import { produceThroughput } from './produce-throughput.ts';
import { tailPartitions } from './tail-reader.ts';

export interface VolumeRun {
  readonly cluster: BenchCluster;
  readonly volumes: readonly LimitedVolume[];
  readonly partitions: number;
  readonly batchBytes: number;
  readonly segmentBytesMin: number;
  readonly seconds: number;
  /** What retention keeps on a broker, and the size of a backlog. */
  readonly keptBytes: number;
}

type Topic = TopicLeaders & { readonly topic: string };

const REPLICAS = 3;
const WARM_UP_MS = 2_000;

export const WORKLOADS = {
  /** With retention, beside a small compacted topic. */
  async write(run: VolumeRun): Promise<Figures> {
    const [topic, keys] = [await retained(run), await create(run, 'keys', 1, { 'cleanup.policy': 'compact' })];
    const [figures] = await Promise.all([write(run, topic), writeKeys(run, keys)]);
    return figures;
  },

  /** A consumer starts at the first record when a minute of writes has passed. */
  async behind(run: VolumeRun): Promise<Figures> {
    const topic = await create(run, 'load', run.partitions);
    await write({ ...run, seconds: 60 }, topic);
    const reader = await tailPartitions(topic, () => undefined);
    const beganMs = performance.now();
    const figures = await Promise.race([write(run, topic), reader.failed]);
    reader.close();
    return { ...figures, 'read, MB/s': reader.bytes / 1e3 / (performance.now() - beganMs) };
  },

  /** Reads one partition from a cold cache, and then has another copied to a broker that has lost its files. */
  async cold(run: VolumeRun): Promise<Figures> {
    const topic = await writeBacklog(run);
    await dropCaches();
    const readMs = performance.now();
    const { bytes } = await readAll({ leaders: new Map([[0, topic.leaders.get(0)!]]) }, topic.topic);
    const backlog = bytes / 1e3 / (performance.now() - readMs);
    return { 'backlog, MB/s': backlog, 'copy, MB/s': await copyOne(run) };
  },

  /** Restarts a broker from a cold cache, and gives its collector time to read the maps. */
  async restart(run: VolumeRun): Promise<Figures> {
    const { cluster } = run;
    await writeBacklog(run);
    await cluster.broker(1).end('SIGTERM');
    await dropCaches();
    const beganMs = performance.now();
    await cluster.start([1]);
    const startMs = performance.now() - beganMs;
    await sleep(8_000);
    // The peak mostly depends on how much of the WAL follows the last checkpoints.
    return { 'start, ms': startMs, 'peak memory, MB': cluster.peakRssMb(1), 'live heap, MB': await heapMb(cluster, 1) };
  },

  /** Nine tenths of the bytes go to a topic with retention, and the rest to one that keeps everything. */
  async mixed(run: VolumeRun): Promise<Figures> {
    const { cluster, volumes, partitions, seconds } = run;
    const [short, long] = [await retained(run), await create(run, 'long', partitions)];
    const [volume, overheads] = [volumes[0]!, [] as number[]];
    const walBytes = (): number => sizeOf(filesBelow(volume.path).filter((path) => /\.wal$|reserve$/.test(path)));
    const before = writtenBytes(run);
    const beganMs = performance.now();
    const roundBytes = 10 * partitions * 65_536;
    let sentBytes = 0;
    for (; performance.now() < beganMs + 1000 * seconds; sentBytes += roundBytes) {
      await Promise.all([fill(short, 0.9 * roundBytes), fill(long, 0.1 * roundBytes)]);
      if (sentBytes > 2 * run.keptBytes) overheads.push((volume.usedBytes - walBytes()) / logBytes(volume));
    }
    await cluster.untilReady();
    return {
      'MB/s': sentBytes / 1e3 / (performance.now() - beganMs),
      'bytes written per byte': (writtenBytes(run) - before) / REPLICAS / sentBytes,
      'disk without WAL / live, mean': overheads.reduce((sum, each) => sum + each, 0) / overheads.length,
      'disk without WAL / live, highest': Math.max(...overheads),
    };
  },
} satisfies Record<string, (run: VolumeRun) => Promise<Figures>>;

export async function create(
  { cluster }: Pick<VolumeRun, 'cluster'>,
  name: string,
  partitions: number,
  configs: Readonly<Record<string, string>> = {},
): Promise<Topic> {
  const topic = { name, partitions, replicationFactor: REPLICAS, configs };
  return { ...(await createTopic(cluster.endpoints[0]!, topic)), topic: name };
}

function retained(run: VolumeRun): Promise<Topic> {
  const bytes = Math.floor(run.keptBytes / run.partitions);
  return create(run, 'load', run.partitions, {
    'retention.bytes': `${bytes}`,
    'segment.bytes': `${Math.max(run.segmentBytesMin, bytes >> 3)}`,
  });
}

async function writeBacklog(run: VolumeRun): Promise<Topic> {
  const topic = await create(run, 'load', run.partitions);
  while (logBytes(run.volumes[0]!) < run.keptBytes) await write({ ...run, seconds: 2 }, topic);
  return topic;
}

async function write(run: VolumeRun, topic: Topic): Promise<Figures> {
  const { cluster, batchBytes, seconds } = run;
  const before = sleep(WARM_UP_MS).then(() => writtenBytes(run));
  const times = { warmupMs: WARM_UP_MS, durationMs: 1000 * seconds };
  const figures = await loadCluster(cluster, topic, {
    topic: topic.topic,
    batchBytes,
    partitionsPerRequest: 4,
    ...times,
  });
  const replicaBytes = REPLICAS * figures['MB/s']! * 1e6 * seconds;
  return { ...figures, 'bytes written per byte': (writtenBytes(run) - (await before)) / replicaBytes };
}

/** One small record at a time. */
function writeKeys({ seconds }: VolumeRun, topic: Topic): Promise<unknown> {
  const recordBytes = 100;
  return produceThroughput(topic, {
    topic: topic.topic,
    recordBytes,
    batchBytes: recordBytes,
    batch: encodeRecordBatch([{ timestamp: Date.now(), key: Buffer.from('key'), value: Buffer.alloc(recordBytes) }]),
    inFlight: 1,
    partitionsPerRequest: 1,
    warmupMs: WARM_UP_MS,
    durationMs: 1000 * seconds,
    takeSnapshot: () => takeSnapshot([], []),
  });
}

/** Broker 3 loses the files of one partition. */
async function copyOne({ cluster, volumes }: VolumeRun): Promise<number> {
  const topics = join(volumes[2]!.path, 'topics');
  await cluster.broker(3).end('SIGTERM');
  const folder = join(topics, readdirSync(topics).find((name) => name.startsWith('load-1.'))!);
  const copiedBytes = (): number => sizeOf(filesBelow(folder).filter((path) => path.endsWith('.log')));
  const sizeBytes = copiedBytes();
  rmSync(folder, { recursive: true });
  await dropCaches();
  cluster.spawn(3);
  await until(() => copiedBytes() > 0);
  const [beganMs, beganBytes] = [performance.now(), copiedBytes()];
  await until(() => copiedBytes() >= sizeBytes);
  return (sizeBytes - beganBytes) / 1e3 / (performance.now() - beganMs);
}

async function dropCaches(): Promise<void> {
  // Dirty pages cannot be dropped, and the brokers sync theirs in the background.
  await sleep(5_000);
  writeFileSync('/proc/sys/vm/drop_caches', '1');
}

function writtenBytes({ volumes }: VolumeRun): number {
  return volumes.reduce((sum, volume) => sum + volume.writtenBytes, 0);
}

function logBytes({ path }: LimitedVolume): number {
  return sizeOf(filesBelow(path).filter((each) => each.endsWith('.log')));
}

function sizeOf(paths: readonly string[]): number {
  return paths.reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
}
