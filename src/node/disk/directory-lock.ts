/**
 * Makes sure that one process at a time uses a data directory.
 *
 * A lock on a file in it does that wherever the directory is seen from. Brokers up to 0.1 know only a socket: on Linux a name in the abstract namespace, made of the directory's device and inode,
 * elsewhere a file. It is taken too, so that neither version starts beside the other.
 */
import { closeSync, mkdirSync, statSync, unlinkSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { tryLockFile } from './file-lock.ts';

/** A name that an empty data directory may have. */
const LOCK_FILE = 'broker.lock';

export class DirectoryLockedError extends Error {
  override name = 'DirectoryLockedError';

  constructor(path: string, holder: string) {
    super(`The data directory ${path} (log.dirs) is in use by another process${holder === '' ? '' : `: ${holder}`}`);
  }
}

export class DirectoryLock {
  /** Whom the lock does not keep out; undefined if it keeps out everybody. */
  readonly warning: string | undefined;
  readonly #fd: number | undefined;
  readonly #server: Server;

  private constructor(server: Server, fd: number | undefined, warning: string | undefined) {
    this.#server = server;
    this.#fd = fd;
    this.warning = warning;
  }

  /** Creates the directory if there is none, and holds it until the process ends or {@link release}. Rejects with {@link DirectoryLockedError}. */
  static async acquire(path: string): Promise<DirectoryLock> {
    mkdirSync(path, { recursive: true });
    const lock = tryLockFile(join(path, LOCK_FILE));
    if (lock.kind === 'held') throw new DirectoryLockedError(path, lock.holder);
    const fd = lock.kind === 'locked' ? lock.fd : undefined;
    const warning =
      lock.kind === 'unavailable'
        ? `The data directory ${path} (log.dirs) can not be locked against other containers and machines: ${lock.reason}. Make sure that no other broker uses it`
        : undefined;
    try {
      return new DirectoryLock(await listenAlone(path), fd, warning);
    } catch (error) {
      if (fd !== undefined) closeSync(fd);
      throw error;
    }
  }

  async release(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve));
    if (this.#fd !== undefined) closeSync(this.#fd);
  }
}

/** The socket that stands for the directory. */
async function listenAlone(path: string): Promise<Server> {
  const { dev, ino } = statSync(path);
  const isLinux = process.platform === 'linux';
  const name = isLinux ? `\0flotilla-${dev}-${ino}` : join(path, '.lock');
  try {
    return await listen(name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
  }
  if (isLinux || (await answers(name))) throw new DirectoryLockedError(path, '');
  // Left by a process that was killed. Who holds the file's lock is the only one that cleans up.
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
