/** Makes a broker's directories count as empty, without deleting anything. */
import { lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { IdentityError } from '../raft/identity/identity-error.ts';
import { readProperties } from '../raft/identity/properties-file.ts';
import { isIgnored, META_FILE, MOUNT_POINTS, someNames } from '../raft/identity/store.ts';
import { refuseForeignFiles, WAL_OWNER_FILE } from '../raft/identity/wal-directory.ts';
import { WAL_POSITION_FILE } from '../raft/identity/wal-marker.ts';
import { ASIDE_PREFIX, moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

/** Rejects if the cluster objects to the change. It gets the ids of the clusters that the directories name. */
export type ClusterCheck = (brokers: readonly number[], clusterIds: readonly string[]) => Promise<void>;

type Contents = readonly [directory: string, names: readonly string[]];

export async function setAside(brokers: readonly StoppedBroker[], check: ClusterCheck, say: Say): Promise<void> {
  const contents = (await Promise.all(brokers.map(contentsOf))).flat();
  if (contents.some(([, names]) => names.length > 0)) await checkOwners(brokers, check);
  for (const [directory, names] of contents) await moveAside(directory, names, say);
  for (const { id } of brokers) say(`The directories of broker ${id} count as empty`);
}

/** Rejects if a directory belongs to another broker, or `check` does. */
export async function checkOwners(brokers: readonly StoppedBroker[], check: ClusterCheck): Promise<void> {
  const clusterIds: string[] = [];
  for (const { id, directories } of brokers) {
    for (const { path, property } of directories.all) {
      const owner = await unlessCorrupt(path, property === 'log.dirs' ? META_FILE : WAL_OWNER_FILE);
      if (owner !== undefined && owner.get('node.id') !== `${id}`) {
        throw new Error(
          `${path} belongs to broker ${owner.get('node.id')}, not to broker ${id}. Check node.id, ${property} and the volumes`,
        );
      }
      if (owner?.has('cluster.id')) clusterIds.push(owner.get('cluster.id')!);
    }
  }
  await check(
    brokers.map(({ id }) => id),
    clusterIds,
  );
}

async function unlessCorrupt(directory: string, name: string): Promise<ReadonlyMap<string, string> | undefined> {
  return readProperties(await NodeDisk.at(directory), name, '').catch((error: unknown) => {
    if (error instanceof IdentityError) return undefined;
    throw error;
  });
}

/** meta.properties comes first. Without it no broker starts on the rest, so an interruption does no harm. */
async function contentsOf({ directories: { data, wal } }: StoppedBroker): Promise<Contents[]> {
  const all = await (await NodeDisk.at(data)).list('.');
  const names = all
    .filter((name) => !isIgnored(name))
    .sort((a, b) => Number(b === META_FILE) - Number(a === META_FILE));
  const isOfBroker = (name: string): boolean =>
    [META_FILE, WAL_POSITION_FILE, ...MOUNT_POINTS].includes(name) || name.startsWith(ASIDE_PREFIX);
  if (names.length > 0 && !all.some(isOfBroker))
    throw new Error(`${data} holds ${someNames(names)}, and is not the data directory of a broker. Check log.dirs`);
  const volumes = names.filter((name) => MOUNT_POINTS.has(name) && isVolume(data, name));
  const contents: Contents[] = [[data, names.filter((name) => !volumes.includes(name))]];
  const others = [...volumes.map((name) => join(data, name)), ...(wal?.isInDataDirectory === false ? [wal.path] : [])];
  for (const path of others) {
    const inside = (await (await NodeDisk.at(path)).list('.')).filter((name) => !isIgnored(name));
    if (path === wal?.path) refuseForeignFiles(inside);
    contents.push([path, inside]);
  }
  return contents;
}

/** A mount point or a link stays in place. */
function isVolume(data: string, name: string): boolean {
  const entry = lstatSync(join(data, name));
  return entry.isSymbolicLink() || entry.dev !== statSync(data).dev;
}
