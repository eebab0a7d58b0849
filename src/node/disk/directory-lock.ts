/**
 * Ensures that only one process uses a data directory, with a file lock that also works across containers.
 *
 * Brokers up to 0.1 use only a socket: on Linux an abstract name built from the directory's device and inode, elsewhere
 * a file. It is acquired too, so that old and new versions exclude each other. Those brokers never ran on Windows.
 */
import { closeSync, statSync, unlinkSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { type DirectoryProperty, directoryText } from './data-directory.ts';
import { tryLockFile } from './file-lock.ts';
import { makeDurableDirectory } from './make-directory.ts';

/** A data directory that contains this file still counts as empty. */
const LOCK_FILE = 'broker.lock';
/** The limit of macOS. Node cuts or rejects a longer path. */
const SOCKET_PATH_BYTES_MAX = 103;

export class DirectoryLockedError extends Error {
  override name = 'DirectoryLockedError';

  constructor(subject: string, holder: string) {
    super(`${subject} is in use by another process${holder === '' ? '' : `: ${holder}`}`);
  }
}

export class DirectoryLock {
  /** Set if the file lock is unavailable, so that other containers and machines are not excluded. */
  readonly warning: string | undefined;
  readonly #fd: number | undefined;
  readonly #server: Server | undefined;

  private constructor(server: Server | undefined, fd: number | undefined, warning: string | undefined) {
    this.#server = server;
    this.#fd = fd;
    this.warning = warning;
  }

  /** Creates the directory if needed. Rejects with {@link DirectoryLockedError} if it is locked. */
  static async acquire(
    path: string,
    platform: NodeJS.Platform = process.platform,
    property: DirectoryProperty = 'log.dirs',
  ): Promise<DirectoryLock> {
    const subject = directoryText(path, property);
    await makeDurableDirectory(path);
    const lock = tryLockFile(join(path, LOCK_FILE), { platform });
    if (lock.kind === 'held') throw new DirectoryLockedError(subject, lock.holder);
    const fd = lock.kind === 'locked' ? lock.fd : undefined;
    const warning =
      lock.kind === 'unavailable'
        ? `${subject} cannot be locked against other containers and machines: ${lock.reason}. Make sure that no other broker uses it`
        : undefined;
    try {
      return new DirectoryLock(
        platform === 'win32' ? undefined : await listenAlone(path, platform, subject),
        fd,
        warning,
      );
    } catch (error) {
      if (fd !== undefined) closeSync(fd);
      throw error;
    }
  }

  async release(): Promise<void> {
    const server = this.#server;
    if (server !== undefined) await new Promise((resolve) => server.close(resolve));
    if (this.#fd !== undefined) closeSync(this.#fd);
  }
}

async function listenAlone(path: string, platform: NodeJS.Platform, subject: string): Promise<Server> {
  const { dev, ino } = statSync(path);
  const isLinux = platform === 'linux';
  const inside = join(path, '.lock');
  // Not TMPDIR, on which two processes may disagree.
  const file = Buffer.byteLength(inside) <= SOCKET_PATH_BYTES_MAX ? inside : `/tmp/flotilla-${dev}-${ino}.lock`;
  const name = isLinux ? `\0flotilla-${dev}-${ino}` : file;
  try {
    return await listen(name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
  }
  if (isLinux || (await answers(name))) throw new DirectoryLockedError(subject, '');
  // Left by a killed process. The file lock keeps two processes from cleaning up at once.
  unlinkSync(name);
  return listen(name);
}

function listen(name: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', reject);
    server.listen(name, () => {
      server.unref();
      resolve(server);
    });
  });
}

function answers(name: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(name, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}
