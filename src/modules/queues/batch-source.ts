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
const COPIES = { bytesMax: 4 * 1024 * 1024, overheadBytes: 400 };
/** The next jobs of one key get a share of the room that is left, so more keys each get fewer copies. */
const COPIES_OF_A_KEY = { share: 1 / 32, countMax: 64 };
const RETRY_MS = 500;

type Tier = 'disk' | 'bucket';

interface Window {
  readonly from: number;
  readonly to: number;
  readonly isolation: Isolation;
  readonly sizeBytes: number;
  readonly batches: readonly RecordBatch[];
  /** An earlier read had gone past its start, so it has probably been read before. */
  readonly isRepeated: boolean;
  /** The position of the batch that was found last. */
  position: number;
}

/** `reading`: the local disk is about to deliver. `unavailable`: a bucket is being asked, or a read has failed. */
export type NoBatch = 'reading' | 'unavailable';

/** Limits the memory of all sources on a broker. The source that has not read for the longest time gives way first. */
export class WindowBudget {
  readonly limitBytes = 32 * 1024 * 1024;
  usedBytes = 0;
  readonly #bySource = new Map<BatchSource, number>();

  set(source: BatchSource, bytes: number): void {
    this.usedBytes += bytes - (this.#bySource.get(source) ?? 0);
    if (bytes === 0) this.#bySource.delete(source);
    else this.#bySource.set(source, bytes);
  }

  /** Windows go before copies, because each copy saves a read. */
  grow(source: BatchSource, bytes: number): void {
    this.set(source, 0);
    this.#makeRoom(bytes, (other) => other.dropWindowsBelow(Number.POSITIVE_INFINITY));
    this.#makeRoom(bytes, (other) => other.clear());
    this.set(source, bytes);
  }

  #makeRoom(bytes: number, shrink: (source: BatchSource) => void): void {
    for (const source of this.#bySource.keys()) {
      if (this.usedBytes + bytes <= this.limitBytes) break;
      shrink(source);
    }
  }
}

export interface BatchSourceOptions {
  readonly log: Pick<PartitionLog, 'read' | 'prepareRead' | 'localStartOffset'>;
  readonly timers: Timers;
  readonly budget: WindowBudget;
  readonly windowsMax: number;
  /** The offsets may be far apart, so a window is large only while reads follow each other. */
  readonly isScattered?: boolean;
  /** The offsets below `to` that will be asked for one by one after this one, in ascending order. */
  readonly neededAfter?: (offset: number, to: number, countMax: number) => readonly number[];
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
  readonly #copies = new Map<number, RecordBatch>();
  #copiesBytes = 0;
  /** Where the latest window ends. */
  #readTo = 0;
  /** The highest offset that any window has reached. */
  #readToMax = 0;
  /** The disk and the bucket each have one read at a time, so that local records do not wait for the bucket. */
  readonly #busy: Record<Tier, NoBatch | undefined> = { disk: undefined, bucket: undefined };

  constructor(options: BatchSourceOptions) {
    this.#options = options;
  }

