/** `npx tsx scripts/bench/hosts.ts`: what several brokers per host cost in CPU time, under load and when idle. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { createTopic, leadersOf } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, BUILT_BROKER, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { loadCluster } from './load-cluster.ts';

const TOPIC = 'hosts';
const PARTITIONS = 96;
const BATCH_BYTES = 4096;
const SETTLE_MS = 20_000;

const options = new Command('hosts')
  .option('--brokers-per-host <N>', 'compared with one broker per host', wholeNumber(2, 32), 4)
  .option('--rounds <N>', 'runs of each cluster', wholeNumber(1), 7)
  .option('--heat-seconds <N>', 'load that does not count', positiveNumber, 120)
  .option('--seconds <N>', 'duration of each measurement', positiveNumber, 4)
  .option('--port <PORT>', 'first of 600 ports', wholeNumber(1024, 64_900), 23_000)
  .option('--main <FILE>', 'the broker to run', BUILT_BROKER)
  .parse()
  .opts<{ brokersPerHost: number; rounds: number; heatSeconds: number; seconds: number; port: number; main: string }>();

function withHosts(brokersPerHost: number, port: number, work: (hosts: BenchCluster) => Promise<void>): Promise<void> {
  return withCluster({ main: options.main, port, brokersPerHost }, async (cluster) => {
    await createTopic(cluster.endpoints[0]!, { name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 });
    await work(cluster);
  });
}

async function load(cluster: BenchCluster, seconds = options.seconds): Promise<Figures> {
  return loadCluster(cluster, await leadersOf(cluster.endpoints[0]!, TOPIC), {
    topic: TOPIC,
    batchBytes: BATCH_BYTES,
    partitionsPerRequest: PARTITIONS,
    warmupMs: 1000,
    durationMs: seconds * 1000,
  });
}

async function idle(cluster: BenchCluster): Promise<Figures> {
  const before = cluster.cpuSeconds();
  await sleep(options.seconds * 1000);
  return { 'idle CPU of all brokers, % of a core': (100 * (cluster.cpuSeconds() - before)) / options.seconds };
}

await withHosts(1, options.port, (few) =>
  withHosts(options.brokersPerHost, options.port + 300, async (many) => {
    const compare = (measure: (cluster: BenchCluster) => Promise<Figures>): Promise<void> =>
      inTurns(options.rounds, {
        '3 brokers': () => measure(few),
        [`${3 * options.brokersPerHost} brokers`]: () => measure(many),
      });
    // Idle first, because brokers still work in the background after a load.
    await sleep(SETTLE_MS);
    await compare(idle);
    for (const cluster of [few, many]) await load(cluster, options.heatSeconds);
    await compare(load);
  }),
);
