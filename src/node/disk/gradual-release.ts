/**
 * Frees large deleted files a few megabytes at a time. Freeing a whole segment at once stalls WAL flushes for tens of
 * milliseconds, especially with SSD discards.
 *
 * Files are unlinked immediately and held by a descriptor, so a crash frees them too.
 */

import { type FileHandle, open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { datasyncHandle } from './sync-handle.ts';

const STEP_BYTES = 4 * 2 ** 20;
const PAUSE_MS = 15;
/** About a minute's work. Files beyond these limits are freed at once. */
const WAITING_BYTES_MAX = 16 * 2 ** 30;
const WAITING_FILES_MAX = 64;

export interface GradualReleaseOptions {
  freeBytes(): Promise<number>;
  /** Resolves once this process neither has the inode open nor is opening it. */
  whenUnused(inode: bigint): Promise<void>;
}

interface NamedFile {
  readonly path: string;
  readonly sizeBytes: number;
}

interface HeldFile {
  readonly handle: FileHandle;
  readonly sizeBytes: number;
}

export class GradualRelease {
  readonly #options: GradualReleaseOptions;
  #waitingBytes = 0;
  #waitingFiles = 0;
  #turn: Promise<void> = Promise.resolve();

  constructor(options: GradualReleaseOptions) {
    this.#options = options;
  }

  /** `remove` unlinks `files`. `persist` makes that durable, so that power loss cannot restore a truncated file. */
  async around(files: readonly NamedFile[], remove: () => Promise<void>, persist: () => Promise<void>): Promise<void> {
    const held: HeldFile[] = [];
    for (const large of files.filter(({ sizeBytes }) => sizeBytes > 2 * STEP_BYTES)) {
      const file = await this.#hold(large).catch(() => undefined);
      if (file !== undefined) held.push(file);
    }
    try {
      await remove();
    } finally {
      const persisted = held.length > 0 ? persist() : Promise.resolve();
      for (const file of held) void this.#release(file, persisted);
    }
  }

  async #hold({ path, sizeBytes }: NamedFile): Promise<HeldFile | undefined> {
    // When space is short, writers may be waiting for it.
    const bytesMax = Math.min(WAITING_BYTES_MAX, (await this.#options.freeBytes()) / 2);
    if (this.#waitingFiles >= WAITING_FILES_MAX || this.#waitingBytes + sizeBytes > bytesMax) return undefined;
    const handle = await open(path, 'r+');
    this.#waitingFiles++;
    this.#waitingBytes += sizeBytes;
    return { handle, sizeBytes };
  }

  /** On any error, closing the handle frees the rest. */
  async #release({ handle, sizeBytes }: HeldFile, persisted: Promise<void>): Promise<void> {
    try {
      await persisted;
      const { ino, nlink } = await handle.stat({ bigint: true });
      // The file has another hard link, so it must not be truncated.
      if (nlink > 0) return;
      await this.#options.whenUnused(ino);
      this.#turn = this.#turn.then(() => shrink(handle, sizeBytes)).catch(() => undefined);
      await this.#turn;
    } catch {
      return;
    } finally {
      await handle.close().catch(() => undefined);
      this.#waitingFiles--;
      this.#waitingBytes -= sizeBytes;
    }
  }
}

async function shrink(handle: FileHandle, sizeBytes: number): Promise<void> {
  for (let left = sizeBytes; left > 0;) {
    left = Math.max(0, left - STEP_BYTES);
    await handle.truncate(left);
    // Otherwise the next journal commit would free many steps together.
    await datasyncHandle(handle);
    await sleep(PAUSE_MS, undefined, { ref: false });
  }
}