  /** The records below this offset wait for the bucket, or for the retry of a failed read. */
  get availableFrom(): number {
    if (this.#busy.disk === 'unavailable') return Number.POSITIVE_INFINITY;
    return this.#busy.bucket === undefined ? 0 : this.#options.log.localStartOffset;
  }

  get hasRoomForCopies(): boolean {
    return this.#copiesBytes < COPIES.bytesMax;
  }

  /** Keeps a batch of one record until it is first asked for, which saves a read. */
  keepCopy(batch: RecordBatch): void {
    if (this.#copies.has(batch.baseOffset)) return;
    this.#copies.set(batch.baseOffset, batch);
    this.#copiesBytes += batch.sizeBytes + COPIES.overheadBytes;
    this.#options.budget.grow(this, this.#sizeBytes);
  }

  /** The batch that contains the offset, or else the next one. */
  batchAt(offset: number, isolation: Isolation): RecordBatch | NoBatch {
    const copy = this.#copies.get(offset);
    if (copy !== undefined) return this.#takeCopy(copy);
    const index = this.#windows.findIndex(
      (each) => each.from <= offset && offset < each.to && each.isolation === isolation,
    );
    if (index === -1) {
      const tier = offset < this.#options.log.localStartOffset ? 'bucket' : 'disk';
      if (this.#busy[tier] === undefined) this.#read(offset, isolation, tier);
      if (this.#busy[tier] !== undefined) return this.#busy[tier];
    } else if (index > 0) this.#windows.unshift(...this.#windows.splice(index, 1));
    const window = this.#windows[0]!;
    const { batches } = window;
    if (batches[window.position]!.baseOffset > offset) window.position = 0;
    while (batches[window.position]!.lastOffset < offset) window.position++;
    const batch = batches[window.position]!;
    if (window.isRepeated) this.#copyNeededAfter(offset, batch);
    return batch;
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
    this.#options.budget.grow(this, this.#sizeBytes);
    return unpacked;
  }

  clear(): void {
    if (this.#windows.length + this.#copies.size === 0) return;
    this.#copies.clear();
    this.#copiesBytes = 0;
    this.#setWindows([]);
  }

  dropWindowsBelow(offset: number): void {
    if (this.#windows.some(({ to }) => to <= offset)) this.#setWindows(this.#windows.filter(({ to }) => to > offset));
  }

  dropCopiesBelow(offset: number): void {
    for (const copy of this.#copies.values()) if (copy.baseOffset < offset) this.#takeCopy(copy);
  }

  get #sizeBytes(): number {
    return bytesOf(this.#windows) + this.#unpackedBytes + this.#copiesBytes;
  }

  /** Jobs that were added key by key need a batch for each key, and the windows cannot hold them all. */
  #copyNeededAfter(offset: number, batch: RecordBatch): void {
    const { bytesMax } = COPIES;
    const untilBytes = this.#copiesBytes + COPIES_OF_A_KEY.share * (bytesMax - this.#copiesBytes);
    for (const next of this.#options.neededAfter?.(offset, batch.lastOffset + 1, COPIES_OF_A_KEY.countMax) ?? []) {
      if (this.#copiesBytes >= untilBytes) break;
      const copy = this.#copies.has(next) ? undefined : this.unpack(batch)?.copyOf(next);
      if (copy !== undefined) this.keepCopy(copy);
    }
  }

  #takeCopy(copy: RecordBatch): RecordBatch {
    this.#copies.delete(copy.baseOffset);
    this.#copiesBytes -= copy.sizeBytes + COPIES.overheadBytes;
    this.#options.budget.set(this, this.#sizeBytes);
    return copy;
  }

  #read(offset: number, isolation: Isolation, tier: Tier): void {
    const { log, isScattered, onReady, fail } = this.#options;
    const isJump = isScattered && (offset < this.#readTo || offset > this.#readTo + SCATTERED.offsets);
    this.#busy[tier] = log.prepareRead(offset) ? 'unavailable' : 'reading';
    const read = log.read(offset, isJump ? SCATTERED.windowBytes : WINDOW_BYTES, true, isolation);
    if (!(read instanceof Promise)) return this.#keep(offset, isolation, tier, read);
    read
      .then((result) => this.#keep(offset, isolation, tier, result))
      .then(onReady)
      .catch(fail);
  }

  #keep(from: number, isolation: Isolation, tier: Tier, read: ReadResult): void {
    const { timers, budget, windowsMax, onReady } = this.#options;
    const batches = batchesOf(read, from);
    if (typeof batches === 'string') {
      this.#busy[tier] = 'unavailable';
      timers.after(RETRY_MS, () => {
        this.#busy[tier] = undefined;
        onReady();
      });
      return;
    }
    this.#busy[tier] = undefined;
    const window = {
      from,
      to: batches.at(-1)!.lastOffset + 1,
      isolation,
      sizeBytes: read.sizeBytes,
      batches,
      isRepeated: from < this.#readToMax,
      position: 0,
    };
    const kept = this.#windows.slice(0, windowsMax - 1);
    while (bytesOf(kept) > WINDOWS_BYTES_MAX) kept.pop();
    this.#readTo = window.to;
    this.#readToMax = Math.max(this.#readToMax, window.to);
    this.#setWindows([window, ...kept]);
    budget.grow(this, this.#sizeBytes);
  }

  #forget(batch: RecordBatch): void {
    this.#unpackedBytes -= this.#unpacked.get(batch)?.sizeBytes ?? 0;
    this.#unpacked.delete(batch);
  }

  #setWindows(windows: Window[]): void {
    for (const { batches } of this.#windows.filter((each) => !windows.includes(each)))
      for (const batch of batches) this.#forget(batch);
    this.#windows = windows;
    this.#options.budget.set(this, this.#sizeBytes);
  }
}

function bytesOf(windows: readonly Window[]): number {
  return windows.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
