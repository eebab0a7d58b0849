/** Five workers work off three partitions at a rate limit. Halfway, the broker that coordinates their group is killed. */
import { withClient } from '../../src/cli/connection-options.ts';
import { createTopic } from '../../src/client/topics.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { until } from '../../test/support/until.ts';
import type { BenchCluster } from './bench-cluster.ts';
import { addJobs, openQueue, type QueueBenchOptions, startWorker, VALUE } from './queue-load.ts';

const RATE_LIMIT = { max: 50, perMs: 1000 };
const WORKERS = 5;
const SLOTS = 10;
const GROUP = 'limited';
/** For the start and the failover, beyond half the rate. */
const SPARE_MS = 60_000;

export async function measureRateLimit(cluster: BenchCluster, { limited: jobs }: QueueBenchOptions): Promise<void> {
  const { bootstrap: brokers, endpoints: bootstrapServer } = cluster;
  await withClient({ bootstrapServer, timeout: 60 }, (client) => createTopic(client, 'jobs', { partitions: 3 }));
  const startsMs: number[] = [];
  const started = new Set<string>();
  const options = { brokers, topic: 'jobs', group: GROUP, concurrency: SLOTS, rateLimit: RATE_LIMIT, onError() {} };
  const workers = await Promise.all(
    Array.from({ length: WORKERS }, () =>
      startWorker(options, ({ partition, offset }) => {
        startsMs.push(performance.now());
        started.add(`${partition} ${offset}`);
      }),
    ),
  );
  const queue = await openQueue({ brokers, topic: 'jobs' });
  await addJobs(queue, jobs, () => ({ value: VALUE }));
  await queue.close();

  const limitMs = (2 * jobs * RATE_LIMIT.perMs) / RATE_LIMIT.max + SPARE_MS;
  await until(() => started.size >= jobs / 2, limitMs);
  const { nodeId } = await withClient({ bootstrapServer, timeout: 60 }, (client) =>
    client.ask({ api: findCoordinatorApi, body: { key: GROUP, keyType: 0 }, maxVersion: 3 }),
  );
  await cluster.broker(nodeId).end('SIGKILL');
  await until(() => started.size === jobs, limitMs);
  await Promise.all(workers.map((worker) => worker.stop()));
  report(startsMs, jobs);
}

function report(startsMs: readonly number[], jobs: number): void {
  const { max, perMs } = RATE_LIMIT;
  const distancesMs = (count: number): number[] => startsMs.slice(count).map((atMs, at) => atMs - startsMs[at]!);
  // The first period's jobs start at once, so the run has one more period than it takes.
  const rate = (1000 * jobs) / (startsMs.at(-1)! - startsMs[0]! + perMs);
  const shortestMs = distancesMs(max).reduce((least, ms) => Math.min(least, ms), Number.POSITIVE_INFINITY);
  const longestPauseMs = distancesMs(1).reduce((most, ms) => Math.max(most, ms), 0);
  console.log(`${jobs} jobs at a limit of ${max} in ${perMs} ms: ${rate.toFixed(1)} a second`);
  console.log(`${startsMs.length - jobs} repeated deliveries`);
  console.log(`${max + 1} handlers started in no less than ${Math.round(shortestMs)} ms`);
  console.log(`The longest pause was ${Math.round(longestPauseMs)} ms`);
}
