import type { TopicLeaders } from '../../test/support/clients/raw-client.ts';
import type { BenchCluster } from './bench-cluster.ts';
import type { Figures } from './in-turns.ts';
import { takeSnapshot, usageBetween } from './machine.ts';
import { produceThroughput, type ThroughputOptions } from './produce-throughput.ts';

const RECORD_BYTES = 1024;
const IN_FLIGHT = 5;

type Load = Pick<ThroughputOptions, 'topic' | 'batchBytes' | 'partitionsPerRequest' | 'warmupMs' | 'durationMs'>;

/** Produces 1 KB records as fast as the cluster accepts them. */
export async function loadCluster(cluster: BenchCluster, target: TopicLeaders, load: Load): Promise<Figures> {
  const pids = cluster.pids();
  const result = await produceThroughput(target, {
    ...load,
    recordBytes: RECORD_BYTES,
    inFlight: IN_FLIGHT,
    takeSnapshot: () => takeSnapshot(pids, []),
  });
  const usage = usageBetween(result.before, result.after);
  return {
    'MB/s': result.megabytesPerSecond,
    'CPU s/GB': (usage.brokersSeconds * 1e9) / (result.records * RECORD_BYTES),
    'request p99, ms': result.requestP99Ms,
    'busy cores': (1000 * (result.after.busy - result.before.busy)) / usage.elapsedMs,
    'taken by the hypervisor, %': 100 * usage.stealShare,
  };
}
