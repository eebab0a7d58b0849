/**
 * Watches the data directory's free space. Below the threshold, the broker hands over its leaderships and stores no
 * records. If no quorum has space, Produce gets a retriable error, while deletions, retention, config changes and
 * elections continue. Normal operation resumes a margin above the threshold, to avoid flapping.
 *
 * A preallocated reserve file is deleted when almost no space is left, so that WAL recovery and the checkpoints that
 * free space can still write. It is recreated later.
 */
import { assert } from '../../std/assert.ts';
import { type Disk, ifThereIsSpace } from '../../std/disk.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';

const RESERVE_PATH = 'reserve';
const WRITE_BYTES = 1024 * 1024;

export interface SpaceWatcherOptions {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly log: Log;
  /** disk.free.min.bytes */
  readonly freeMinBytes: number;
  readonly reserveBytes: number;
  /** A write is blocked, whatever free space the file system reports. */
  readonly isWriteWaiting: () => boolean;
  readonly intervalMs: number;
  readonly onChange: (refusesProduce: boolean) => void;
  readonly onFailure: (error: unknown) => void;
}

export class SpaceWatcher {
  readonly #options: SpaceWatcherOptions;
  #timer: TimerHandle | undefined;
  #stopped = false;
  #hasReserve = false;
  freeBytes = 0;
  totalBytes = 0;
  refusesProduce = false;

  constructor(options: SpaceWatcherOptions) {
    this.#options = options;
  }

  /** Call before any other write: it releases the reserve on a full disk. A missing reserve is created later. */
  async start(): Promise<void> {
    this.#hasReserve = (await this.#options.disk.sizeOf(RESERVE_PATH)) !== undefined;
    await this.check({ makesReserve: false });
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  async check({ makesReserve } = { makesReserve: true }): Promise<void> {
    const { disk, freeMinBytes, reserveBytes, isWriteWaiting, log, onChange } = this.#options;
    const { freeBytes, totalBytes } = await disk.space();
    this.freeBytes = freeBytes;
    this.totalBytes = totalBytes;
    const resumeAtBytes = freeMinBytes + Math.floor(freeMinBytes / 8);
    const refuses = freeBytes < (this.refusesProduce ? resumeAtBytes : freeMinBytes) || isWriteWaiting();
    if (refuses !== this.refusesProduce) {
      this.refusesProduce = refuses;
      log.warn(
        { event: refuses ? 'disk-full' : 'disk-has-space', freeBytes, freeMinBytes },
        refuses
          ? 'The disk is full: this broker is handing over its leaderships and accepts no records until there is space'
          : 'The disk has space again: this broker can lead and accept records',
      );
      onChange(refuses);
    }
    if (this.#hasReserve && freeBytes < reserveBytes) await this.#giveUpReserve();
    else if (makesReserve && !this.#hasReserve && reserveBytes > 0 && freeBytes > resumeAtBytes + 2 * reserveBytes) {
      // Other writes may take the space first. The reserve is optional.
      if (!(await ifThereIsSpace(() => this.#makeReserve())) && this.#hasReserve) await this.#giveUpReserve();
    }
  }

  async #giveUpReserve(): Promise<void> {
    this.#options.log.warn(
      { event: 'disk-reserve-released', reserveBytes: this.#options.reserveBytes },
      'The disk is almost out of space: releasing the reserve file',
    );
    this.#hasReserve = false;
    await this.#options.disk.removeFile(RESERVE_PATH);
  }

  async #makeReserve(): Promise<void> {
    const { disk, reserveBytes } = this.#options;
    const file = await disk.openFile(RESERVE_PATH, { create: true });
    this.#hasReserve = true;
    const zeros = new Uint8Array(WRITE_BYTES);
    try {
      for (let position = 0; position < reserveBytes && !this.#stopped; position += WRITE_BYTES) {
        await file.write(position, [zeros.subarray(0, Math.min(WRITE_BYTES, reserveBytes - position))]);
      }
      await file.sync();
    } finally {
      await file.close();
    }
  }

  #schedule(): void {
    assert(this.#timer === undefined, 'The space check is already scheduled');
    if (this.#stopped) return;
    this.#timer = this.#options.timers.after(this.#options.intervalMs, () => {
      this.#timer = undefined;
      this.check().then(
        () => this.#schedule(),
        (error: unknown) => this.#options.onFailure(error),
      );
    });
  }
}
