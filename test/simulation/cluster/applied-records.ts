/** Every record of every partition, including deleted ones, as the first replica applied it. */
import { RecordBatch } from '../../../src/kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../src/kafka-protocol/records.ts';
import { committedBatches } from './transactions/committed-batches.ts';

interface AppliedBatch {
  readonly baseOffset: number;
  readonly bytes: Uint8Array;
}

export class AppliedRecords {
  /** By group. */
  readonly #batches = new Map<number, AppliedBatch[]>();
  readonly #ends = new Map<number, number>();

  /** The caller reuses `bytes`. */
  add(groupId: number, baseOffset: number, bytes: Uint8Array): void {
    const batches = this.#batches.get(groupId) ?? [];
    this.#batches.set(groupId, batches);
    const batch = RecordBatch.at(bytes)!;
    batches.push({ baseOffset, bytes: bytes.slice(0, batch.sizeBytes) });
    this.#ends.set(groupId, baseOffset + batch.lastOffsetDelta + 1);
  }

  endOf(groupId: number): number {
    return this.#ends.get(groupId) ?? 0;
  }

  /** The committed ones, by offset. */
  recordsOf(groupId: number): Map<number, LogRecord> {
    const records = new Map<number, LogRecord>();
    const offsets = new Map(
      this.#batches.get(groupId)?.map(({ baseOffset, bytes }) => [RecordBatch.at(bytes)!, baseOffset]),
    );
    for (const batch of committedBatches([...offsets.keys()])) {
      const baseOffset = offsets.get(batch)!;
      for (const record of readRecords(batch)) records.set(baseOffset + record.offset - batch.baseOffset, record);
    }
    return records;
  }
}
