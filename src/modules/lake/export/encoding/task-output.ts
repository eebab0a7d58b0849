/**
 * What a task gives: a file for each value of the partition spec that its records have, and the rejects. A few small batches can hold a
 * lot of both, so there are limits; within them the memory is bounded too.
 */
import type { ParquetFile } from '../../../../parquet/assemble-file.ts';
import { type Column, leavesOf } from '../../../../parquet/columns.ts';
import { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { EncodedFile, EncodeResult, PartitionSpec, Reject } from '../encoder.ts';
import { pageCompression } from './page-codec.ts';
import { timeUnitOf } from './time-unit.ts';

/** Each file is an upload and a line in a manifest, and a producer can give every record another day. */
export const FILES_MAX = 1000;
/** Columns of all files together: each has its own buffers and pages. */
const FILE_COLUMNS_MAX = 50_000;
export const REJECTS_MAX = 100_000;
const REJECTED_BYTES_MAX = 128 * 2 ** 20;
/** Uncompressed bytes of records that may wait in pages. */
const WAITING_BYTES_MAX = 256 * 2 ** 20;

/** In a file: its partition values as JSON, for whoever merges it with others. */
export const PARTITION_KEY = 'flotilla.partition';

/** The task is beyond the limits, and half of it may not be. A task of one record never is. */
export class TaskTooLarge extends Error {
  override name = 'TaskTooLarge';
}

export interface TaskOutputOptions {
  readonly columns: readonly Column[];
  readonly sortedBy: readonly number[];
  readonly partitionSpec: PartitionSpec;
}

export class TaskOutput {
  readonly #options: TaskOutputOptions;
  readonly #filesMax: number;
  readonly #writers = new Map<number, ParquetWriter>();
  /** The last one: most records have the same unit of time as the one before. */
  #unit = Number.NaN;
  #writer: ParquetWriter | undefined;
  #waitingBytes = 0;
  readonly #rejects: Reject[] = [];
  #rejectedBytes = 0;

  constructor(options: TaskOutputOptions) {
    this.#options = options;
    const byColumns = Math.floor(FILE_COLUMNS_MAX / leavesOf(options.columns).length);
    this.#filesMax = Math.max(1, Math.min(FILES_MAX, byColumns));
  }

  /** The file of a record with this time. */
  fileFor(timestampMs: number): ParquetWriter {
    const unit = timeUnitOf(this.#options.partitionSpec, timestampMs);
    if (unit !== this.#unit || this.#writer === undefined) {
      this.#writer = this.#writers.get(unit) ?? this.#newFile(unit);
      this.#unit = unit;
    }
    return this.#writer;
  }

  /** Keeps copies of key, headers and value: they are views, behind which there may be much more. */
  reject({ key, headers, value, ...reject }: Reject): void {
    const sizeBytes = (key?.length ?? 0) + (headers?.length ?? 0) + (value?.length ?? 0);
    this.#rejectedBytes += sizeBytes;
    const isFull = this.#rejects.length === REJECTS_MAX || this.#rejectedBytes > REJECTED_BYTES_MAX;
    if (isFull && this.#rejects.length > 0) throw new TaskTooLarge();
    // One buffer, not three: there may be many, and each costs more than what is in it.
    const copy = new Uint8Array(sizeBytes);
    let at = 0;
    const keep = (bytes: Uint8Array | null): Uint8Array | null => {
      if (bytes === null) return null;
      copy.set(bytes, at);
      at += bytes.length;
      return copy.subarray(at - bytes.length, at);
    };
    this.#rejects.push({ ...reject, key: keep(key), headers: keep(headers), value: keep(value) });
  }

  /** To be called behind the records of a batch, with their uncompressed size. */
  endBatch(sizeBytes: number): void {
    this.#waitingBytes += sizeBytes;
    if (this.#waitingBytes < WAITING_BYTES_MAX) return;
    for (const writer of this.#writers.values()) writer.flush();
    this.#waitingBytes = 0;
  }

  finish(skipped: number): EncodeResult {
    const files = [...this.#writers].map(([unit, writer]) => encodedFile(writer.finish(), this.#partitionOf(unit)));
    return { kind: 'files', files, rejects: this.#rejects, skipped };
  }

  #newFile(unit: number): ParquetWriter {
    if (this.#writers.size === this.#filesMax) throw new TaskTooLarge();
    const { columns, sortedBy } = this.#options;
    const metadata = new Map([[PARTITION_KEY, JSON.stringify(this.#partitionOf(unit))]]);
    const writer = new ParquetWriter(columns, { compression: pageCompression, sortedBy, metadata });
    this.#writers.set(unit, writer);
    return writer;
  }

  #partitionOf(unit: number): readonly number[] {
    return this.#options.partitionSpec === 'none' ? [] : [unit];
  }
}

export function encodedFile(file: ParquetFile, partition: EncodedFile['partition']): EncodedFile {
  const { rowCount, ...facts } = file;
  return { ...facts, recordCount: rowCount, partition };
}
