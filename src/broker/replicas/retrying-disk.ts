/**
 * A {@link Disk} that retries when it runs out of space or file descriptors. Neither means a broken disk, and the retry
 * overwrites any partial write. Meanwhile the broker counts as having a stalled disk. A failed fsync is never retried.
 *
 * Watching free space is not enough: a disk can fill up between checks, and on copy-on-write file systems even
 * preallocated space can run out.
 */
import { type Disk, DiskError, type DiskFile, type OpenOptions } from '../../std/disk.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';

const RETRY_MS = 200;

const NO_SPACE: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);
const NO_DESCRIPTOR: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE']);
const NO_ROOM: ReadonlySet<string> = new Set([...NO_SPACE, ...NO_DESCRIPTOR]);

export class RetryingDisk implements Disk {
  readonly #disk: Disk;
  readonly #timers: Timers;
  readonly #log: Log;
  readonly #name: string;
  /** Wake-up callbacks of the waiting operations. */
  readonly #waiting = new Set<() => void>();
  #isPatient = true;

  constructor(disk: Disk, timers: Timers, log: Log, name = 'The disk') {
    this.#disk = disk;
    this.#timers = timers;
    this.#log = log;
    this.#name = name;
  }

  /** An operation is blocked, whatever free space the file system reports. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Stops retrying, for shutdown. */
  giveUp(): void {
    this.#isPatient = false;
    for (const wake of this.#waiting) wake();
  }

  async openFile(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    const { failsWithoutSpace = false } = options;
    const file = await this.#retry(failsWithoutSpace ? NO_DESCRIPTOR : NO_ROOM, () =>
      this.#disk.openFile(path, options),
    );
    return failsWithoutSpace ? file : new PatientFile(file, (write) => this.#retry(NO_SPACE, write));
  }

  makeDirectory(path: string, { failsWithoutSpace = false }: OpenOptions = {}): Promise<void> {
    return this.#retry(failsWithoutSpace ? NO_DESCRIPTOR : NO_ROOM, () => this.#disk.makeDirectory(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#retry(NO_SPACE, () => this.#disk.rename(from, to));
  }

  list(directory: string): Promise<string[]> {
    return this.#retry(NO_DESCRIPTOR, () => this.#disk.list(directory));
  }

  removeFile(path: string): Promise<void> {
    return this.#disk.removeFile(path);
  }

  removeDirectory(path: string): Promise<void> {
    return this.#retry(NO_DESCRIPTOR, () => this.#disk.removeDirectory(path));
  }

  syncDirectory(path: string, options?: Pick<OpenOptions, 'priority'>): Promise<void> {
    // Safe to retry, because the open failed before any fsync.
    return this.#retry(NO_DESCRIPTOR, () => this.#disk.syncDirectory(path, options));
  }

  sizeOf(path: string): Promise<number | undefined> {
    return this.#disk.sizeOf(path);
  }

  space(): Promise<{ freeBytes: number; totalBytes: number }> {
    return this.#disk.space();
  }

  allocateAligned(length: number): Uint8Array {
    return this.#disk.allocateAligned(length);
  }

  async #retry<Result>(codes: ReadonlySet<string>, operation: () => Promise<Result>): Promise<Result> {
    for (let attempts = 0; ; attempts++) {
      try {
        return await operation();
      } catch (error) {
        if (!this.#isPatient || !(error instanceof DiskError) || !codes.has(error.code)) throw error;
        if (attempts === 0 && !this.isWaiting)
          this.#log.warn({ error: error.message }, sentenceOf(error.code, this.#name));
        await this.#pause();
      }
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      let timer: TimerHandle | undefined;
      const wake = (): void => {
        timer?.cancel();
        this.#waiting.delete(wake);
        resolve();
      };
      this.#waiting.add(wake);
      timer = this.#timers.after(RETRY_MS, wake);
    });
  }
}

function sentenceOf(code: string, name: string): string {
  return NO_SPACE.has(code)
    ? `${name} is full: writes are waiting for space`
    : 'Too many files and connections are open: waiting for a free file descriptor';
}

class PatientFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #whenRoom: (write: () => Promise<void>) => Promise<void>;

  constructor(file: DiskFile, whenRoom: (write: () => Promise<void>) => Promise<void>) {
    this.path = file.path;
    this.#file = file;
    this.#whenRoom = whenRoom;
  }

  write(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    return this.#whenRoom(() => this.#file.write(position, buffers));
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.#file.read(position, length);
  }

  readInto(position: number, bytes: Uint8Array): Promise<number> {
    return this.#file.readInto(position, bytes);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  truncate(size: number): Promise<void> {
    return this.#whenRoom(() => this.#file.truncate(size));
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
