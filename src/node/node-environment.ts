import type { Environment } from '../std/environment.ts';
import { NodeDisk } from './disk/node-disk.ts';
import { nodeRandom } from './node-random.ts';
import { nodeClock, nodeTimers } from './node-time.ts';

/** Creates `dataDirectory` if needed. */
export async function openNodeEnvironment(dataDirectory: string): Promise<Environment> {
  return { clock: nodeClock, timers: nodeTimers, random: nodeRandom, disk: await NodeDisk.open(dataDirectory) };
}
