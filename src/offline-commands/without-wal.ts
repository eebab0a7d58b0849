/** Prepares stopped brokers to start without their WALs. */
import { join } from 'node:path';
import { type SalvagedDirectory, salvageDirectory } from '../broker/salvage/salvage-directory.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { META_FILE, Store, storedIdentity } from '../raft/identity/store.ts';
import { isSegment, WAL_FOLDER } from '../raft/identity/wal-directory.ts';
import { brokerId } from '../std/brands.ts';
import { flotillaCommand } from '../std/command-text.ts';
import { moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

export interface SalvagedBroker extends SalvagedDirectory {
  readonly broker: number;
  readonly directory: string;
}

export interface WithoutWalOptions {
  readonly execute?: boolean;
  readonly setWalAside?: boolean;
}

/** Skips brokers that have their WAL, and checks all the others before it changes one. */
export async function salvageBrokers(
  brokers: readonly StoppedBroker[],
  { execute, setWalAside }: WithoutWalOptions,
  say: Say,
): Promise<SalvagedBroker[]> {
  const planned: { salvaged: SalvagedBroker; disk: NodeDisk; wals: Map<string, string[]> }[] = [];
  for (const { id, directories } of brokers) {
    const directory = directories.data;
    const disk = await NodeDisk.at(directory);
    if (!(await storedIdentity(disk))?.isBound)
      throw new Error(`${directory} has no ${META_FILE} of a cluster. Check log.dirs and its volume`);
    await Store.check(disk, brokerId(id));
    const wals = await segmentsIn([directories.walFolder, join(directory, WAL_FOLDER)]);
    if (wals.size > 0 && !setWalAside) {
      say(
        `Broker ${id} has a WAL in ${[...wals.keys()][0]}. If the broker rejects it as outdated or corrupt, add --set-wal-aside`,
      );
      continue;
    }
    const found = await salvageDirectory(disk, { isDryRun: true });
    if (found === undefined) {
      throw new Error(
        `${directory} has no copy of the cluster metadata, so broker ${id} cannot start from it. A broker keeps one with wal.dir or after a graceful stop. To copy the records into a running cluster: ${flotillaCommand('recover', '--from-files', directory)}`,
      );
    }
    planned.push({ salvaged: { broker: id, directory, ...found }, disk, wals });
  }
  for (const { disk, wals } of execute ? planned : []) {
    for (const [path, names] of wals) await moveAside(path, names, say);
    await salvageDirectory(disk, { isDryRun: false });
  }
  return planned.map(({ salvaged }) => salvaged);
}

/** By directory, for those that have any. */
async function segmentsIn(paths: readonly string[]): Promise<Map<string, string[]>> {
  const segments = new Map<string, string[]>();
  for (const path of paths) {
    const names = (await (await NodeDisk.at(path)).list('.')).filter(isSegment);
    if (names.length > 0) segments.set(path, names);
  }
  return segments;
}
