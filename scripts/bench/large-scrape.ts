/**
 * `npx tsx scripts/bench/large-scrape.ts`: the cost of `/metrics` with many partitions. Exits with 1 if a turn of the
 * event loop takes more than 50 ms of CPU during the scrapes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createTopic } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { longestTurnMs, TURN_PROBE } from './longest-turn.ts';

const TURN_MS_MAX = 50;
const TOPIC_PARTITIONS = 500;
const SETTLE_MS = 15_000;

const options = clusterCommand('large-scrape')
  .option('--partitions <N>', 'partitions of replication factor 3', Number, 10_000)
  .option('--scrapes <N>', 'scrapes of each broker', Number, 10)
  .parse()
  .opts<{ partitions: number; scrapes: number; port: number; main: string }>();

async function measure(cluster: BenchCluster): Promise<void> {
  for (let made = 0; made < options.partitions; made += TOPIC_PARTITIONS) {
    const partitions = Math.min(TOPIC_PARTITIONS, options.partitions - made);
    await createTopic(cluster.endpoints[0]!, { name: `many-${made}`, partitions, replicationFactor: 3 });
  }
  await sleep(SETTLE_MS);
  for (const id of cluster.ids) {
    let text = '';
    const scrapeAll = async (): Promise<void> => {
      for (let round = 0; round < options.scrapes; round++) text = await cluster.metrics(id);
    };
    const startedMs = performance.now();
    const turnMs = await longestTurnMs(cluster, id, scrapeAll);
    const tookMs = performance.now() - startedMs;
    const idleTurnMs = await longestTurnMs(cluster, id, () => sleep(tookMs));
    const cpuBefore = cluster.cpuSeconds([id]);
    await scrapeAll();
    const cpuMs = (1000 * (cluster.cpuSeconds([id]) - cpuBefore)) / options.scrapes;
    console.log(
      `broker ${id}: longest turn ${turnMs.toFixed(0)} ms of CPU (${idleTurnMs.toFixed(0)} without scrapes); a scrape has ${(text.length / 1e6).toFixed(1)} MB and takes ${cpuMs.toFixed(0)} ms of CPU; highest RSS ${cluster.peakRssMb(id).toFixed(0)} MB`,
    );
    if (turnMs > TURN_MS_MAX) process.exitCode = 1;
  }
}

await withCluster({ ...options, nodeArguments: ['--require', TURN_PROBE] }, measure);
