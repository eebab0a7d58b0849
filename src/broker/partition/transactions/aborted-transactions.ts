/**
 * The offset ranges of a partition's aborted transactions, for read_committed. This is replicated state.
 *
 * The state has the recent ones, and links to the blocks in the log that have the others (`abort-block.ts`). Blocks take
 * over links too, so the state grows only with the logarithm of their number. A link stays until the log start passes
 * it, because a backup may hold records that compaction removed here.
 *
 *     bytes = [-1 int32 | links, if there are any] | count int32 × packed-transactions.ts
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { type AbortBlock, type BlockLink, linkTo, readLinks, writeLinks } from './abort-block.ts';
import { AbortedRecords } from './aborted-records.ts';
import { type AbortedTransaction, overlaps, PackedTransactions } from './packed-transactions.ts';

const PACKED_AT_A_TIME = 256;
const HAS_LINKS = -1;

export class AbortedTransactions {
  /** Ordered by last offset. Removals replace the arrays, so that views are unaffected. */
  #links: readonly BlockLink[] = [];
  /** Follows `#links`. An old state may have thousands, and each later marker carries one off. */
  #packed: readonly PackedTransactions[] = [];
  /** Follows `#packed`. Empty only if that is empty too. */
  #latest: AbortedTransaction[] = [];

  get links(): readonly BlockLink[] {
    return this.#links;
  }

  /** Last offsets must not decrease. */
  add(transaction: AbortedTransaction, blockSize = PACKED_AT_A_TIME): void {
    if (this.#latest.length < blockSize) {
      this.#latest.push(transaction);
      return;
    }
    this.#packed = [...this.#packed, PackedTransactions.of(this.#latest)];
    this.#latest = [transaction];
  }

  /** Replaces the oldest full block by a link, if there is one. The marker at `markerOffset` must carry the result. */
  moveToLog(markerOffset: number, blockSize: number): AbortBlock | undefined {
    const transactions = this.#packed[0];
    if (transactions === undefined) return undefined;
    const height = this.#links.at(-1)?.height;
    const equals = this.#links.slice(this.#links.findLastIndex((link) => link.height !== height) + 1);
    const block = { links: equals.length >= Math.max(2, Math.sqrt(blockSize)) ? equals : [], transactions };
    this.#links = [...this.#links.slice(0, this.#links.length - block.links.length), linkTo(block, markerOffset)];
    this.#packed = this.#packed.slice(1);
    return block;
  }

  /** Drops transactions that end below `offset`. A packed block is dropped only as a whole. */
  forgetBelow(offset: number): void {
    this.#links = endingFrom(this.#links, offset);
    this.#packed = endingFrom(this.#packed, offset);
    this.#latest = endingFrom(this.#latest, offset);
  }

  /** A view that is unaffected by {@link forgetBelow} and {@link moveToLog}, for asynchronous reads. */
  view(): AbortedTransactions {
    const view = new AbortedTransactions();
    view.#links = this.#links;
    view.#packed = this.#packed;
    view.#latest = this.#latest;
    return view;
  }

  /** Those that are in the state. */
  *recent(): Generator<AbortedTransaction> {
    for (const packed of this.#packed) yield* packed.unpack();
    yield* this.#latest;
  }

  /** Whether blocks in the log describe [from, to), so that it needs an `AbortLookup`. */
  hasLinksWithin(from: number, to: number): boolean {
    return this.#links.some((link) => overlaps(link, from, to));
  }

  /** The transactions in the state that overlap [from, to). They are added to `records`, which has earlier ones. */
  recentWithin(from: number, to: number, records = new AbortedRecords()): AbortedRecords {
    // Most readers are near the end.
    let next = this.#packed.length;
    while (next > 0 && this.#packed[next - 1]!.lastOffset >= from) next--;
    for (; next < this.#packed.length; next++) {
      const packed = this.#packed[next]!;
      if (packed.firstOffset < to) records.addWithin(packed.unpack(), from, to);
    }
    records.addWithin(this.#latest, from, to);
    return records;
  }

  encode(writer: ByteWriter): void {
    if (this.#links.length > 0) {
      writer.int32(HAS_LINKS);
      writeLinks(writer, this.#links);
    }
    const latest = this.#latest.length === 0 ? [] : [PackedTransactions.of(this.#latest)];
    writer.int32(this.#packed.length + latest.length);
    for (const packed of [...this.#packed, ...latest]) packed.encode(writer);
  }

  static decode(reader: ByteReader): AbortedTransactions {
    const aborted = new AbortedTransactions();
    let length = reader.int32();
    if (length === HAS_LINKS) {
      aborted.#links = readLinks(reader);
      length = reader.int32();
    }
    const packed = Array.from({ length }, () => PackedTransactions.decode(reader));
    aborted.#latest = packed.pop()?.unpack() ?? [];
    aborted.#packed = packed;
    return aborted;
  }
}

function endingFrom<Span extends { readonly lastOffset: number }>(spans: readonly Span[], offset: number): Span[] {
  return spans.filter(({ lastOffset }) => lastOffset >= offset);
}
