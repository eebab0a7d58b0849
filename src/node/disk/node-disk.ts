/**
 * A {@link Disk} backed by a real directory. `bulk` operations leave at least two pool threads free, so a WAL flush
 * never queues after a cold read or a checkpoint.
 */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../../std/assert.ts';
import { type Disk, DiskError, type DiskFile, type OpenOptions } from '../../std/disk.ts';
import { AlignedMemory } from './aligned-memory.ts';
import { blockBytesOf } from './block-size.ts';
import { GradualRelease } from './gradual-release.ts';
import { makeDurableDirectory } from './make-directory.ts';
import type { Operation } from './node-file.ts';
import { NodeFile } from './node-file.ts';
import { OpenDescriptors } from './open-descriptors.ts';
import { PRIVATE_DIRECTORY, PRIVATE_FILE } from './private-files.ts';
import { retryWhileHeld } from './retry-while-held.ts';
import { syncDirectory } from './sync-directory.ts';
import { ThreadPoolGate } from './thread-pool-gate.ts';

const { O_RDWR, O_CREAT, O_EXCL, O_DSYNC } = fs.constants;
/** Linux only; elsewhere direct files are ordinary ones. */
const O_DIRECT = fs.constants.O_DIRECT ?? 0;

/** A slower stat went to the disk. The next ones probably will too, so they run on the thread pool. */
const QUICK_LOOKUP_MS = 2;
const SLOW_LOOKUPS = 200;
/** A restart checks every segment file, and awaiting a synchronous stat does not let the event loop run. */
const LOOKUPS_PER_TURN = 1_000;

