/**
 * Watches the free space of one volume. Below the threshold, the broker hands over its leaderships and stores no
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
/** Writing the reserve would delay the flushes that a start waits for. */
const CHECKS_BEFORE_RESERVE = 3;

const VOLUMES = {
  data: {
    name: 'The disk',
    full: { event: 'disk-full' },
    hasSpace: { event: 'disk-has-space' },
    released: { event: 'disk-reserve-released' },
  },
  wal: {
    name: 'The WAL volume (wal.dir)',
    full: { event: 'wal-disk-full' },
    hasSpace: { event: 'wal-disk-has-space' },
    released: { event: 'wal-disk-reserve-released' },
  },
} as const;

export interface SpaceWatcherOptions {
  readonly disk: Disk;
  readonly volume?: keyof typeof VOLUMES;
  readonly timers: Timers;
  readonly log: Log;
  /** disk.free.min.bytes */
  readonly freeMinBytes: number;
  /** Lowers the threshold to what the volume's files can still grow. */
  readonly neededBytes?: () => number;
  readonly reserveBytes: number;
  /** A write is blocked, whatever free space the file system reports. */
  readonly isWriteWaiting: () => boolean;
  readonly intervalMs: number;
  readonly onChange: (refusesProduce: boolean) => void;
  readonly onFailure: (error: unknown) => void;
}

export class SpaceWatcher {
  readonly #options: SpaceWatcherOptions;
  readonly #volume: (typeof VOLUMES)[keyof typeof VOLUMES];
  #timer: TimerHandle | undefined;
  #stopped = false;
  #hasReserve = false;
  #checks = 0;
  freeBytes = 0;
  totalBytes = 0;
  refusesProduce = false;

  constructor(options: SpaceWatcherOptions) {
    this.#options = options;
    this.#volume = VOLUMES[options.volume ?? 'data'];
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
    const { disk, neededBytes, reserveBytes, isWriteWaiting, log, onChange } = this.#options;
    const { freeBytes, totalBytes } = await disk.space();
    this.freeBytes = freeBytes;
    this.totalBytes = totalBytes;
    const freeMinBytes = Math.min(this.#options.freeMinBytes, neededBytes?.() ?? Number.POSITIVE_INFINITY);
    const refuses = freeBytes < (this.refusesProduce ? withMargin(freeMinBytes) : freeMinBytes) || isWriteWaiting();
    if (refuses !== this.refusesProduce) {
      this.refusesProduce = refuses;
      const { name, full, hasSpace } = this.#volume;
      log.warn(
        { ...(refuses ? full : hasSpace), freeBytes, freeMinBytes },
        refuses
          ? `${name} is full: this broker is handing over its leaderships and accepts no records until there is space`
          : `${name} has space again: this broker can lead and accept records`,
      );
      onChange(refuses);
    }
    if (this.#hasReserve && freeBytes < reserveBytes) await this.#giveUpReserve();
    else if (makesReserve && !this.#hasReserve && reserveBytes > 0 && this.#canSpare(freeBytes, reserveBytes)) {
      // Other writes may take the space first. The reserve is optional.
      if (!(await ifThereIsSpace(() => this.#makeReserve())) && this.#hasReserve) await this.#giveUpReserve();
    }
  }

  /** Always by the threshold for records, because a data directory may share the file system. */
  #canSpare(freeBytes: number, unwrittenBytes: number): boolean {
    const { freeMinBytes, reserveBytes } = this.#options;
    return freeBytes - unwrittenBytes > withMargin(freeMinBytes) + reserveBytes;
  }

  async #giveUpReserve(): Promise<void> {
    this.#options.log.warn(
      { ...this.#volume.released, reserveBytes: this.#options.reserveBytes },
      `${this.#volume.name} is almost out of space: releasing the reserve file`,
    );
    this.#hasReserve = false;
    await this.#options.disk.removeFile(RESERVE_PATH);
  }

  async #makeReserve(): Promise<void> {
    const { disk, reserveBytes } = this.#options;
    const file = await disk.openFile(RESERVE_PATH, { create: true });
    this.#hasReserve = true;
    const zeros = new Uint8Array(WRITE_BYTES);
    let isCrowded = false;
    try {
      for (let position = 0; position < reserveBytes && !this.#stopped; position += WRITE_BYTES) {
        // Brokers that share the disk see the same free space, and their reserves together could fill it.
        isCrowded = position > 0 && !this.#canSpare((await disk.space()).freeBytes, reserveBytes - position);
        if (isCrowded) break;
        await file.write(position, [zeros.subarray(0, Math.min(WRITE_BYTES, reserveBytes - position))]);
        // The WAL's flushes would wait behind one large sync.
        await file.sync();
      }
    } finally {
      await file.close();
    }
    if (!isCrowded) return;
    this.#hasReserve = false;
    await disk.removeFile(RESERVE_PATH);
  }

  #schedule(): void {
    assert(this.#timer === undefined, 'The space check is already scheduled');
    if (this.#stopped) return;
    this.#timer = this.#options.timers.after(this.#options.intervalMs, () => {
      this.#timer = undefined;
      this.check({ makesReserve: ++this.#checks > CHECKS_BEFORE_RESERVE }).then(
        () => this.#schedule(),
        (error: unknown) => this.#options.onFailure(error),
      );
    });
  }
}

function withMargin(bytes: number): number {
  return bytes + Math.floor(bytes / 8);
}
