/** An open file of a `NodeDisk`. Short reads and writes are continued until they are complete. */

import * as fs from 'node:fs';
import { assert, violated } from '../../std/assert.ts';
import { BLOCK_BYTES, DiskError, type DiskFile } from '../../std/disk.ts';
import { noteBuffered } from '../tuning/buffer-scavenger.ts';
import type { AlignedMemory } from './aligned-memory.ts';

/** Buffers that one system call takes (IOV_MAX). */
const BUFFERS_MAX = 1024;
/** Direct reads go through aligned memory of this size. */
const SCRATCH_BYTES = 1024 * 1024;

interface NodeFileFacts {
  readonly fd: number;
  readonly path: string;
  readonly priority: 'wal' | 'bulk';
  readonly direct: boolean;
  /** Opened with O_DSYNC, so a completed write is durable. */
  readonly isWrittenThrough: boolean;
}

export type Operation<Result> = (callback: DiskCallback<Result>) => void;

/** The disk, which schedules operations on the thread pool and knows all open descriptors. */
interface FileOwner {
  run<Result = void>(
    priority: 'wal' | 'bulk',
    operation: string,
    path: string,
    start: Operation<Result>,
  ): Promise<Result>;
  closeFile(fd: number, priority: 'wal' | 'bulk', path: string): Promise<void>;
}

export type DiskCallback<Result> = (error: NodeJS.ErrnoException | null, result?: Result) => void;

export class NodeFile implements DiskFile {
  readonly path: string;
  readonly #disk: FileOwner;
  readonly #memory: AlignedMemory;
  readonly #fd: number;
  readonly #priority: 'wal' | 'bulk';
  readonly #direct: boolean;
  readonly #isWrittenThrough: boolean;
  #isTruncated = false;
  #closed = false;

  constructor(disk: FileOwner, memory: AlignedMemory, facts: NodeFileFacts) {
    this.#disk = disk;
    this.#memory = memory;
    this.path = facts.path;
    this.#fd = facts.fd;
    this.#priority = facts.priority;
    this.#direct = facts.direct;
    this.#isWrittenThrough = facts.isWrittenThrough;
  }

  async write(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    this.#check();
    let rest = buffers.filter((buffer) => buffer.length > 0);
    if (this.#direct) {
      for (const buffer of rest)
        if (!this.#memory.isAligned(buffer)) violated(`A direct write to ${this.path} needs aligned memory`);
      if (position % BLOCK_BYTES !== 0) violated(`A direct write to ${this.path} needs an aligned position`);
    }
    let at = position;
    while (rest.length > 0) {
      const call = rest.length > BUFFERS_MAX ? rest.slice(0, BUFFERS_MAX) : rest;
      const written = await this.#disk.run<number>(this.#priority, 'write', this.path, (callback) => {
        if (call.length === 1) fs.write(this.#fd, call[0]!, 0, call[0]!.length, at, callback);
        else fs.writev(this.#fd, call, at, callback);
      });
      if (written === 0) throw new DiskError('write', this.path, 'EIO');
      at += written;
      rest = skip(rest, written);
    }
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    noteBuffered(length);
    // Not from Node's shared pool, whose slices may not be aligned for word views.
    const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
    const read = await this.readInto(position, bytes);
    return read === length ? bytes : bytes.subarray(0, read);
  }

  readInto(position: number, bytes: Uint8Array): Promise<number> {
    return this.#direct ? this.#readDirect(position, bytes) : this.#fill(position, bytes);
  }

  async sync(): Promise<void> {
    this.#check();
    if (this.#isWrittenThrough && !this.#isTruncated) return;
    await this.#disk.run(this.#priority, 'sync', this.path, (callback) => fs.fdatasync(this.#fd, callback));
  }

  async truncate(size: number): Promise<void> {
    this.#check();
    this.#isTruncated = true;
    await this.#disk.run(this.#priority, 'truncate', this.path, (callback) => fs.ftruncate(this.#fd, size, callback));
  }

  async size(): Promise<number> {
    this.#check();
    const stats = await this.#disk.run<fs.Stats>(this.#priority, 'size', this.path, (callback) =>
      fs.fstat(this.#fd, callback),
    );
    return stats.size;
  }

  async close(): Promise<void> {
    this.#check();
    this.#closed = true;
    await this.#disk.closeFile(this.#fd, this.#priority, this.path);
  }

  /** Returns the number of bytes read, which is short only at the end of the file. */
  async #fill(position: number, bytes: Uint8Array): Promise<number> {
    this.#check();
    let done = 0;
    while (done < bytes.length) {
      const read = await this.#disk.run<number>(this.#priority, 'read', this.path, (callback) =>
        fs.read(this.#fd, bytes, done, bytes.length - done, position + done, callback),
      );
      done += read;
      // A partial block means end of file. If the file has grown since, an unaligned direct read would fail.
      if (read === 0 || (this.#direct && read % BLOCK_BYTES !== 0)) break;
    }
    return done;
  }

  async #readDirect(position: number, bytes: Uint8Array): Promise<number> {
    assert(
      position % BLOCK_BYTES === 0 && bytes.length % BLOCK_BYTES === 0,
      `A direct read of ${this.path} must be aligned`,
    );
    if (this.#memory.isAligned(bytes)) return this.#fill(position, bytes);
    const scratch = this.#memory.borrow(Math.min(bytes.length, SCRATCH_BYTES));
    try {
      let done = 0;
      while (done < bytes.length) {
        const part = scratch.subarray(0, Math.min(scratch.length, bytes.length - done));
        const read = await this.#fill(position + done, part);
        bytes.set(part.subarray(0, read), done);
        done += read;
        if (read < part.length) break;
      }
      return done;
    } finally {
      this.#memory.giveBack(scratch);
    }
  }

  #check(): void {
    if (this.#closed) violated(`${this.path} is used after it was closed`);
  }
}

/** The buffers without their first `count` bytes. */
function skip(buffers: readonly Uint8Array[], count: number): Uint8Array[] {
  let first = 0;
  while (first < buffers.length && count >= buffers[first]!.length) count -= buffers[first++]!.length;
  const rest = buffers.slice(first);
  if (count > 0) rest[0] = rest[0]!.subarray(count);
  return rest;
}
