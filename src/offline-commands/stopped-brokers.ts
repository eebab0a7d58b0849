/** Finds and locks the directories on which the `flotilla storage` commands work. */
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { hostedFolder, hostedId, ID_STEP } from '../broker/config/host-layout.ts';
import type { DirectoryProperty } from '../node/disk/data-directory.ts';
import { DirectoryLock } from '../node/disk/directory-lock.ts';
import { META_FILE } from '../raft/identity/store.ts';
import { BrokerDirectories } from '../server/node/broker-directories.ts';
import { readConfig } from '../server/node/read-config.ts';
import { relativePaths } from './directory-advice.ts';

export interface StoppedBroker {
  readonly id: number;
  /** Its folder in the directories of its host. That of the first broker is `.`. */
  readonly folder: string;
  readonly directories: BrokerDirectories;
  /** Locks a further directory until the command ends, if it exists. */
  lock(path: string, property: DirectoryProperty): Promise<void>;
}

/** Calls `use` with the brokers of a properties file, or `only` one of them. None of these can start meanwhile. */
export async function withStoppedBrokers(
  file: string,
  only: number | undefined,
  use: (brokers: readonly StoppedBroker[]) => Promise<void>,
): Promise<void> {
  const { config } = readConfig(file);
  const { 'node.id': first, 'log.dirs': data, 'wal.dir': wal } = config;
  const missing = relativePaths(config).find((path) => !existsSync(path));
  if (missing !== undefined) {
    throw new Error(
      `${resolve(missing)} does not exist, and ${file} names it by a relative path. Run this in the broker's working directory. If you are there, create that folder`,
    );
  }
  // The broker may be one that brokers.per.host no longer includes.
  if (only !== undefined && only !== first && only % ID_STEP !== first)
    throw new Error(`Broker ${only} is not one of the brokers of ${file}`);
  const all = Array.from({ length: config['brokers.per.host'] }, (_, index) => hostedId(first, index));
  const locks: DirectoryLock[] = [];
  const lock: StoppedBroker['lock'] = async (path, property) => {
    if (existsSync(path)) locks.push(await DirectoryLock.acquire(path, process.platform, property));
  };
  const brokers = (only === undefined ? all : [only]).map((id): StoppedBroker => {
    const folder = id === first ? '.' : hostedFolder(id);
    const paths = { 'log.dirs': join(data, folder), 'wal.dir': wal && join(wal, folder) };
    return { id, folder, lock, directories: new BrokerDirectories({ 'node.id': id, ...paths }) };
  });
  try {
    for (const { directories } of brokers) {
      refuseOtherUser(directories.data);
      for (const { path, property } of directories.all) await lock(path, property);
    }
    await use(brokers);
  } finally {
    for (const each of locks) await each.release();
  }
}

/** The broker could not open the files that another user creates. */
function refuseOtherUser(data: string): void {
  const owner = statSync(join(data, META_FILE), { throwIfNoEntry: false })?.uid;
  if (owner === undefined || owner === (process.getuid?.() ?? owner)) return;
  throw new Error(`The files in ${data} belong to another user. Run this command with sudo -u '#${owner}'`);
}
