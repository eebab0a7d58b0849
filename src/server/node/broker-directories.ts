/** A broker's data directory and, with `wal.dir`, its WAL directory. */
import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { type DirectoryProperty, dataDirectory, explainDirectoryError } from '../../node/disk/data-directory.ts';
import { DirectoryLock } from '../../node/disk/directory-lock.ts';
import { NodeDisk } from '../../node/disk/node-disk.ts';
import { type WalPath, walPath } from '../../node/disk/wal-path.ts';
import { IdentityError } from '../../raft/identity/identity-error.ts';
import { Store, storedIdentity } from '../../raft/identity/store.ts';
import {
  checkWalDirectory,
  isSegment,
  PENDING_SALVAGE_FILE,
  WAL_FOLDER,
  WAL_OWNER_FILE,
} from '../../raft/identity/wal-directory.ts';
import { lostWal } from '../../raft/identity/wal-marker.ts';
import { type BrokerId, brokerId } from '../../std/brands.ts';
import { DiskError } from '../../std/disk.ts';
import { isWalFile } from '../../wal/segment-files.ts';
import { unfinishedMove } from '../unfinished-move.ts';

export class BrokerDirectories {
  readonly data: string;
  readonly wal: WalPath | undefined;
  readonly #brokerId: BrokerId;

  /** Throws a DataDirectoryError if a path is not allowed. */
  constructor(config: Pick<BrokerConfig, 'node.id' | 'log.dirs' | 'wal.dir'>) {
    this.#brokerId = brokerId(config['node.id']);
    this.data = dataDirectory(config['log.dirs']);
    this.wal = config['wal.dir'] === undefined ? undefined : walPath(config['wal.dir'], this.data, WAL_FOLDER);
  }

  /** Where the segments of the WAL belong. */
  get walFolder(): string {
    return this.wal?.path ?? join(this.data, WAL_FOLDER);
  }

  get all(): readonly { readonly path: string; readonly property: DirectoryProperty }[] {
    const data = { path: this.data, property: 'log.dirs' } as const;
    return this.wal === undefined ? [data] : [data, { path: this.wal.path, property: 'wal.dir' }];
  }

  /** Rejects unless the directories are this broker's or empty. Creates and changes nothing. */
  async check(): Promise<void> {
    const data = await existingDisk(this.data, 'log.dirs');
    const explain = (error: unknown): unknown => explainDirectoryError(this.data, error);
    const move = await unfinishedMove(data).catch((error: unknown) => {
      throw explain(error);
    });
    if (move !== undefined) {
      throw new IdentityError(
        `The move of the WAL from ${move.from} to ${move.to} was interrupted. Repeat flotilla storage move-wal`,
      );
    }
    // The WAL directory comes first, because it can tell that the two are swapped.
    if (this.wal !== undefined) {
      const { path } = this.wal;
      await checkWalDirectory(data, await existingDisk(path, 'wal.dir')).catch((error: unknown) => {
        throw isAboutWal(error) ? explainDirectoryError(path, error, 'wal.dir') : explain(error);
      });
    }
    await Store.check(data, this.#brokerId).catch((error: unknown) => {
      throw explain(error);
    });
  }

  /** Rejects if log.dirs should hold a WAL and has none. A starting broker finds that when it opens the WAL. */
  async checkOwnWal(): Promise<void> {
    const data = await existingDisk(this.data, 'log.dirs');
    if (this.wal !== undefined || (await data.list(WAL_FOLDER)).some(isSegment)) return;
    if ((await data.sizeOf(PENDING_SALVAGE_FILE)) !== undefined) return;
    if ((await storedIdentity(data))?.isBound) throw lostWal();
  }

  /** Checks them first, because a directory may be somebody's project or home. */
  async lock(): Promise<DirectoryLock[]> {
    await this.check();
    const locks: DirectoryLock[] = [];
    for (const { path, property } of this.all) {
      try {
        locks.push(await DirectoryLock.acquire(path, process.platform, property));
      } catch (error) {
        for (const lock of locks) await lock.release();
        throw explainDirectoryError(path, error, property);
      }
    }
    return locks;
  }
}

function isAboutWal(error: unknown): boolean {
  return error instanceof DiskError && (error.path === WAL_OWNER_FILE || isWalFile(error.path));
}

/** A missing directory reads as empty. */
async function existingDisk(path: string, property: DirectoryProperty): Promise<NodeDisk> {
  try {
    const disk = await NodeDisk.at(path);
    await disk.list('.');
    return disk;
  } catch (error) {
    throw explainDirectoryError(path, error, property);
  }
}
