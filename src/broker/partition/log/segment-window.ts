import { isUnreadable } from '../../../std/disk.ts';
import type { LogReader } from '../kept/whole-log.ts';
import type { LogSegment } from './log-segment.ts';
import { type PagePool, pageClassOf } from './page-pool.ts';
import { PartitionDamageError } from './partition-damage-error.ts';
import { BATCH_HEADER_BYTES, follows, storedBaseOffset, storedSizeBytes } from './stored-batch.ts';

const WINDOW_BYTES_MIN = 32 * 1024;
/** A read returns about this much at most, unless its first batch is larger. */
export const FILE_READ_BYTES = 1024 * 1024;
/** Roughly the distance from an index entry to the target batch. */
const SEEK_BYTES = 8 * 1024;

/** A run of whole batches. */
export interface SegmentRead {
  readonly bytes: Uint8Array;
  /** The offset after the last record. */
  readonly nextOffset: number;
  /** The position in the file after the last batch, if there is one. */
  readonly nextPosition?: number;
}

export interface UnverifiedRead {
  /** Undefined if the first batch is corrupt or too large. */
  verify(): SegmentRead | undefined;
}

/** The memory that a read of `maxBytes` takes. */
export function windowBytesFor(maxBytes: number): number {
  return Math.max(WINDOW_BYTES_MIN, Math.min(maxBytes, FILE_READ_BYTES) + SEEK_BYTES);
}

/** A sliding read window over a segment file. */
export class SegmentWindow {
  readonly limit: number;
  readonly gapsTo: number;
  bytes: Uint8Array = new Uint8Array(0);
  #position = 0;
  readonly #segment: LogSegment;
  readonly #file: LogReader;
  readonly #windowBytes: number;
  readonly #pool: PagePool | undefined;
  #page: Uint8Array | undefined;

  /** With a `pool`, {@link bytes} are valid only until the window moves or is released. */
  constructor(segment: LogSegment, file: LogReader, limit: number, maxBytes: number, pool?: PagePool) {
    this.#pool = pool;
    this.#segment = segment;
    this.#file = file;
    this.limit = limit;
    this.gapsTo = segment.gapsTo;
    this.#windowBytes = windowBytesFor(maxBytes);
  }

  /** Loads at least the header at `position`, and returns its index in {@link bytes}. It must follow `offset`. */
  async batch(position: number, offset: number): Promise<number> {
    const at = await this.batchOrFlaw(position);
    if (typeof at === 'string') throw this.damage(position, at);
    const baseOffset = storedBaseOffset(this.bytes, at);
    if (!follows(baseOffset, { offset, gapsTo: this.gapsTo })) {
      throw this.damage(position, `base offset is ${baseOffset} instead of ${offset}`);
    }
    return at;
  }

  async batchOrFlaw(position: number): Promise<number | string> {
    if (position + BATCH_HEADER_BYTES > this.limit) return 'the log ends inside a batch';
    let at = position - this.#position;
    if (at < 0 || at + BATCH_HEADER_BYTES > this.bytes.length) at = await this.load(position, BATCH_HEADER_BYTES);
    const sizeBytes = storedSizeBytes(this.bytes, at);
    if (this.bytes[at + 16] !== 2) return `magic is ${this.bytes[at + 16]}`;
    if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > this.limit)
      return `batch length ${sizeBytes} is invalid`;
    return at;
  }

  /** Moves the window to `position` and reads `atLeastBytes` or more. */
  async load(position: number, atLeastBytes: number): Promise<number> {
    const wanted = Math.min(this.limit - position, Math.max(atLeastBytes, this.#windowBytes));
    this.release();
    this.#page = this.#pool?.take(pageClassOf(wanted), wanted);
    let bytes = this.#page?.subarray(0, wanted);
    try {
      if (bytes === undefined) bytes = await this.#file.read(position, wanted);
      else bytes = bytes.subarray(0, await this.#file.readInto(position, bytes));
    } catch (error) {
      throw isUnreadable(error) ? this.damage(position, 'the disk cannot read it') : error;
    }
    if (bytes.length < wanted) throw this.damage(position, `the file ends ${wanted - bytes.length} bytes early`);
    this.bytes = bytes;
    this.#position = position;
    return 0;
  }

  release(): void {
    if (this.#page !== undefined) this.#pool?.giveBack(this.#page);
    this.#page = undefined;
  }

  damage(position: number, flaw: string): PartitionDamageError {
    return new PartitionDamageError(this.#segment.logPath, `at position ${position}, ${flaw}`);
  }
}
