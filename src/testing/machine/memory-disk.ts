import { posix } from 'node:path';
import { assert } from '../../std/assert.ts';
import { BLOCK_BYTES, type Disk, DiskError, type DiskFile, type OpenOptions } from '../../std/disk.ts';

const CAPACITY_BYTES = 2 ** 36;

interface Content {
  /** The bytes from `size` on are zero. */
  bytes: Uint8Array;
  size: number;
}

type Directory = Map<string, Directory | Content>;

/** A disk that outlives a killed broker, as the page cache does. Power loss is left to the simulation's disk. */
export class MemoryDisk implements Disk {
  readonly #root: Directory = new Map();

  async openFile(path: string, { create, exclusive, direct = false }: OpenOptions = {}): Promise<DiskFile> {
    const found = this.#find(path);
    if (found instanceof Map) throw new DiskError('open', path, 'EISDIR');
    if (found !== undefined && exclusive) throw new DiskError('open', path, 'EEXIST');
    if (found === undefined && !create) throw new DiskError('open', path, 'ENOENT');
    const content = found ?? { bytes: new Uint8Array(0), size: 0 };
    this.#directory('open', posix.dirname(path)).set(posix.basename(path), content);
    return fileOf(path, content, direct ? BLOCK_BYTES : 1);
  }

  async list(directory: string): Promise<string[]> {
    const found = this.#find(directory);
    return found instanceof Map ? [...found.keys()].sort() : [];
  }

  async makeDirectory(path: string): Promise<void> {
    let directory = this.#root;
    for (const name of namesIn(path)) {
      const child = directory.get(name) ?? new Map();
      if (!(child instanceof Map)) throw new DiskError('makeDirectory', path, 'EEXIST');
      directory.set(name, child);
      directory = child;
    }
  }

  async rename(from: string, to: string): Promise<void> {
    const found = this.#find(from);
    if (found === undefined) throw new DiskError('rename', from, 'ENOENT');
    const target = this.#directory('rename', posix.dirname(to));
    this.#remove(from);
    target.set(posix.basename(to), found);
  }

  async removeFile(path: string): Promise<void> {
    if (this.#find(path) instanceof Map) throw new DiskError('removeFile', path, 'EISDIR');
    this.#remove(path);
  }

  async removeDirectory(path: string): Promise<void> {
    this.#remove(path);
  }

  async syncDirectory(path: string): Promise<void> {
    this.#directory('syncDirectory', path);
  }

  async sizeOf(path: string): Promise<number | undefined> {
    const found = this.#find(path);
    return found instanceof Map ? undefined : found?.size;
  }

  async space(): Promise<{ freeBytes: number; totalBytes: number }> {
    return { freeBytes: CAPACITY_BYTES - usedBytes(this.#root), totalBytes: CAPACITY_BYTES };
  }

  allocateAligned(length: number): Uint8Array {
    return new Uint8Array(length);
  }

  #find(path: string): Directory | Content | undefined {
    let found: Directory | Content | undefined = this.#root;
    for (const name of namesIn(path)) found = found instanceof Map ? found.get(name) : undefined;
    return found;
  }

  #directory(operation: string, path: string): Directory {
    const found = this.#find(path);
    if (found instanceof Map) return found;
    throw new DiskError(operation, path, 'ENOENT');
  }

  #remove(path: string): void {
    const parent = this.#find(posix.dirname(path));
    if (parent instanceof Map) parent.delete(posix.basename(path));
  }
}

function namesIn(path: string): string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}

function usedBytes(entry: Directory | Content): number {
  return entry instanceof Map ? [...entry.values()].reduce((sum, child) => sum + usedBytes(child), 0) : entry.size;
}

function fileOf(path: string, content: Content, blockBytes: number): DiskFile {
  let isClosed = false;
  const check = (position: number, length: number): void => {
    assert(!isClosed, 'A file is used after it was closed');
    assert(position % blockBytes === 0 && length % blockBytes === 0, 'Direct access must be aligned');
  };
  const view = (position: number, length: number): Uint8Array => {
    check(position, length);
    return content.bytes.subarray(position, Math.min(content.size, position + length));
  };
  return {
    path,
    async write(position, buffers) {
      let at = position;
      for (const buffer of buffers) {
        check(at, buffer.length);
        resize(content, Math.max(content.size, at + buffer.length));
        content.bytes.set(buffer, at);
        at += buffer.length;
      }
    },
    read: async (position, length) => view(position, length).slice(),
    async readInto(position, bytes) {
      const found = view(position, bytes.length);
      bytes.set(found);
      return found.length;
    },
    truncate: async (size) => resize(content, size),
    size: async () => content.size,
    async sync() {},
    async close() {
      isClosed = true;
    },
  };
}

function resize(content: Content, size: number): void {
  if (size > content.bytes.length) {
    const grown = new Uint8Array(Math.max(size, 2 * content.bytes.length));
    grown.set(content.bytes);
    content.bytes = grown;
  }
  content.bytes.fill(0, size, content.size);
  content.size = size;
}
