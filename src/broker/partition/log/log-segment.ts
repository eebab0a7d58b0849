/**
 * Metadata and sparse indexes of one segment, a `.log` file in Kafka's format. The batches are in the file up to {@link
 * writtenBytes}, and in the tail cache after that.
 */
import { assert } from '../../../std/assert.ts';
import { HoleMap, type MapDescription } from '../kept/hole-map.ts';
import type { FileUse } from './file-pool.ts';
import { OffsetIndex, TimeIndex } from './sparse-index.ts';

/** Indexes store offsets relative to the base offset, in 31 bits. */
const OFFSETS_MAX = 2 ** 31;

export interface SegmentDescription {
  readonly baseOffset: number;
  /** The offset after the last record. */
  readonly nextOffset: number;
  readonly sizeBytes: number;
  /** Entries in the index files. */
  readonly offsetIndexCount: number;
  readonly timeIndexCount: number;
  /** -1 if no record has one. */
  readonly maxTimestampMs: number;
  /** Last offset of the batch with the largest timestamp. */
  readonly maxTimestampOffset: number;
  /** Command time when the first batch was applied, -1 if unknown. */
  readonly createdTimeMs: number;
  /** See {@link LogSegment.gapsTo} and {@link LogSegment.generation}. Both default to 0. */
  readonly gapsTo?: number | undefined;
  readonly generation?: number | undefined;
  /** Absent if the `.log` file has all batches itself. */
  readonly holes?: MapDescription | undefined;
}

interface NewSegment {
  readonly baseOffset: number;
  readonly createdTimeMs: number;
  readonly gapsTo?: number;
  readonly generation?: number;
}

export class LogSegment {
  readonly baseOffset: number;
  readonly path: string;
  readonly logPath: string;
  /** Increases when the segment is rewritten, so that each version has its own file name. */
  readonly generation: number;
  /** Compaction may have left offset gaps below this offset. */
  gapsTo: number;
  nextOffset: number;
  sizeBytes: number;
  maxTimestampMs: number;
  maxTimestampOffset: number;
  createdTimeMs: number;
  offsetIndex: OffsetIndex;
  timeIndex: TimeIndex;
  writtenBytes: number;
  hasFile: boolean;
  /** Kept open from a write to the next sync. Otherwise a writeback error could be missed (PostgreSQL's fsyncgate). */
  unsynced: FileUse | undefined;
  unsyncedMap: FileUse | undefined;
  unsyncedBytes = 0;
  /** Set if batches were left in kept WAL segments. */
  holes: HoleMap | undefined;
  isSealed = false;
  /** No longer in the local log. Its files are removed once no checkpoint references them. */
  isDropped = false;
  /** The index files do not match the log. Lookups scan from the start until they are rebuilt. */
  isIndexDamaged = false;
  /** Where the last file read ended. Saves a sequential reader the index lookup. */
  readHint: { readonly baseOffset: number; readonly position: number } | undefined;
  #bytesSinceIndexEntry = 0;

  constructor(directory: string, from: SegmentDescription | NewSegment) {
    this.baseOffset = from.baseOffset;
    this.generation = from.generation ?? 0;
    this.gapsTo = from.gapsTo ?? 0;
    const suffix = this.generation === 0 ? '' : `.${this.generation}`;
    this.path = `${directory}/${String(from.baseOffset).padStart(20, '0')}${suffix}`;
    this.logPath = `${this.path}.log`;
    this.createdTimeMs = from.createdTimeMs;
    const known = 'sizeBytes' in from ? from : undefined;
    this.nextOffset = known?.nextOffset ?? from.baseOffset;
    this.sizeBytes = known?.sizeBytes ?? 0;
    this.writtenBytes = this.sizeBytes;
    this.hasFile = known !== undefined;
    this.holes = known?.holes && new HoleMap(this.path, known.holes);
    this.maxTimestampMs = known?.maxTimestampMs ?? -1;
    this.maxTimestampOffset = known?.maxTimestampOffset ?? -1;
    this.offsetIndex = new OffsetIndex(known?.offsetIndexCount ?? 0);
    this.timeIndex = new TimeIndex(known?.timeIndexCount ?? 0, this.maxTimestampMs);
  }

  /** Offsets from here on belong to another segment. */
  get offsetLimit(): number {
    return this.baseOffset + OFFSETS_MAX;
  }

  get offsetIndexPath(): string {
    return `${this.path}.index`;
  }

  get timeIndexPath(): string {
    return `${this.path}.timeindex`;
  }

  /** `nextOffset` is the offset after the batch's last record. */
  didAppend(sizeBytes: number, nextOffset: number, maxTimestampMs: number, indexIntervalBytes: number): void {
    assert(!this.isSealed, 'Cannot append to a sealed segment');
    if (maxTimestampMs > this.maxTimestampMs) {
      this.maxTimestampMs = maxTimestampMs;
      this.maxTimestampOffset = nextOffset - 1;
    }
    if (this.#bytesSinceIndexEntry > indexIntervalBytes) {
      this.offsetIndex.add(nextOffset - 1 - this.baseOffset, this.sizeBytes);
      this.#addTimeEntry();
      this.#bytesSinceIndexEntry = 0;
    }
    this.#bytesSinceIndexEntry += sizeBytes;
    this.sizeBytes += sizeBytes;
    this.nextOffset = nextOffset;
  }

  seal(): void {
    if (this.isSealed) return;
    this.#addTimeEntry();
    this.isSealed = true;
  }

  /** The index counts include unwritten entries. A checkpoint reduces them to the entries in the files. */
  describe(): SegmentDescription {
    return {
      baseOffset: this.baseOffset,
      nextOffset: this.nextOffset,
      sizeBytes: this.sizeBytes,
      offsetIndexCount: this.offsetIndex.count,
      timeIndexCount: this.timeIndex.count,
      maxTimestampMs: this.maxTimestampMs,
      maxTimestampOffset: this.maxTimestampOffset,
      createdTimeMs: this.createdTimeMs,
      ...(this.gapsTo === 0 ? {} : { gapsTo: this.gapsTo }),
      ...(this.generation === 0 ? {} : { generation: this.generation }),
      ...(this.holes === undefined ? {} : { holes: this.holes.describe() }),
    };
  }

  #addTimeEntry(): void {
    if (this.maxTimestampOffset >= 0) {
      this.timeIndex.add(this.maxTimestampMs, this.maxTimestampOffset - this.baseOffset);
    }
  }
}
