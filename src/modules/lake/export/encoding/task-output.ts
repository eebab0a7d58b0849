/**
 * Collects a task's output: one file per table partition, and the rejects. A few small batches can produce many of
 * both, so limits bound the memory.
 */

import type { ParquetFile } from '../../../../parquet/assemble-file.ts';
import { type Column, leavesOf } from '../../../../parquet/columns.ts';
import { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { EncodedFile, EncodeResult, PartitionSpec, Reject } from '../encoder.ts';
import { pageCompression } from './page-codec.ts';
import { timeUnitOf } from './time-unit.ts';
import type { Walked } from './walk-records.ts';

/** Each file costs an upload and a manifest entry, and a producer can give every record a different day. */
export const FILES_MAX = 1000;
/** Summed over all files, because each column has its own buffers and pages. */
const FILE_COLUMNS_MAX = 50_000;
export const REJECTS_MAX = 100_000;
const REJECTED_BYTES_MAX = 128 * 2 ** 20;
/** Uncompressed bytes that may be buffered in pages. */
const WAITING_BYTES_MAX = 256 * 2 ** 20;

/** The file metadata key for its partition values as JSON, which merges need. */
export const PARTITION_KEY = 'flotilla.partition';

/** The task exceeds a limit and must be split. A single record never does. */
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
  readonly #writers = new Map<number | null, ParquetWriter>();
  /** The last time unit and its writer. Most records have the same unit as their predecessor. */
  #unit: number | null = null;
  #writer: ParquetWriter | undefined;
  #waitingBytes = 0;
  readonly #rejects: Reject[] = [];
  #rejectedBytes = 0;

  constructor(options: TaskOutputOptions) {
    this.#options = options;
    const byColumns = Math.floor(FILE_COLUMNS_MAX / leavesOf(options.columns).length);
    this.#filesMax = Math.max(1, Math.min(FILES_MAX, byColumns));
  }

  /** Rows without a time have a partition of their own. */
  fileFor(timestampMs: number | null): ParquetWriter {
    const unit = timestampMs === null ? null : timeUnitOf(this.#options.partitionSpec, timestampMs);
    if (unit !== this.#unit || this.#writer === undefined) {
      this.#writer = this.#writers.get(unit) ?? this.#newFile(unit);
      this.#unit = unit;
    }
    return this.#writer;
  }

  /** Copies the key, headers and value, which may be views of a much larger buffer. */
  reject({ key, headers, value, ...reject }: Reject): void {
    const sizeBytes = (key?.length ?? 0) + (headers?.length ?? 0) + (value?.length ?? 0);
    this.#rejectedBytes += sizeBytes;
    const isFull = this.#rejects.length === REJECTS_MAX || this.#rejectedBytes > REJECTED_BYTES_MAX;
    if (isFull && this.#rejects.length > 0) throw new TaskTooLarge();
    // One buffer instead of three, because the overhead of each usually exceeds its content.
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

  /** Call it after the records of a batch, with their uncompressed size. */
  endBatch(sizeBytes: number): void {
    this.#waitingBytes += sizeBytes;
    if (this.#waitingBytes < WAITING_BYTES_MAX) return;
    for (const writer of this.#writers.values()) writer.flush();
    this.#waitingBytes = 0;
  }

  finish(walked: Walked): EncodeResult {
    const files = [...this.#writers].map(([unit, writer]) => encodedFile(writer.finish(), this.#partitionOf(unit)));
    return { kind: 'files', files, rejects: this.#rejects, ...walked };
  }

  #newFile(unit: number | null): ParquetWriter {
    if (this.#writers.size === this.#filesMax) throw new TaskTooLarge();
    const { columns, sortedBy } = this.#options;
    const metadata = new Map([[PARTITION_KEY, JSON.stringify(this.#partitionOf(unit))]]);
    const writer = new ParquetWriter(columns, { compression: pageCompression, sortedBy, metadata });
    this.#writers.set(unit, writer);
    return writer;
  }

  #partitionOf(unit: number | null): EncodedFile['partition'] {
    return this.#options.partitionSpec === 'none' ? [] : [unit];
  }
}

export function encodedFile(file: ParquetFile, partition: EncodedFile['partition']): EncodedFile {
  const { rowCount, ...facts } = file;
  return { ...facts, recordCount: rowCount, partition };
}
