import { existsSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { BenchCluster } from './bench-cluster.ts';

export const TURN_PROBE = fileURLToPath(new URL('turn-probe.cjs', import.meta.url));
const POLL_MS = 200;

/** The longest turn of a broker's event loop during `work`, in CPU time. The broker must preload {@link TURN_PROBE}. */
export async function longestTurnMs(cluster: BenchCluster, id: number, work: () => Promise<unknown>): Promise<number> {
  const file = cluster.fileOf(id, 'longest-turn');
  rmSync(file, { force: true });
  cluster.broker(id).signal('SIGUSR2');
  await sleep(POLL_MS).then(work);
  cluster.broker(id).signal('SIGUSR2');
  while (!existsSync(file)) await sleep(POLL_MS);
  return Number(readFileSync(file, 'utf8'));
}
