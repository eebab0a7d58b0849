/**
 * Where the aborted transactions of a partition are, so that readers of committed records do without them. Applied state, and therefore the same on all replicas, whatever they have of the files.
 *
 * Each stays until the log start passes it, for a backup may have records that compaction removed here. There may be a million. So all but the latest are packed, and a checkpoint copies them as they are; a read unpacks the few that concern it.
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { AbortedRecords } from './aborted-records.ts';
import { type AbortedTransaction, PackedTransactions } from './packed-transactions.ts';

const PACKED_AT_A_TIME = 256;

export class AbortedTransactions {
  /** In the order of their ends, as all here. Arrays that lose something are replaced, so that a view keeps it. */
  #packed: readonly PackedTransactions[] = [];
  /** Behind the packed ones. None only if there are no packed ones either. */
  #latest: AbortedTransaction[] = [];

  /** Ends behind all others, or with the last one. */
  add(transaction: AbortedTransaction): void {
    if (this.#latest.length < PACKED_AT_A_TIME) {
      this.#latest.push(transaction);
      return;
    }
    this.#packed = [...this.#packed, PackedTransactions.of(this.#latest)];
    this.#latest = [transaction];
  }

  /** Nobody has records of those that end below `offset` any more. Packed ones go together. */
  forgetBelow(offset: number): void {
    if ((this.#packed[0]?.lastOffset ?? offset) < offset) {
      this.#packed = this.#packed.filter(({ lastOffset }) => lastOffset >= offset);
    }
    if ((this.#latest[0]?.lastOffset ?? offset) < offset) {
      this.#latest = this.#latest.filter(({ lastOffset }) => lastOffset >= offset);
    }
  }

  /** As they are now, whatever is forgotten later: for reads that take some time. */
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

  /** What they have in [from, to). */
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
