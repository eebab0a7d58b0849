/**
 * Leaves out the records that a member has not acquired, in the form that compaction gives a batch. Otherwise a member
 * that takes ten records at a time would receive a batch of a thousand a hundred times.
 */
import { Codec, decompress } from '../../kafka-protocol/compression.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { RecordBatch, withRecords } from '../../kafka-protocol/record-batch.ts';
import { RecordCursor } from '../../kafka-protocol/record-cursor.ts';
import { encodeRecordBatch, recordAt } from '../../kafka-protocol/records.ts';
import type { OffsetRange } from '../../std/offset-range.ts';

/** A batch is decompressed on the event loop. One that expands further is sent whole. */
export const UNPACKED_BYTES_MAX = 16 * 1024 * 1024;

export class UnpackedBatch {
  /** The memory that it takes in addition to the batch. */
  readonly sizeBytes: number;
  readonly #batch: RecordBatch;
  readonly #records: Uint8Array;
  readonly #offsetDeltas: Int32Array;
  /** Where each record starts, and where the last one ends. */
  readonly #positions: Uint32Array;

  /** Undefined if the batch can only be sent whole. */
  static of(batch: RecordBatch): UnpackedBatch | undefined {
    try {
      // A new checksum must not vouch for corrupt bytes.
      return batch.isCrcValid() ? new UnpackedBatch(batch) : undefined;
    } catch (error) {
      if (error instanceof ProtocolError) return undefined;
      throw error;
    }
  }

  private constructor(batch: RecordBatch) {
    const { codec, records, recordCount } = batch;
    const isCompressed = codec !== Codec.none;
    this.#batch = batch;
    this.#records = isCompressed ? decompress(codec, records, UNPACKED_BYTES_MAX) : records;
    const cursor = new RecordCursor(this.#records, recordCount);
    this.#offsetDeltas = new Int32Array(recordCount);
    this.#positions = new Uint32Array(recordCount + 1);
    for (let lastDelta = -1; cursor.next(); lastDelta = cursor.offsetDelta) {
      if (cursor.offsetDelta <= lastDelta || cursor.offsetDelta > batch.lastOffsetDelta)
        throw new ProtocolError('The offsets of the records are out of order');
      this.#offsetDeltas[cursor.index] = cursor.offsetDelta;
      this.#positions[cursor.index + 1] = cursor.end;
    }
    this.sizeBytes = (isCompressed ? this.#records.length : 0) + 2 * this.#positions.byteLength;
  }

  /** A batch that has at least these records, and is not larger than the whole one. */
  trimmedTo(acquired: readonly OffsetRange[]): Uint8Array {
    const pieces: Uint8Array[] = [];
    let count = 0;
    let bytes = 0;
    for (const { from, to } of acquired) {
      const first = this.#indexOf(from);
      const end = this.#indexOf(to);
      pieces.push(this.#records.subarray(this.#positions[first], this.#positions[end]));
      count += end - first;
      bytes += pieces.at(-1)!.length;
    }
    if (count === 0 || bytes >= this.#batch.records.length) return this.#batch.bytes;
    return withRecords(this.#batch, Codec.none, pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces), count);
  }

  /** Undefined if the batch has no record at that offset. */
  copyOf(offset: number): RecordBatch | undefined {
    const index = this.#indexOf(offset);
    if (this.#offsetDeltas[index] !== offset - this.#batch.baseOffset) return undefined;
    const cursor = new RecordCursor(this.#records.subarray(this.#positions[index], this.#positions[index + 1]), 1);
    cursor.next();
    return copyOfRecord(this.#batch, cursor);
  }

  /** The first record at or after the offset. */
  #indexOf(offset: number): number {
    const delta = offset - this.#batch.baseOffset;
    let low = 0;
    for (let high = this.#offsetDeltas.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#offsetDeltas[middle]! < delta) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A batch of the cursor's record alone, which shares no memory with the original. */
export function copyOfRecord(batch: RecordBatch, cursor: RecordCursor): RecordBatch {
  const { leaderEpoch, isLogAppendTime } = batch;
  const record = recordAt(batch, cursor);
  return RecordBatch.at(encodeRecordBatch([record], { baseOffset: record.offset, leaderEpoch, isLogAppendTime }))!;
}
