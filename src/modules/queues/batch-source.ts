/**
 * Finds the batch at an offset without waiting. Members take a few records at a time, so a read covers a window of
 * batches, which is kept for their next fetches.
 */

import type { Isolation, PartitionLog, ReadResult } from '../../broker/partition/partition-log.ts';
import { batchesOf } from '../../broker/partition/scan-records.ts';
import type { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { Timers } from '../../std/environment.ts';
import { UNPACKED_BYTES_MAX, UnpackedBatch } from './unpacked-batch.ts';

const WINDOW_BYTES = 512 * 1024;
/** For a read that does not begin within so many offsets after the previous one. */
const SCATTERED = { offsets: 64, windowBytes: 32 * 1024 };
const WINDOWS_BYTES_MAX = 8 * 1024 * 1024;
const SINGLES = { bytesMax: 4 * 1024 * 1024, overheadBytes: 400 };
const RETRY_MS = 500;

interface Window {
  readonly from: number;
  readonly to: number;
  readonly isolation: Isolation;
  readonly sizeBytes: number;
  readonly batches: readonly RecordBatch[];
  /** The position of the batch that was found last. */
  position: number;
}

/** `reading`: the local disk is about to deliver. `unavailable`: a bucket is being asked, or a read has failed. */
export type NoBatch = 'reading' | 'unavailable';

/** Limits the windows of all sources on a broker, by emptying the source that has not read for the longest time. */
export class WindowBudget {
  readonly limitBytes = 32 * 1024 * 1024;
  usedBytes = 0;
  readonly #bySource = new Map<BatchSource, number>();

  set(source: BatchSource, bytes: number): void {
    this.usedBytes += bytes - (this.#bySource.get(source) ?? 0);
    this.#bySource.delete(source);
    if (bytes === 0) return;
    for (const other of this.#bySource.keys()) {
      if (this.usedBytes <= this.limitBytes) break;
      other.clear();
    }
    this.#bySource.set(source, bytes);
  }
}

export interface BatchSourceOptions {
  readonly log: Pick<PartitionLog, 'read' | 'prepareRead'>;
  readonly timers: Timers;
  readonly budget: WindowBudget;
  readonly windowsMax: number;
  /** The offsets may be far apart, so a window is large only while reads follow each other. */
  readonly isScattered?: boolean;
  /** A batch that was missing is worth asking for again. */
  readonly onReady: () => void;
  readonly fail: (error: unknown) => void;
}

export class BatchSource {
  readonly #options: BatchSourceOptions;
  /** The most recently used comes first. */
  #windows: Window[] = [];
  /** Only batches of the windows, the oldest first. */
  readonly #unpacked = new Map<RecordBatch, UnpackedBatch | undefined>();
  #unpackedBytes = 0;
  /** Batches of one record each, by offset. */
  readonly #singles = new Map<number, RecordBatch>();
  #singlesBytes = 0;
  /** Where the latest window ends. */
  #readTo = 0;
  #busy: NoBatch | undefined;

  constructor(options: BatchSourceOptions) {
    this.#options = options;
  }

  get isUnavailable(): boolean {
    return this.#busy === 'unavailable';
  }

  get hasRoomForSingles(): boolean {
    return this.#singlesBytes < SINGLES.bytesMax;
  }

  /** Keeps a copy of a record that is far from all others until it is first asked for, which saves a read. */
  keepSingle(batch: RecordBatch): void {
    this.#singles.set(batch.baseOffset, batch);
    this.#singlesBytes += batch.sizeBytes + SINGLES.overheadBytes;
    this.#account();
  }

  /** The batch that contains the offset, or else the next one. */
  batchAt(offset: number, isolation: Isolation): RecordBatch | NoBatch {
    const single = this.#singles.get(offset);
    if (single !== undefined) return this.#takeSingle(single);
    const index = this.#windows.findIndex(
      (each) => each.from <= offset && offset < each.to && each.isolation === isolation,
    );
    if (index === -1) {
      if (this.#busy === undefined) this.#read(offset, isolation);
      if (this.#busy !== undefined) return this.#busy;
    } else if (index > 0) this.#windows.unshift(...this.#windows.splice(index, 1));
    const window = this.#windows[0]!;
    const { batches } = window;
    if (batches[window.position]!.baseOffset > offset) window.position = 0;
    while (batches[window.position]!.lastOffset < offset) window.position++;
    return batches[window.position]!;
  }

  /** The result is kept as long as the batch's window, if there is room. */
  unpack(batch: RecordBatch): UnpackedBatch | undefined {
    if (this.#unpacked.has(batch)) return this.#unpacked.get(batch);
    const unpacked = UnpackedBatch.of(batch);
    if (!this.#windows.some(({ batches }) => batches.includes(batch))) return unpacked;
    this.#unpackedBytes += unpacked?.sizeBytes ?? 0;
    for (const older of this.#unpacked.keys()) {
      if (this.#unpackedBytes <= UNPACKED_BYTES_MAX) break;
      this.#forget(older);
    }
    this.#unpacked.set(batch, unpacked);
    this.#account();
    return unpacked;
  }

  clear(): void {
    if (this.#windows.length + this.#singles.size === 0) return;
    this.#singles.clear();
    this.#singlesBytes = 0;
    this.#setWindows([]);
  }

  dropWindowsBelow(offset: number): void {
    if (this.#windows.some(({ to }) => to <= offset)) this.#setWindows(this.#windows.filter(({ to }) => to > offset));
  }

  dropSinglesBelow(offset: number): void {
    for (const single of this.#singles.values()) if (single.baseOffset < offset) this.#takeSingle(single);
  }

  #takeSingle(single: RecordBatch): RecordBatch {
    this.#singles.delete(single.baseOffset);
    this.#singlesBytes -= single.sizeBytes + SINGLES.overheadBytes;
    this.#account();
    return single;
  }

  #read(offset: number, isolation: Isolation): void {
    const { log, isScattered, onReady, fail } = this.#options;
    const isJump = isScattered && (offset < this.#readTo || offset > this.#readTo + SCATTERED.offsets);
    this.#busy = log.prepareRead(offset) ? 'unavailable' : 'reading';
    const read = log.read(offset, isJump ? SCATTERED.windowBytes : WINDOW_BYTES, true, isolation);
    if (!(read instanceof Promise)) return this.#keep(offset, isolation, read);
    read
      .then((result) => this.#keep(offset, isolation, result))
      .then(onReady)
      .catch(fail);
  }

  #keep(from: number, isolation: Isolation, read: ReadResult): void {
    const { timers, windowsMax, onReady } = this.#options;
    const batches = batchesOf(read, from);
    if (typeof batches === 'string') {
      this.#busy = 'unavailable';
      timers.after(RETRY_MS, () => {
        this.#busy = undefined;
        onReady();
      });
      return;
    }
    this.#busy = undefined;
    const window = {
      from,
      to: batches.at(-1)!.lastOffset + 1,
      isolation,
      sizeBytes: read.sizeBytes,
      batches,
      position: 0,
    };
    const kept = this.#windows.slice(0, windowsMax - 1);
    while (bytesOf(kept) > WINDOWS_BYTES_MAX) kept.pop();
    this.#readTo = window.to;
    this.#setWindows([window, ...kept]);
  }

  #forget(batch: RecordBatch): void {
    this.#unpackedBytes -= this.#unpacked.get(batch)?.sizeBytes ?? 0;
    this.#unpacked.delete(batch);
  }

  #setWindows(windows: Window[]): void {
    for (const { batches } of this.#windows.filter((each) => !windows.includes(each)))
      for (const batch of batches) this.#forget(batch);
    this.#windows = windows;
    this.#account();
  }

  #account(): void {
    this.#options.budget.set(this, bytesOf(this.#windows) + this.#unpackedBytes + this.#singlesBytes);
  }
}

function bytesOf(windows: readonly Window[]): number {
  return windows.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
