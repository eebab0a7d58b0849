/**
 * Reads and verifies a segment's batches, for scrubbing, digests and checking repairs.
 *
 * Sealed segments are read with direct I/O, which checks the disk itself and leaves the page cache to consumers.
 * Corruption is returned, not thrown, so that the caller can repair it and resume at the same position.
 */
import { BLOCK_BYTES, type Disk, type DiskFile, isMissing, isUnreadable } from '../../../std/disk.ts';
import { STORED_BATCH_BYTES_MAX } from '../../../std/size-limits.ts';
import type { KeptFiles } from '../kept/kept-files.ts';
import { wholeLog } from '../kept/whole-log.ts';
import type { EpochTable } from '../log/epoch-table.ts';
import type { LogSegment } from '../log/log-segment.ts';
import { type PagePool, pageClassOf } from '../log/page-pool.ts';
import { type BatchStart, batchFlaw } from '../log/segment-reader.ts';
import { BATCH_HEADER_BYTES, storedNextOffset, storedSizeBytes } from '../log/stored-batch.ts';

const FILE_MISSING = 'the file is missing';

/** The start of the first corrupt batch. */
export interface SegmentFlaw {
  readonly offset: number;
  readonly position: number;
  readonly flaw: string;
  /** If true, the batches read earlier are gone too. */
  readonly isFileMissing: boolean;
}

export type ScanStep =
  /** Whole, intact batches, which are valid until the next step. */
  | { readonly kind: 'run'; readonly bytes: Uint8Array }
  | ({ readonly kind: 'flaw' } & SegmentFlaw)
  /** The limit was reached, or the segment left the log. */
  | { readonly kind: 'end' };

interface ScanOptions {
  readonly disk: Disk;
  readonly kept: KeptFiles;
  readonly readPages: PagePool;
  readonly windowBytes: number;
}

export class SegmentScan {
  readonly #disk: Disk;
  readonly #kept: KeptFiles;
  readonly #pool: PagePool;
  readonly #windowBytes: number;
  readonly #segment: LogSegment;
  readonly #epochs: () => EpochTable;
  readonly #limitBytes: number;
  readonly #toOffset: number;
  #position: number;
  #offset: number;
  #file: DiskFile | undefined;
  #page: Uint8Array | undefined;
  /** The last read hit the end of the file. */
  #isAtEnd = false;

  /** Scans from `start` to `toOffset` or the current end of the file. */
  constructor(
    { disk, kept, readPages, windowBytes }: ScanOptions,
    segment: LogSegment,
    epochs: () => EpochTable,
    start: BatchStart = { position: 0, baseOffset: segment.baseOffset },
    toOffset = Number.POSITIVE_INFINITY,
  ) {
    this.#disk = disk;
    this.#kept = kept;
    this.#pool = readPages;
    this.#windowBytes = windowBytes;
    this.#segment = segment;
    this.#epochs = epochs;
    this.#limitBytes = segment.writtenBytes;
    this.#toOffset = toOffset;
    this.#position = start.position;
    this.#offset = start.baseOffset;
  }

  /** Offset of the next batch. */
  get offset(): number {
    return this.#offset;
  }

  /** Where the next batch begins in the file. */
  get position(): number {
    return this.#position;
  }

  /** After a flaw, the next call rereads the same position. Rejects on disk errors other than corruption. */
  async next(): Promise<ScanStep> {
    if (this.#position >= this.#limitBytes || this.#offset >= this.#toOffset) return { kind: 'end' };
    let wanted = this.#windowBytes;
    for (;;) {
      const bytes = await this.#read(wanted);
      if (this.#segment.isDropped || this.#segment.holes?.isClosed) return { kind: 'end' };
      if (typeof bytes === 'string') return this.#flaw(bytes);
      const checked = this.#check(bytes);
      if (checked.end > 0) {
        this.#position += checked.end;
        this.#offset = checked.nextOffset;
        return { kind: 'run', bytes: bytes.subarray(0, checked.end) };
      }
      if (checked.flaw !== undefined) return this.#flaw(checked.flaw);
      wanted = checked.wanted;
    }
  }

  async close(): Promise<void> {
    this.#returnPage();
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  #returnPage(): void {
    if (this.#page !== undefined) this.#pool.giveBack(this.#page);
    this.#page = undefined;
  }

  /** Finds the intact prefix of `bytes`. It ends at a `flaw`, or at a batch that needs a window of `wanted` bytes. */
  #check(bytes: Uint8Array): { end: number; nextOffset: number; flaw: string | undefined; wanted: number } {
    const left = this.#limitBytes - this.#position;
    let end = 0;
    let nextOffset = this.#offset;
    while (nextOffset < this.#toOffset && end < left) {
      const isWhole = end + BATCH_HEADER_BYTES <= bytes.length;
      const sizeBytes = isWhole ? storedSizeBytes(bytes, end) : BATCH_HEADER_BYTES;
      if (sizeBytes < BATCH_HEADER_BYTES || sizeBytes > STORED_BATCH_BYTES_MAX || end + sizeBytes > left) {
        return { end, nextOffset, flaw: `batch length ${sizeBytes} is invalid`, wanted: 0 };
      }
      if (!isWhole || end + sizeBytes > bytes.length) {
        return { end, nextOffset, flaw: this.#isAtEnd ? 'the file ends early' : undefined, wanted: sizeBytes };
      }
      const expected = { offset: nextOffset, gapsTo: this.#segment.gapsTo };
      const flaw = batchFlaw(bytes, end, expected, this.#epochs());
      if (flaw !== undefined) return { end, nextOffset, flaw, wanted: 0 };
      nextOffset = storedNextOffset(bytes, end);
      end += sizeBytes;
    }
    return { end, nextOffset, flaw: undefined, wanted: 0 };
  }

  /** Reads up to `wanted` bytes at the current position. A string describes a failure. */
  async #read(wanted: number): Promise<Uint8Array | string> {
    const from = this.#position - (this.#position % BLOCK_BYTES);
    const to = Math.min(this.#limitBytes, this.#position + wanted);
    const length = Math.ceil((to - from) / BLOCK_BYTES) * BLOCK_BYTES;
    try {
      this.#file ??= await this.#disk.openFile(this.#segment.logPath, { direct: this.#segment.isSealed });
      this.#returnPage();
      this.#page = this.#pool.take(pageClassOf(length), length);
      const reader = wholeLog(this.#file, this.#segment.holes, this.#kept, { isDirect: true, pool: this.#pool });
      const bytes = this.#page.subarray(0, await reader.readInto(from, this.#page.subarray(0, length)));
      this.#isAtEnd = from + bytes.length < to;
      return bytes.subarray(this.#position - from, to - from);
    } catch (error) {
      if (isMissing(error)) return FILE_MISSING;
      if (isUnreadable(error)) return 'the disk cannot read it';
      throw error;
    }
  }

  async #flaw(flaw: string): Promise<ScanStep> {
    // A repair may create a new file.
    await this.close();
    const at = { offset: this.#offset, position: this.#position };
    return { kind: 'flaw', ...at, flaw, isFileMissing: flaw === FILE_MISSING };
  }
}
