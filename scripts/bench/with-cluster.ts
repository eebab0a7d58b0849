import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { BenchCluster, type BenchClusterOptions } from './bench-cluster.ts';

export const BUILT_BROKER = fileURLToPath(new URL('../../dist/src/flotilla-broker.cjs', import.meta.url));
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** A script's command line, with the options of {@link withCluster}. */
export function clusterCommand(name: string): Command {
  return new Command(name)
    .option('--port <PORT>', 'first of the ports; uses PORT to PORT+2, and 100 and 200 above', Number, 23000)
    .option('--main <FILE>', 'the broker to run', BUILT_BROKER);
}

/** Runs `work` on three new brokers, which are killed and deleted afterwards. */
export async function withCluster(
  options: Omit<BenchClusterOptions, 'directory'>,
  work: (cluster: BenchCluster, directory: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  const cluster = new BenchCluster({ ...options, directory });
  const end = (): Promise<void> =>
    cluster.kill(cluster.ids).then(() => rmSync(directory, { recursive: true, maxRetries: 5 }));
  // The brokers are detached, so Ctrl-C does not reach them.
  const interrupted = (): void => void end().then(() => process.exit(1));
  for (const signal of SIGNALS) process.once(signal, interrupted);
  try {
    cluster.startAll();
    await cluster.allReadyMs(0);
    await work(cluster, directory);
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupted);
    await end();
  }
}
