/** The heap of a broker that runs with {@link HEAP_ARGUMENTS}, after a collection. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { BenchCluster } from './bench-cluster.ts';

const HEAP_PROBE = fileURLToPath(new URL('heap-probe.cjs', import.meta.url));
export const HEAP_ARGUMENTS: readonly string[] = ['--expose-gc', '--require', HEAP_PROBE];

export async function heapMb(cluster: BenchCluster, id: number): Promise<number> {
  const file = cluster.fileOf(id, 'heap');
  rmSync(file, { force: true });
  cluster.broker(id).signal('SIGWINCH');
  await cluster.broker(id).until(() => existsSync(file));
  return Number(readFileSync(file, 'utf8')) / 1e6;
}
