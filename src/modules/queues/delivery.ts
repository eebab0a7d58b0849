import { OffsetRanges, sizeOf, type ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { BatchSource } from './batch-source.ts';
import { UNPACKED_BYTES_MAX } from './unpacked-batch.ts';

type Unpacker = Pick<BatchSource, 'unpack'>;

/** What one fetch may still take, from all of its partitions. */
export class FetchLimit {
  /** The fetch waits for a read from the local disk, and starts no other. */
  isReading = false;
  #recordsMax: number;
  #bytesLeft: number;
  #isExact: boolean;
  #taken = 0;

  /** Unless `isExact`, the last batch is taken whole. */
  constructor(recordsMax: number, bytesMax: number, isExact: boolean) {
    this.#recordsMax = recordsMax;
    this.#bytesLeft = bytesMax;
    this.#isExact = isExact;
  }

  get isOpen(): boolean {
    return !this.isReading && this.#taken < this.#recordsMax;
  }

  /** Returns how many of the `wanted` records fit. The first batch fits whatever its size. */
  take(wanted: number, bytes: number, recordsPerFetch: number): number {
    this.#recordsMax = Math.min(this.#recordsMax, recordsPerFetch);
    this.#isExact ||= Number.isFinite(recordsPerFetch);
    if (this.#taken > 0 && bytes > this.#bytesLeft) this.#recordsMax = 0;
    if (!this.isOpen) return 0;
    const count = this.#isExact ? Math.min(wanted, this.#recordsMax - this.#taken) : wanted;
    this.#taken += count;
    this.#bytesLeft -= bytes;
    return count;
  }
}

/** The records of one partition that are on their way to a member. */
export class Delivery {
  readonly memberId: string;
  readonly isForWorker: boolean;
  /** It consists of one suspect. */
  isSuspect = false;
  /** The result of storing its lease, if it has one. */
  lease: Promise<ErrorCode> | undefined;
  /** With the number of earlier deliveries. */
  readonly #ranges = new OffsetRanges<number>();
  /** A whole batch replaces the copies of its single records. */
  readonly #batches = new OffsetRanges<{ readonly batch: RecordBatch; readonly source: Unpacker }>();

  constructor(memberId: string, isForWorker = false) {
    this.isForWorker = isForWorker;
    this.memberId = memberId;
  }

  get ranges(): readonly ValuedRange<number>[] {
    return this.#ranges.all;
  }

  get size(): number {
    return this.#ranges.size;
  }

  has({ baseOffset, lastOffset }: RecordBatch): boolean {
    const known = this.#batches.firstFrom(baseOffset);
    return known?.from === baseOffset && known.to > lastOffset;
  }

  add(span: OffsetRange, deliveries: number, batch: RecordBatch, source: Unpacker): void {
    this.#ranges.set(span, deliveries);
    if (!this.has(batch)) this.#batches.set({ from: batch.baseOffset, to: batch.lastOffset + 1 }, { batch, source });
  }

  /** The member gets their records all the same, and passes over them. */
  withdraw(spans: readonly OffsetRange[]): void {
    for (const span of spans) this.#ranges.take(span);
  }

  records(): Uint8Array[] {
    let unpackedBytes = 0;
    return this.#batches.all.map(({ value: { batch, source } }) => {
      const acquired = this.#ranges.within({ from: batch.baseOffset, to: batch.lastOffset + 1 });
      if (2 * sizeOf(acquired) > batch.recordCount || unpackedBytes >= UNPACKED_BYTES_MAX) return batch.bytes;
      const unpacked = source.unpack(batch);
      unpackedBytes += unpacked?.sizeBytes ?? UNPACKED_BYTES_MAX;
      return unpacked?.trimmedTo(acquired) ?? batch.bytes;
    });
  }
}
