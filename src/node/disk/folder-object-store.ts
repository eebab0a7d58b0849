/**
 * An {@link ObjectStore} in a local or shared directory, safe for several processes. Keys are paths and objects are
 * plain files, so `a` and `a/b` cannot both exist.
 *
 * An object is written to a temporary file, flushed, and then linked or renamed, so it never appears incomplete.
 */

import type { Dirent } from 'node:fs';
import { chmod, link, lstat, mkdir, open, readdir, rename, rm, rmdir, stat, unlink, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { toHex } from '../../std/hex.ts';
import { messageOf } from '../../std/message-of.ts';
import { checkObjectKey, compareObjectKeys } from '../../std/object-key.ts';
import { resolveRange } from '../../std/object-range.ts';
import {
  type ByteRange,
  OBJECTS_PER_PAGE,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreErrorKind,
  READ_BYTES_MAX,
  type StoredObject,
} from '../../std/object-store.ts';
import { nodeRandom } from '../node-random.ts';
import { nodeClock, nodeTimers } from '../node-time.ts';
import { retryWhileHeld } from './retry-while-held.ts';
import { syncFolders } from './sync-directory.ts';
import { syncHandle } from './sync-handle.ts';
import { ThreadPoolGate } from './thread-pool-gate.ts';

/** The directory for temporary files. */
const UNFINISHED = '.unfinished';
/** Temporary files older than this were left by a dead process, and are removed. */
const ABANDONED_MS = 86_400_000;
/** Allows two concurrent calls, because the WAL shares the thread pool. */
const GATE_POOL_SIZE = 4;
/** A network file system can hang forever. */
const CALL_MS = 300_000;
/** A concurrent delete can remove the empty parent directory before the object is linked into it. */
const FOLDER_TRIES = 20;

const KINDS: Record<string, ObjectStoreErrorKind> = {
  EACCES: 'denied',
  EPERM: 'denied',
  EROFS: 'denied',
  EISDIR: 'refused',
  ENOTDIR: 'refused',
  EEXIST: 'refused',
  ENOTEMPTY: 'refused',
  ENAMETOOLONG: 'refused',
  EINVAL: 'refused',
};
const FULL = ['ENOSPC', 'EDQUOT'];
const NO_LINKS = ['EPERM', 'ENOSYS', 'ENOTSUP', 'EOPNOTSUPP', 'EMLINK', 'EXDEV'];

/** After a timeout, I/O in progress continues, but no object is published. */
interface Call {
  expired: boolean;
}

export class FolderObjectStore implements ObjectStore {
  readonly location: string;
  readonly #root: string;
  readonly #callMs: number;
  readonly #gate = new ThreadPoolGate(GATE_POOL_SIZE);
  /** The root's inode at first use. */
  #rootNumber: number | undefined;

  readonly #isShared: boolean;
  /** The permissions of the root for its group and for others, if it is shared. */
  #sharedMode = 0;

  private constructor(root: string, callMs: number, isShared: boolean) {
    this.#isShared = isShared;
    this.#root = root;
    this.#callMs = callMs;
    this.location = `file://${root}`;
  }

  /**
   * The directory is created on first use, so that an unavailable file system does not prevent startup. With
   * `isShared`, new files inherit the root's read permissions, regardless of the umask.
   */
  static async open(folder: string, options: { callMs?: number; isShared?: boolean } = {}): Promise<FolderObjectStore> {
    if (!isAbsolute(folder)) throw new ObjectStoreError('refused', `The folder must be an absolute path: ${folder}`);
    return new FolderObjectStore(resolve(folder), options.callMs ?? CALL_MS, options.isShared ?? false);
  }

  create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    return this.#write(key, content, linkOnce);
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    await this.#write(key, content, (from, to) => retryWhileHeld(() => rename(from, to)));
  }

  read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#run('reading', key, async (path) => {
      const file = await open(path, 'r');
      try {
        const stats = await file.stat();
        if (!stats.isFile()) return undefined;
        const { from, to } = resolveRange(range, stats.size);
        if (to - from > READ_BYTES_MAX) {
          throw new ObjectStoreError('refused', `${path} has ${stats.size} bytes, which must be read in ranges`);
        }
        const isRoomy = memory !== undefined && memory.length >= to - from;
        const bytes = isRoomy ? memory.subarray(0, to - from) : new Uint8Array(to - from);
        let done = 0;
        while (done < bytes.length) {
          const { bytesRead } = await file.read(bytes, done, bytes.length - done, from + done);
          if (bytesRead === 0) throw new Error('the file was truncated while it was being read');
          done += bytesRead;
        }
        return bytes;
      } finally {
        await file.close();
      }
    });
  }

  sizeOf(key: string): Promise<number | undefined> {
    return this.#run('checking', key, async (path) => {
      const stats = await stat(path);
      return stats.isFile() ? stats.size : undefined;
    });
  }

  async list(prefix: string, after = ''): Promise<ObjectPage> {
    const objects: StoredObject[] = [];
    const isLast = await this.#run('listing', undefined, async () => {
      await this.#checkRoot();
      for await (const object of this.#walk('', prefix, after)) {
        if (objects.length === OBJECTS_PER_PAGE) return false;
        objects.push(object);
      }
      // A folder that was unmounted meanwhile looks empty.
      await this.#checkRoot();
      return true;
    });
    return { objects, isLast: isLast ?? true };
  }

  async remove(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      await this.#run('removing', key, async (path) => {
        await retryWhileHeld(() => unlink(path)).catch(unless('EISDIR'));
        let folder = dirname(path);
        while (folder !== this.#root && (await removeIfEmpty(folder))) folder = dirname(folder);
        await syncFolders(folder, folder);
      });
    }
  }

  /** `name` gives the finished file its path, and fails with ENOENT where the folder is missing. */
  async #write<T>(
    key: string,
    content: readonly Uint8Array[],
    name: (temporary: string, path: string) => Promise<T>,
  ): Promise<T> {
    const result = await this.#run('writing', key, async (path, call) => {
      await this.#checkRoot();
      const unfinished = join(this.#root, UNFINISHED);
      const temporary = join(unfinished, toHex(nodeRandom.bytes(16)));
      await mkdir(unfinished).catch(unless('EEXIST'));
      try {
        const file = await open(temporary, 'wx');
        try {
          if (this.#sharedMode !== 0) await file.chmod(0o600 | (this.#sharedMode & 0o044)).catch(() => undefined);
          await writeFile(file, content);
          await syncHandle(file);
        } finally {
          await file.close();
        }
        const named = await this.#nameIt(path, call, () => name(temporary, path));
        // Sync all parents: another process may have created one without syncing it yet.
        await syncFolders(dirname(path), this.#root);
        return { named };
      } finally {
        await retryWhileHeld(() => rm(temporary, { force: true }));
      }
    });
    if (result === undefined) throw new ObjectStoreError('unavailable', `The folder ${this.#root} is gone`);
    return result.named;
  }

  async #nameIt<T>(path: string, call: Call, name: () => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      await this.#makeFolder(dirname(path));
      if (call.expired) throw new Error('timed out');
      try {
        return await name();
      } catch (error) {
        if (codeOf(error) !== 'ENOENT' || tries === FOLDER_TRIES) throw error;
      }
    }
  }

  /** Objects below `folder` (a key prefix that is empty or ends with a slash) in the order of their keys. */
  async *#walk(folder: string, prefix: string, after: string): AsyncGenerator<StoredObject> {
    let entries: Dirent[];
    try {
      entries = await readdir(join(this.#root, folder), { withFileTypes: true });
    } catch (error) {
      // Removed with its last object.
      if (codeOf(error) === 'ENOENT' && folder !== '') return;
      throw error;
    }
    const names = entries
      .filter((entry) => (entry.isDirectory() && folder + entry.name !== UNFINISHED) || entry.isFile())
      .map((entry) => (entry.isDirectory() ? `${folder}${entry.name}/` : folder + entry.name))
      .filter((name) => name.startsWith(prefix) || (name.endsWith('/') && prefix.startsWith(name)))
      .filter((name) => compareObjectKeys(name, after) > 0 || (name.endsWith('/') && after.startsWith(name)))
      .sort(compareObjectKeys);
    for (const name of names) {
      if (name.endsWith('/')) {
        yield* this.#walk(name, prefix, after);
        continue;
      }
      const stats = await stat(join(this.#root, name)).catch(unless('ENOENT'));
      if (stats?.isFile()) yield { key: name, sizeBytes: stats.size, modifiedMs: Math.floor(stats.mtimeMs) };
    }
  }

  /** Resolves to undefined if the file does not exist. Errors and timeouts become {@link ObjectStoreError}. */
  async #run<T>(
    action: string,
    key: string | undefined,
    work: (path: string, call: Call) => Promise<T>,
  ): Promise<T | undefined> {
    const path = key === undefined ? this.#root : this.#pathOf(key);
    const call: Call = { expired: false };
    const result = new Promise<T>((settle, reject) => {
      const timer = nodeTimers.after(this.#callMs, () => {
        call.expired = true;
        reject(new Error(`the file system did not respond within ${this.#callMs} ms`));
      });
      this.#gate.enter('bulk', (ended) => {
        const end = (): void => {
          timer.cancel();
          ended();
        };
        if (call.expired) end();
        else
          this.#prepare()
            .then(() => work(path, call))
            .then(settle, reject)
            .finally(end);
      });
    });
    try {
      return await result;
    } catch (error) {
      const isAbsent = codeOf(error) === 'ENOENT' || (codeOf(error) === 'ENOTDIR' && action !== 'writing');
      if (!isAbsent || key === undefined) throw toStoreError(error, action, path);
      // Otherwise every object on an unmounted file system would look deleted.
      await this.#checkRoot();
      return undefined;
    }
  }

  /** Rejects if the root is missing or has a different inode, which usually means that it was unmounted. */
  async #checkRoot(): Promise<void> {
    const found = await stat(this.#root).catch(unless('ENOENT'));
    if (found !== undefined && found.ino === this.#rootNumber) return;
    const what = found === undefined ? 'ENOENT' : 'a different directory is now at that path';
    throw new ObjectStoreError('unavailable', `The folder ${this.#root} is gone: ${what}`);
  }

  /** Also creates parents, but never the root. */
  async #makeFolder(folder: string): Promise<void> {
    if (folder === this.#root) return;
    try {
      await mkdir(folder);
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return;
      if (codeOf(error) !== 'ENOENT' || dirname(folder) === this.#root) throw error;
      await this.#makeFolder(dirname(folder));
      await mkdir(folder).catch(unless('EEXIST'));
    }
    // Some network file systems have no modes.
    if (this.#sharedMode !== 0) await chmod(folder, 0o700 | this.#sharedMode).catch(() => undefined);
  }

  async #prepare(): Promise<void> {
    if (this.#rootNumber !== undefined) return;
    try {
      const made = await makeFolders(this.#root);
      if (made !== undefined) await syncFolders(this.#root, dirname(made));
      await removeAbandoned(join(this.#root, UNFINISHED));
      const { ino, mode } = await stat(this.#root);
      // Includes the setgid bit, so that files inherit the directory's group.
      if (this.#isShared) this.#sharedMode = mode & 0o2055;
      this.#rootNumber = ino;
    } catch (error) {
      throw toStoreError(error, 'opening', this.#root);
    }
  }

  #pathOf(key: string): string {
    checkObjectKey(key);
    if (key.split('/', 1)[0] === UNFINISHED) {
      throw new ObjectStoreError(
        'refused',
        `The key ${key} is in ${UNFINISHED}/, which is reserved for temporary files`,
      );
    }
    return join(this.#root, key);
  }
}

/** An atomic create-if-absent. */
async function linkOnce(temporary: string, path: string): Promise<'created' | 'exists'> {
  try {
    await link(temporary, path);
    return 'created';
  } catch (error) {
    if (NO_LINKS.includes(codeOf(error) ?? '')) {
      const why = 'The file system has no hard links, which are needed to create objects atomically';
      throw new ObjectStoreError('refused', `${why}: ${path}`, { cause: error });
    }
    if (codeOf(error) !== 'EEXIST') throw error;
    const holder = await lstat(path).catch(unless('ENOENT'));
    if (holder?.isDirectory()) throw error;
    // On NFS, a retransmitted link can fail with EEXIST although the first attempt succeeded.
    return (await stat(temporary)).nlink > 1 ? 'created' : 'exists';
  }
}

async function removeIfEmpty(folder: string): Promise<boolean> {
  try {
    await rmdir(folder);
    return true;
  } catch (error) {
    return codeOf(error) === 'ENOENT';
  }
}

async function removeAbandoned(unfinished: string): Promise<void> {
  const names = (await readdir(unfinished).catch(unless('ENOENT'))) ?? [];
  for (const name of names) {
    const path = join(unfinished, name);
    const stats = await stat(path).catch(unless('ENOENT'));
    if (stats !== undefined && stats.mtimeMs < nodeClock.wallMs() - ABANDONED_MS) await rm(path, { force: true });
  }
}

function toStoreError(error: unknown, action: string, path: string): ObjectStoreError {
  if (error instanceof ObjectStoreError) return error;
  const code = codeOf(error) ?? messageOf(error);
  const isFull = FULL.includes(code);
  return new ObjectStoreError(KINDS[code] ?? 'unavailable', `${action} ${path} failed: ${code}`, {
    cause: error,
    isFull,
  });
}

/** A `catch` handler that swallows errors with this code. */
function unless(code: string): (error: unknown) => undefined {
  return (error) => {
    if (codeOf(error) !== code) throw error;
    return undefined;
  };
}

function codeOf(error: unknown): string | undefined {
  return error instanceof Error ? (error as NodeJS.ErrnoException).code : undefined;
}

/**
 * Like `mkdir -p`; returns the topmost directory created. Node's recursive mkdir loops forever if a parent exists but
 * returns ENOENT for new entries, as under `/proc` or an automounter.
 */
async function makeFolders(path: string): Promise<string | undefined> {
  try {
    await mkdir(path);
    return path;
  } catch (error) {
    if (await isFolder(path)) return undefined;
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || dirname(path) === path) throw error;
  }
  const top = await makeFolders(dirname(path));
  try {
    await mkdir(path);
  } catch (error) {
    // Another process may have created it.
    if (!(await isFolder(path))) throw new Error(`Cannot create a directory in ${dirname(path)}`, { cause: error });
  }
  return top ?? path;
}

function isFolder(path: string): Promise<boolean> {
  return stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
}
