/** Three local broker processes, with their use of CPU and memory. */
import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { asInProduction } from '../../test/support/broker-process.ts';
import { builtFile } from '../../test/support/build.ts';
import { ProcessCluster, type ProcessClusterOptions } from '../../test/support/process-cluster.ts';
import { childrenOf, cpuSecondsOf } from './machine.ts';

export const BUILT_BROKER = builtFile('flotilla-broker.cjs');
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

interface BenchClusterOptions
  extends Pick<ProcessClusterOptions, 'directory' | 'port' | 'brokersPerHost' | 'properties'> {
  /** The broker's main file. */
  readonly main: string;
  readonly nodeArguments?: readonly string[];
}

export class BenchCluster extends ProcessCluster {
  constructor({ main, nodeArguments = [], properties, ...layout }: BenchClusterOptions) {
    super({
      ...layout,
      program: asInProduction([process.execPath, ...nodeArguments, main]),
      properties: (id, cluster) => ({
        'advertised.listeners': `PLAINTEXT://${cluster.address(id, 'kafka')}`,
        'default.replication.factor': 3,
        'offsets.topic.replication.factor': 3,
        ...properties?.(id, cluster),
      }),
    });
  }

  /** The processes that were started, and the brokers that they supervise. */
  pids(ids: readonly number[] = this.ids): number[] {
    return ids.map((id) => this.broker(id).pid).flatMap((pid) => [pid, ...childrenOf(pid)]);
  }

  cpuSeconds(ids: readonly number[] = this.ids): number {
    return cpuSecondsOf(this.pids(ids));
  }

  peakRssMb(id: number): number {
    const status = readFileSync(`/proc/${this.broker(id).pid}/status`, 'utf8');
    return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1]) / 1024;
  }
}

/** A script's command line, with the options of {@link withCluster}. */
export function clusterCommand(name: string): Command {
  return new Command(name)
    .option('--port <PORT>', 'first of the ports; uses PORT to PORT+2, and 100 and 200 above', Number, 23000)
    .option('--main <FILE>', 'the broker to run', BUILT_BROKER);
}

/** Runs `work` on three new brokers, which are killed and deleted afterwards. */
export async function withCluster(
  options: BenchClusterOptions,
  work: (cluster: BenchCluster) => Promise<void>,
): Promise<void> {
  const cluster = new BenchCluster(options);
  // The brokers are detached, so Ctrl-C does not reach them.
  const interrupted = (): void => void cluster.close().then(() => process.exit(1));
  for (const signal of SIGNALS) process.once(signal, interrupted);
  try {
    await cluster.start();
    await work(cluster);
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupted);
    await cluster.close();
  }
}
