/**
 * An LRU pool of open files, so that thousands of segments share a bounded number of descriptors. A file in use is
 * never closed, and stays readable even after it is removed.
 */
import { assert } from '../../../std/assert.ts';
import type { Disk, DiskFile, OpenOptions } from '../../../std/disk.ts';

interface PooledFile {
  readonly path: string;
  readonly opened: Promise<DiskFile>;
  users: number;
  /** Must not be handed out again. */
  forgotten: boolean;
}

export interface FileUse {
  readonly file: DiskFile;
  /** Call exactly once. */
  release(): void;
}

export class FilePool {
  readonly #disk: Disk;
  readonly #filesMax: number;
  readonly #onFailure: (error: Error) => void;
  readonly #files = new Map<string, PooledFile>();
  /** Least recently used first. */
  readonly #unused = new Set<PooledFile>();

  constructor(disk: Disk, filesMax: number, onFailure: (error: Error) => void) {
    this.#disk = disk;
    this.#filesMax = filesMax;
    this.#onFailure = onFailure;
  }

  /** Opens `path` or reuses its handle. Rejects with a DiskError, e.g. ENOENT. */
  async use(path: string, options: Pick<OpenOptions, 'create' | 'direct'> = {}): Promise<FileUse> {
    let pooled = this.#files.get(path);
    if (pooled === undefined) {
      pooled = {
        path,
        opened: this.#disk.openFile(path, options),
        users: 0,
        forgotten: false,
      };
      this.#files.set(path, pooled);
      this.#closeUnused();
    }
    const taken = pooled;
    this.#unused.delete(taken);
    taken.users++;
    let file: DiskFile;
    try {
      file = await taken.opened;
    } catch (error) {
      taken.users--;
      if (this.#files.get(path) === taken) this.#files.delete(path);
      throw error;
    }
    let released = false;
    return {
      file,
      release: () => {
        assert(!released, 'A file was released twice');
        released = true;
        taken.users--;
        if (taken.users > 0) return;
        if (taken.forgotten) this.#close(taken);
        else {
          this.#unused.add(taken);
          this.#closeUnused();
        }
      },
    };
  }

  /** Call before removing a file. Its handle is not reused, and closes after its last user. */
  forget(path: string): void {
    const pooled = this.#files.get(path);
    if (pooled === undefined) return;
    this.#files.delete(path);
    pooled.forgotten = true;
    if (this.#unused.delete(pooled)) this.#close(pooled);
  }

  forgetAll(): void {
    for (const path of this.#files.keys()) this.forget(path);
  }

  /** The pool is over its limit, so callers should release files that they can do without. */
  get isCrowded(): boolean {
    return this.#files.size > this.#filesMax;
  }

  get openCount(): number {
    return this.#files.size;
  }

  #closeUnused(): void {
    for (const pooled of this.#unused) {
      if (this.#files.size <= this.#filesMax) return;
      this.#files.delete(pooled.path);
      this.#unused.delete(pooled);
      pooled.forgotten = true;
      this.#close(pooled);
    }
  }

  #close(pooled: PooledFile): void {
    pooled.opened.then((file) => file.close()).catch(this.#onFailure);
  }
}
