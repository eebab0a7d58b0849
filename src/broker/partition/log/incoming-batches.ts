/** Verifies batches from a leader or backup and writes them to new segments, which the log adopts afterwards. */

import { CatchUpDataError } from '../../../raft/catch-up-data-error.ts';
import { fillerBatch } from './filler-batch.ts';
import { LogSegment } from './log-segment.ts';
import type { PartitionResources } from './partition-resources.ts';
import type { SegmentedLog } from './segmented-log.ts';
import {
  BATCH_HEADER_BYTES,
  storedBaseOffset,
  storedBatchFlaw,
  storedLeaderEpoch,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from './stored-batch.ts';

export interface IncomingBatchesOptions {
  /** The first batch's base offset. */
  readonly fromOffset: number;
  /** Compaction may have left gaps below this offset. Defaults to the log's value. */
  readonly gapsTo?: number;
  /** Batches that end after this offset are ignored. */
  readonly toOffset?: number;
  /** Batches below this offset are already in the log. Defaults to 0. */
  knownTo?(): number;
  /** Written segments that end at `knownTo`. The last is continued, and new ones are added to this list. */
  readonly segments?: LogSegment[];
}

export class NoRoomError extends CatchUpDataError {
  constructor(freeBytes: number) {
    super(`Not enough disk space for the snapshot: ${freeBytes} bytes are free`);
  }
}

export class IncomingBatches {
  readonly segments: LogSegment[];
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  readonly #toOffset: number;
  readonly #knownTo: () => number;
  readonly #gapsTo: number;
  #nextOffset: number;
  /** An incomplete batch that continues in the next piece. */
  #partial: Uint8Array = new Uint8Array(0);
  #unwritten: Uint8Array[] = [];
  #unwrittenBytes = 0;

  constructor(resources: PartitionResources, log: SegmentedLog, options: IncomingBatchesOptions) {
    this.#resources = resources;
    this.#log = log;
    this.#nextOffset = options.fromOffset;
    this.#gapsTo = options.gapsTo ?? log.gapsTo;
    this.#toOffset = options.toOffset ?? Number.POSITIVE_INFINITY;
    this.#knownTo = options.knownTo?.bind(options) ?? (() => 0);
    this.segments = options.segments ?? [];
    const last = this.segments.at(-1);
    if (last !== undefined && last.baseOffset < this.#gapsTo) last.gapsTo = Math.max(last.gapsTo, this.#gapsTo);
  }

  get nextOffset(): number {
    return this.#nextOffset;
  }

  get isWhole(): boolean {
    return this.#partial.length === 0;
  }

  /** Pieces may split batches. Rejects with a {@link CatchUpDataError} if a batch is corrupt or out of order. */
  async take(piece: Uint8Array): Promise<void> {
    const bytes = this.#partial.length === 0 ? piece : Buffer.concat([this.#partial, piece]);
    let at = 0;
    while (bytes.length - at >= BATCH_HEADER_BYTES) {
      const sizeBytes = storedSizeBytes(bytes, at);
      if (sizeBytes < BATCH_HEADER_BYTES)
        throw new CatchUpDataError(`The snapshot has a batch with an invalid size of ${sizeBytes} bytes`);
      if (at + sizeBytes > bytes.length) break;
      await this.#takeBatch(bytes, at, sizeBytes);
      at += sizeBytes;
    }
    this.#partial = bytes.subarray(at);
  }

  /** Extends the segments over a compaction gap, so that their offset ranges stay contiguous. */
  async skipTo(offset: number): Promise<void> {
    if (offset <= this.#nextOffset) return;
    if (offset > this.#gapsTo) {
      throw new CatchUpDataError(`The snapshot continues at offset ${offset} instead of ${this.#nextOffset}`);
    }
    for (let from = Math.max(this.#nextOffset, this.#knownTo()); from < offset;) {
      const last = this.segments.at(-1);
      const segment = last !== undefined && from < last.offsetLimit ? last : await this.#begin(from);
      from = Math.min(offset, segment.offsetLimit);
      segment.nextOffset = from;
    }
    this.#nextOffset = offset;
  }

  async write(): Promise<void> {
    const segment = this.segments.at(-1);
    if (segment === undefined || (this.#unwritten.length === 0 && segment.hasFile)) return;
    await this.#checkSpace();
    try {
      await this.#log.files.appendToSegment(segment, this.#unwritten);
    } catch (error) {
      // A write error must stop the broker, not just fail the transfer.
      this.#resources.onFailure(error as Error);
      throw error;
    }
    segment.writtenBytes += this.#unwrittenBytes;
    this.#unwritten = [];
    this.#unwrittenBytes = 0;
  }

  async #takeBatch(bytes: Uint8Array, at: number, sizeBytes: number): Promise<void> {
    const flaw = storedBatchFlaw(bytes, at, bytes.length);
    if (flaw !== undefined) throw new CatchUpDataError(`The snapshot has a corrupt batch: ${flaw}`);
    const baseOffset = storedBaseOffset(bytes, at);
    if (baseOffset < this.#nextOffset) {
      throw new CatchUpDataError(`The snapshot goes back to offset ${baseOffset} from ${this.#nextOffset}`);
    }
    const nextOffset = storedNextOffset(bytes, at);
    if (nextOffset > this.#toOffset) return;
    await this.skipTo(baseOffset);
    this.#nextOffset = nextOffset;
    if (nextOffset <= this.#knownTo()) return;
    if (baseOffset >= this.#knownTo()) return this.#append(bytes.subarray(at, at + sizeBytes));
    // An earlier leader had compacted the end of this batch away. The log may end there, so some batch must too.
    if (nextOffset > this.#gapsTo) throw new CatchUpDataError(`The snapshot has offset ${baseOffset} twice`);
    await this.#append(fillerBatch(nextOffset - 1, nextOffset, storedLeaderEpoch(bytes, at)));
  }

  async #append(batch: Uint8Array): Promise<void> {
    const [baseOffset, nextOffset, sizeBytes] = [storedBaseOffset(batch, 0), storedNextOffset(batch, 0), batch.length];
    const { segmentBytes, indexIntervalBytes } = this.#log.settings;
    let segment = this.segments.at(-1);
    const isFull = segment !== undefined && segment.sizeBytes + sizeBytes > segmentBytes && segment.sizeBytes > 0;
    if (segment === undefined || isFull || nextOffset > segment.offsetLimit) segment = await this.#begin(baseOffset);
    segment.didAppend(sizeBytes, nextOffset, storedMaxTimestampMs(batch, 0), indexIntervalBytes);
    this.#unwritten.push(batch);
    this.#unwrittenBytes += sizeBytes;
    const { budgets } = this.#resources;
    if (this.#unwrittenBytes < budgets.copyWriteBytes) return;
    budgets.filled('copyWriteBytes');
    await this.write();
  }

  async #begin(baseOffset: number): Promise<LogSegment> {
    await this.write();
    const last = this.segments.at(-1);
    // Only a filler can leave a gap before it.
    if (last !== undefined) last.nextOffset = baseOffset;
    last?.seal();
    const gapsTo = baseOffset < this.#gapsTo ? this.#gapsTo : 0;
    const segment = new LogSegment(this.#log.directory, { baseOffset, createdTimeMs: -1, gapsTo });
    this.segments.push(segment);
    return segment;
  }

  async #checkSpace(): Promise<void> {
    const { disk, catchUpFreeBytesMin } = this.#resources;
    if (catchUpFreeBytesMin === 0) return;
    const { freeBytes } = await disk.space();
    if (freeBytes < catchUpFreeBytesMin + this.#unwrittenBytes) throw new NoRoomError(freeBytes);
  }
}
