/**
 * `npx tsx scripts/bench/cold-scan.ts [BUILD…]`: how fast one consumer reads a topic that is only in the bucket, and
 * what that does to a producer and its consumer. BUILD is a built work tree, by default this one; several take turns.
 * Needs Linux with two cores, and versitygw on the PATH.
 *
 * The bucket and the scanning consumer would be on other machines, so they get only CPU time that nobody else wants.
 */
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ALLOCATOR_ENVIRONMENT } from '../../src/node/tuning/allocator-environment.ts';
import { builtFile } from '../../test/support/build.ts';
import { fill } from '../../test/support/clients/fill.ts';
import { createTopic } from '../../test/support/clients/raw-client.ts';
import type { ProcessCluster } from '../../test/support/process-cluster.ts';
import { until } from '../../test/support/until.ts';
import { tieredBroker } from '../../test/verify/tiered-broker.ts';
import { startVersitygw } from '../../test/verify/versitygw.ts';
import type { ScanOrder } from './cold-scanner.ts';
import { takeSnapshot, usageBetween } from './machine.ts';
import { produceLatency } from './produce-latency.ts';

const ROUNDS = Number(process.env.ROUNDS ?? 7);
const TOPIC_BYTES = 400e6;
const SEGMENT_BYTES = 2 ** 24;
const SCAN_MS = 1_000;
const LOAD = { recordBytes: 1024, recordsPerSecond: 500, warmupMs: 200, durationMs: 2_000, consume: true };

const server = await startVersitygw();
const scanner = fork(fileURLToPath(new URL('cold-scanner.ts', import.meta.url)), { serialization: 'advanced' });
const clusters: ProcessCluster[] = [];
process.once('exit', () => {
  for (const child of [server.process, scanner]) child.kill('SIGKILL');
  for (const cluster of clusters) {
    cluster.broker(1).signal('SIGKILL');
    rmSync(cluster.directory, { recursive: true, maxRetries: 5 });
  }
});

/** Starts a broker with a topic that is only in the bucket. */
async function prepare(build: string, bucket: string) {
  server.makeBucket(bucket);
  const command = [process.execPath, builtFile('flotilla-broker.cjs', build)];
  const env = { ...ALLOCATOR_ENVIRONMENT, ...process.env };
  const cluster = await tieredBroker({ command, env }, server.endpoint, bucket, { 'backup.interval.ms': 3_600_000 });
  clusters.push(cluster);
  await cluster.start();
  const create = (name: string, configs = {}) =>
    createTopic(cluster.endpoints[0]!, { name, partitions: 1, replicationFactor: 1, configs });
  const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '1', 'segment.bytes': `${SEGMENT_BYTES}` };
  const topic = { ...(await create('events', tiered)), topic: 'events' };
  await fill(topic, TOPIC_BYTES);
  await until(() => bytesIn(join(cluster.dataDirectory(1), 'topics')) < 2 * SEGMENT_BYTES);
  return { build, bucket, pid: cluster.broker(1).pid, topic, create, rounds: [] as Record<string, number>[] };
}

function bytesIn(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.reduce((sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

/** Megabytes a second. */
async function scan(order: ScanOrder): Promise<number> {
  scanner.send(order);
  return (await once(scanner, 'message'))[0];
}

async function measure({ bucket, pid, topic, create, rounds }: Awaited<ReturnType<typeof prepare>>): Promise<void> {
  const objects = { endpoint: server.endpoint, bucket };
  const snapshot = () => takeSnapshot([pid], []);
  const plain = await scan({ source: objects, durationMs: SCAN_MS });
  const before = snapshot();
  const speed = await scan({ source: topic, durationMs: SCAN_MS });
  const { brokersSeconds, elapsedMs } = usageBetween(before, snapshot());
  const figures: Record<string, number> = {
    'one connection, MB/s': plain,
    'scan, MB/s': speed,
    'scan / one connection': speed / plain,
    'CPU s/GB of the broker': (1e6 * brokersSeconds) / (speed * elapsedMs),
  };
  for (const [beside, source] of Object.entries({ nothing: undefined, connection: objects, scan: topic })) {
    const name = `${beside}-${rounds.length}`;
    const leaders = await create(name);
    const scanning = source && scan({ source, durationMs: LOAD.warmupMs + LOAD.durationMs });
    const { acknowledged, consumed } = await produceLatency(leaders, { ...LOAD, topic: name, takeSnapshot: snapshot });
    figures[`beside ${beside}: acknowledged p50, ms`] = acknowledged.p50Ms;
    figures[`beside ${beside}: acknowledged p99, ms`] = acknowledged.p99Ms;
    figures[`beside ${beside}: consumed p99, ms`] = consumed.p99Ms;
    if (scanning !== undefined) figures[`beside ${beside}: its MB/s`] = await scanning;
  }
  rounds.push(figures);
}

const builds = process.argv.length > 2 ? process.argv.slice(2) : ['.'];
const brokers = await Promise.all(builds.map((build, index) => prepare(build, `bucket-${index}`)));
execFileSync('sync');

for (const { pid } of [server.process, scanner])
  execFileSync('chrt', ['--idle', '--all-tasks', '--pid', '0', `${pid}`]);
// The first round warms up.
for (let round = 0; round <= ROUNDS; round++) for (const broker of brokers) await measure(broker);
for (const { build, rounds } of brokers) {
  console.log(`${build}: median (lowest to highest) of ${ROUNDS} rounds`);
  for (const name of Object.keys(rounds[0]!)) {
    const values = rounds
      .slice(1)
      .map((figures) => figures[name]!)
      .sort((a, b) => a - b)
      .map((value) => Number(value.toPrecision(3)));
    console.log(`  ${name.padEnd(42)} ${values[ROUNDS >> 1]} (${values[0]} to ${values.at(-1)})`);
  }
}
await server.stop();
process.exit();
