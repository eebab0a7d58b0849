/** What many live job ids cost: the same backlog with and without ids, on two clusters. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { rssMegabytesOf } from './machine.ts';
import { leaderOf } from './queue-delays.ts';
import { addJobs, openQueue, type QueueBenchOptions, VALUE } from './queue-load.ts';

/** For a restarted broker to catch up, and for the garbage of the filling to go. */
const REST_MS = 10_000;

export async function againstLiveIds(
  plain: BenchCluster,
  withIds: BenchCluster,
  options: QueueBenchOptions,
): Promise<void> {
  await inTurns(options.rounds, {
    [`${options.jobs} jobs`]: await withBacklog(plain, options.jobs, () => undefined),
    [`${options.jobs} jobs with ids`]: await withBacklog(withIds, options.jobs, (at) => `order-${at}`),
  });
}

async function withBacklog(
  cluster: BenchCluster,
  jobs: number,
  idAt: (at: number) => string | undefined,
): Promise<() => Promise<Figures>> {
  const queue = await openQueue({ brokers: cluster.bootstrap, topic: 'jobs' });
  await addJobs(queue, jobs, (at) => ({ id: idAt(at), value: VALUE }));
  return async () => {
    await sleep(REST_MS);
    const megabytes = Math.max(...rssMegabytesOf(cluster.pids()));
    const leaderId = await leaderOf(cluster, 'jobs');
    const startMs = performance.now();
    await cluster.broker(leaderId).end('SIGKILL');
    const { isDuplicate } = await queue.add({ id: idAt(0), value: VALUE });
    const failoverMs = performance.now() - startMs;
    if (isDuplicate === false) throw new Error('The new leader has forgotten an id');
    await cluster.start([leaderId]);
    return { 'MB of the largest broker': megabytes, 'ms of a failover': failoverMs };
  };
}
