/**
 * Compares the segment files of stopped brokers. Replicas must be byte-identical up to the end of the shortest log,
 * including leader epochs and base offsets. This finds divergence that clients cannot see yet.
 */
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { logFiles, openLog } from '../../../src/broker/salvage/log-file.ts';
import { NodeDisk } from '../../../src/node/disk/node-disk.ts';

export interface ReplicaComparison {
  /** Bytes that were found equal on at least two replicas. */
  readonly comparedBytes: number;
  readonly differences: readonly string[];
}

export interface ReplicaDirectory {
  readonly broker: number;
  readonly dataDirectory: string;
}

/** Compares all partitions of `topic`, whose logs must begin at offset 0. */
export async function compareReplicas(topic: string, brokers: readonly ReplicaDirectory[]): Promise<ReplicaComparison> {
  const replicas = new Map<string, { broker: number; log: Buffer }[]>();
  for (const { broker, dataDirectory } of brokers) {
    for (const [partition, directory] of newestReplicas(dataDirectory, topic)) {
      const ofPartition = replicas.get(partition) ?? [];
      ofPartition.push({ broker, log: await readLog(directory) });
      replicas.set(partition, ofPartition);
    }
  }
  let comparedBytes = 0;
  const differences: string[] = [];
  for (const [partition, ofPartition] of replicas) {
    const longest = ofPartition.reduce((a, b) => (b.log.length > a.log.length ? b : a));
    for (const { broker, log } of ofPartition) {
      if (broker === longest.broker) continue;
      comparedBytes += log.length;
      if (log.equals(longest.log.subarray(0, log.length))) continue;
      const at = log.findIndex((byte, i) => byte !== longest.log[i]);
      differences.push(
        `Partition ${partition} differs between brokers ${longest.broker} and ${broker} from byte ${at} of its log on`,
      );
    }
  }
  return { comparedBytes, differences };
}

/** Partition → the directory of its latest replica; an older one waits for its removal. */
function newestReplicas(dataDirectory: string, topic: string): Map<string, string> {
  const found = new Map<string, { replicaId: number; path: string }>();
  const topics = join(dataDirectory, 'topics');
  if (!existsSync(topics)) return new Map();
  for (const name of readdirSync(topics)) {
    const match = /^(.+)-(\d+)\.(\d+)$/.exec(name);
    if (match === null || match[1] !== topic) continue;
    const replicaId = Number(match[3]);
    if ((found.get(match[2]!)?.replicaId ?? -1) < replicaId) {
      found.set(match[2]!, { replicaId, path: join(topics, name) });
    }
  }
  return new Map([...found].map(([partition, { path }]) => [partition, path]));
}

async function readLog(directory: string): Promise<Buffer> {
  const disk = await NodeDisk.at(dirname(directory));
  const segments: Uint8Array[] = [];
  for (const file of await logFiles(disk, basename(directory))) {
    await using log = await openLog(disk, file);
    segments.push(await log.read(0, file.sizeBytes));
  }
  return Buffer.concat(segments);
}
