/**
 * The offset ranges of a partition's aborted transactions, for read_committed. This is replicated state.
 *
 * An entry stays until the log start passes it, because a backup may hold records that compaction removed here. There
 * may be a million, so all but the latest are packed. Checkpoints copy them as is, and reads unpack only what they
 * need.
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { AbortedRecords } from './aborted-records.ts';
import { type AbortedTransaction, PackedTransactions } from './packed-transactions.ts';

const PACKED_AT_A_TIME = 256;

export class AbortedTransactions {
  /** Ordered by last offset. Removals replace the arrays, so that views are unaffected. */
  #packed: readonly PackedTransactions[] = [];
  /** Follows `#packed`. Empty only if that is empty too. */
  #latest: AbortedTransaction[] = [];

  /** Last offsets must not decrease. */
  add(transaction: AbortedTransaction): void {
    if (this.#latest.length < PACKED_AT_A_TIME) {
      this.#latest.push(transaction);
      return;
    }
    this.#packed = [...this.#packed, PackedTransactions.of(this.#latest)];
    this.#latest = [transaction];
  }

  /** Drops transactions that end below `offset`. A packed block is dropped only as a whole. */
  forgetBelow(offset: number): void {
    if ((this.#packed[0]?.lastOffset ?? offset) < offset) {
      this.#packed = this.#packed.filter(({ lastOffset }) => lastOffset >= offset);
    }
    if ((this.#latest[0]?.lastOffset ?? offset) < offset) {
      this.#latest = this.#latest.filter(({ lastOffset }) => lastOffset >= offset);
    }
  }

  /** A view that is unaffected by {@link forgetBelow}, for asynchronous reads. */
  view(): AbortedTransactions {
    const view = new AbortedTransactions();
    view.#packed = this.#packed;
    view.#latest = this.#latest;
    return view;
  }

  *all(): Generator<AbortedTransaction> {
    for (const packed of this.#packed) yield* packed.unpack();
    yield* this.#latest;
  }

  /** The transactions that overlap [from, to). */
  within(from: number, to: number): AbortedRecords {
    const records = new AbortedRecords();
    const take = (transactions: readonly AbortedTransaction[]): void => {
      for (const each of transactions) if (each.lastOffset >= from && each.firstOffset < to) records.add(each);
    };
    // Most readers are near the end.
    let next = this.#packed.length;
    while (next > 0 && this.#packed[next - 1]!.lastOffset >= from) next--;
    for (; next < this.#packed.length; next++) {
      const packed = this.#packed[next]!;
      if (packed.firstOffset < to) take(packed.unpack());
    }
    take(this.#latest);
    return records;
  }

  encode(writer: ByteWriter): void {
    const latest = this.#latest.length === 0 ? [] : [PackedTransactions.of(this.#latest)];
    writer.int32(this.#packed.length + latest.length);
    for (const packed of [...this.#packed, ...latest]) packed.encode(writer);
  }

  static decode(reader: ByteReader): AbortedTransactions {
    const aborted = new AbortedTransactions();
    const packed = Array.from({ length: reader.int32() }, () => PackedTransactions.decode(reader));
    aborted.#latest = packed.pop()?.unpack() ?? [];
    aborted.#packed = packed;
    return aborted;
  }
}
