import {
  type OffsetRange,
  OffsetRanges,
  type OffsetSpan,
  sizeOf,
} from '../../broker/partition/shares/offset-ranges.ts';
import type { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { trimBatch } from './trim-batch.ts';

/** What one fetch may still take, from all of its partitions. */
export class Allowance {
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
  take(wanted: number, bytes: number, lotSize: number): number {
    this.#recordsMax = Math.min(this.#recordsMax, lotSize);
    this.#isExact ||= Number.isFinite(lotSize);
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
  /** With the number of earlier deliveries. */
  readonly #ranges = new OffsetRanges<number>();
  readonly #batches: RecordBatch[] = [];

  get ranges(): readonly OffsetRange<number>[] {
    return this.#ranges.all;
  }

  get size(): number {
    return this.#ranges.size;
  }

  /** Batches are added in ascending order. */
  has({ baseOffset }: RecordBatch): boolean {
    return this.#batches.at(-1)?.baseOffset === baseOffset;
  }

  add(span: OffsetSpan, deliveries: number, batch: RecordBatch): void {
    this.#ranges.set(span, deliveries);
    if (!this.has(batch)) this.#batches.push(batch);
  }

  records(): Uint8Array[] {
    return this.#batches.map((batch) => {
      const acquired = this.#ranges.within({ from: batch.baseOffset, to: batch.lastOffset + 1 });
      return trimBatch(batch, acquired, sizeOf(acquired));
    });
  }
}