export class NodeDisk implements Disk {
  readonly #root: string;
  #blockBytes: Promise<number> | undefined;
  readonly #gate = new ThreadPoolGate();
  readonly #memory = new AlignedMemory();
  readonly #descriptors = new OpenDescriptors();
  readonly #release = new GradualRelease({
    freeBytes: async () => (await this.space()).freeBytes,
    whenUnused: (inode) => this.#descriptors.whenClosed(inode),
  });
  /** How many more stats will run on the thread pool. */
  #slowLookups = 0;
  #lookupsLeft = LOOKUPS_PER_TURN;
  #nextTurn: Promise<void> | undefined;
  #running = 0;
  /** Set by {@link close}. */
  #onIdle: (() => void) | undefined;

  private constructor(root: string) {
    this.#root = root;
  }

  /** Creates `directory` if needed. New files and directories are accessible only to their owner. */
  static async open(directory: string): Promise<NodeDisk> {
    await makeDurableDirectory(directory, PRIVATE_DIRECTORY);
    return new NodeDisk(directory);
  }

  /** For reading a directory that may not exist. Like {@link open}, it rejects a path that is a file. */
  static async at(directory: string): Promise<NodeDisk> {
    return fs.existsSync(directory) ? NodeDisk.open(directory) : new NodeDisk(directory);
  }

  async openFile(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    const { create = false, exclusive = false, direct = false, priority = 'bulk' } = options;
    const flags = O_RDWR | (create || exclusive ? O_CREAT : 0) | (exclusive ? O_EXCL : 0);
    const open = (extra: number): Promise<number> =>
      this.#runOnName<number>(priority, 'open', path, (callback) =>
        fs.open(this.#absolute(path), flags | extra, PRIVATE_FILE, callback),
      );
    const make = async (extra: number): Promise<NodeFile> =>
      new NodeFile(this, this.#memory, {
        fd: await this.#descriptors.add(open(extra)),
        path,
        priority,
        direct,
        isWrittenThrough: (extra & O_DSYNC) !== 0,
      });
    if (!direct || O_DIRECT === 0) return make(0);
    try {
      // The WAL syncs after each write. O_DSYNC does both in one call, saving a thread pool round trip.
      return await make(priority === 'wal' ? O_DIRECT | O_DSYNC : O_DIRECT);
    } catch (error) {
      // The file system has no O_DIRECT (tmpfs, some network file systems).
      if (codeOf(error) !== 'EINVAL') throw error;
      return make(0);
    }
  }

  async list(directory: string): Promise<string[]> {
    try {
      const names = await this.run<string[]>('bulk', 'list', directory, (callback) =>
        fs.readdir(this.#absolute(directory), 'utf8', callback),
      );
      return names.sort();
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return [];
      throw error;
    }
  }

  async makeDirectory(path: string): Promise<void> {
    await this.run('bulk', 'makeDirectory', path, (callback) =>
      fs.mkdir(this.#absolute(path), { recursive: true, mode: PRIVATE_DIRECTORY }, (error) => callback(error)),
    );
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#runOnName('bulk', 'rename', from, (callback) =>
      fs.rename(this.#absolute(from), this.#absolute(to), callback),
    );
  }

  async removeFile(path: string): Promise<void> {
    try {
      await this.#remove(path, [path], 'removeFile', (callback) => fs.unlink(this.#absolute(path), callback));
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  }

  async removeDirectory(path: string): Promise<void> {
    const files = (await this.list(path).catch(() => [])).map((name) => `${path}/${name}`);
    const remove =
      (maxRetries: number): Operation<void> =>
      (callback) =>
        fs.rm(this.#absolute(path), { recursive: true, force: true, maxRetries }, callback);
    try {
      await this.#remove(path, files, 'removeDirectory', remove(0));
    } catch (error) {
      // NFS keeps a name for a removed file until it is closed, and large files were held open.
      if (codeOf(error) !== 'ENOTEMPTY' && codeOf(error) !== 'EBUSY') throw error;
      await this.run('bulk', 'removeDirectory', path, remove(10));
    }
  }

  async #remove(path: string, files: readonly string[], operation: string, start: Operation<void>): Promise<void> {
    const sizes = await Promise.all(files.map((file) => this.sizeOf(file).catch(() => undefined)));
    await this.#release.around(
      files.map((file, at) => ({ path: this.#absolute(file), sizeBytes: sizes[at] ?? 0 })),
      () => this.#runOnName('bulk', operation, path, start),
      () => this.syncDirectory(dirname(path)),
    );
  }

  syncDirectory(path: string, { priority = 'bulk' }: Pick<OpenOptions, 'priority'> = {}): Promise<void> {
    return syncDirectory((flags) => this.#openAndSync(path, flags, priority));
  }

  async #openAndSync(path: string, flags: number, priority: 'wal' | 'bulk'): Promise<void> {
    const fd = await this.#descriptors.add(
      this.run<number>(priority, 'syncDirectory', path, (callback) => fs.open(this.#absolute(path), flags, callback)),
    );
    try {
      await this.run(priority, 'syncDirectory', path, (callback) => fs.fsync(fd, callback));
    } finally {
      await this.closeFile(fd, priority, path);
    }
  }

  async sizeOf(path: string): Promise<number | undefined> {
    while (this.#lookupsLeft === 0) await this.#renewLookups();
    this.#lookupsLeft--;
    try {
      const stats = this.#slowLookups > 0 ? await this.#lookUp(path) : this.#lookUpNow(path);
      return stats?.isFile() ? stats.size : undefined;
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      throw error;
    }
  }

  #renewLookups(): Promise<void> {
    this.#nextTurn ??= nextTurn().then(() => {
      this.#nextTurn = undefined;
      this.#lookupsLeft = LOOKUPS_PER_TURN;
    });
    return this.#nextTurn;
  }

  #lookUp(path: string): Promise<fs.Stats> {
    this.#slowLookups--;
    return this.run('bulk', 'sizeOf', path, (callback) => fs.stat(this.#absolute(path), callback));
  }

  /** A cached stat takes a few microseconds, and a thread pool round trip about a hundred. */
  #lookUpNow(path: string): fs.Stats | undefined {
    const startMs = performance.now();
    try {
      return fs.statSync(this.#absolute(path), { throwIfNoEntry: false });
    } catch (error) {
      throw new DiskError('sizeOf', path, (error as NodeJS.ErrnoException).code ?? 'UNKNOWN', { cause: error });
    } finally {
      if (performance.now() - startMs > QUICK_LOOKUP_MS) this.#slowLookups = SLOW_LOOKUPS;
    }
  }

  async space(): Promise<{ freeBytes: number; totalBytes: number }> {
    const stats = await this.run<fs.StatsFs>('bulk', 'space', '.', (callback) => fs.statfs(this.#root, callback));
    this.#blockBytes ??= blockBytesOf(this.#root, stats);
    const blockBytes = await this.#blockBytes;
    return { freeBytes: stats.bavail * blockBytes, totalBytes: stats.blocks * blockBytes };
  }

  allocateAligned(length: number): Uint8Array {
    return this.#memory.allocate(length);
  }

  /** Waits for running operations, then closes all files. Later operations never start, as in a killed process. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      // Wait one turn, so that a file that was just opened is registered.
      this.#onIdle = () => setImmediate(resolve);
      if (this.#running === 0) this.#onIdle();
    });
    await Promise.all(this.#descriptors.all().map((fd) => this.closeFile(fd, 'bulk', '.')));
  }

  /** For {@link NodeFile}. */
  closeFile(fd: number, priority: 'wal' | 'bulk', path: string): Promise<void> {
    if (!this.#descriptors.delete(fd)) return Promise.resolve();
    return this.run(priority, 'close', path, (callback) => fs.close(fd, (error) => callback(error ?? null)));
  }

  /** Runs one operation through the thread pool gate. Rejects with a {@link DiskError}. */
  run<Result = void>(
    priority: 'wal' | 'bulk',
    operation: string,
    path: string,
    start: Operation<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#onIdle !== undefined && operation !== 'close') return;
      this.#running++;
      this.#gate.enter(priority, (ended) => {
        start((error, result) => {
          ended();
          if (--this.#running === 0) this.#onIdle?.();
          if (error) reject(new DiskError(operation, path, error.code ?? 'UNKNOWN', { cause: error }));
          else resolve(result as Result);
        });
      });
    });
  }

  /** For opening, renaming and removing. The pauses between attempts hold no thread of the pool. */
  #runOnName<Result = void>(
    priority: 'wal' | 'bulk',
    operation: string,
    path: string,
    start: Operation<Result>,
  ): Promise<Result> {
    return retryWhileHeld(() => this.run(priority, operation, path, start));
  }

  #absolute(path: string): string {
    assert(
      !path.startsWith('/') && !path.split('/').includes('..'),
      `The path must stay inside the data directory: ${path}`,
    );
    return join(this.#root, path);
  }
}

function codeOf(error: unknown): string | undefined {
  return error instanceof DiskError ? error.code : undefined;
}
