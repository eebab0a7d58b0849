/**
 * The transactions of one partition: which are open, from which offset on, and which were aborted. Applied state, a pure function of the commands.
 *
 * What is written in a transaction is in the log at once, but nobody who reads committed records gets beyond the first open one: the last stable offset.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { ProducerStates } from '../producer-states.ts';
import type { CommittedTransactions, TransactionEnd } from '../transaction.ts';
import { AbortedTransactions } from './aborted-transactions.ts';

const NO_BYTES = new Uint8Array(0);
/** Three counts of nothing. */
const NOTHING_BYTES = 12;

/** What an end does to a partition. */
export type EndEffect =
  /** Nothing: it was applied before. */
  | 'repeated'
  /** Nothing was open, or no record was written. */
  | 'closed'
  /** A record at the given offset has to say so in the log. */
  | 'marked'
  /** A later transaction has ended what an earlier one left open: who decides about transactions never says that. */
  | 'impossible';

export class PartitionTransactions {
  readonly #producers: ProducerStates;
  /** Of open ones that have records, by producer, in the order of these offsets. */
  readonly #firstOffsets = new Map<number, number>();
  #aborted = new AbortedTransactions();
  #firstOpenOffset = Number.POSITIVE_INFINITY;

  constructor(producers: ProducerStates) {
    this.#producers = producers;
  }

  /** Where the first open transaction begins; infinity if none is open. */
  get firstOpenOffset(): number {
    return this.#firstOpenOffset;
  }

  get aborted(): AbortedTransactions {
    return this.#aborted;
  }

  /** Where the open transaction of a producer begins; undefined if none has records. */
  openOffsetOf(producerId: number): number | undefined {
    return this.#firstOffsets.get(producerId);
  }

  /** A record was written in a transaction. */
  didAppend(producerId: number, offset: number): void {
    if (this.#firstOffsets.has(producerId)) return;
    this.#firstOffsets.set(producerId, offset);
    this.#firstOpenOffset = Math.min(this.#firstOpenOffset, offset);
  }

  /** `at`: the entry that says so, and the log end. */
  end(
    end: TransactionEnd,
    at: { readonly index: number; readonly offset: number; readonly timeMs: number },
  ): { readonly effect: EndEffect; readonly wasOpen: boolean } {
    const { producerId, number, isCommitted } = end;
    const { openNumber, endedNumber } = this.#producers.transactionsOf(producerId);
    // With a higher one open it was applied before, and the producer forgotten since.
    if (number <= endedNumber || number < openNumber) return { effect: 'repeated', wasOpen: false };
    const wasOpen = openNumber === number;
    if (openNumber !== 0 && !wasOpen) return { effect: 'impossible', wasOpen };
    this.#producers.noteTransaction(end, at, { openNumber: 0, endedNumber: number, endedIndex: at.index });
    const firstOffset = this.#firstOffsets.get(producerId);
    if (firstOffset === undefined) return { effect: 'closed', wasOpen };
    this.#firstOffsets.delete(producerId);
    const [next = Number.POSITIVE_INFINITY] = this.#firstOffsets.values();
    this.#firstOpenOffset = next;
    if (!isCommitted) this.#aborted.add({ producerId, firstOffset, lastOffset: at.offset });
    return { effect: 'marked', wasOpen };
  }

  /** For a log that goes on in another cluster, where no marker will come. Gives the producers that committed. */
  endOpen(logEndOffset: number, committed: CommittedTransactions): ReadonlySet<number> {
    const isOpen = (producerId: number) =>
      this.#producers.transactionsOf(producerId).openNumber === committed.get(producerId);
    const committers = new Set([...committed.keys()].filter(isOpen));
    for (const [producerId, firstOffset] of this.#firstOffsets) {
      if (!committers.has(producerId)) this.#aborted.add({ producerId, firstOffset, lastOffset: logEndOffset - 1 });
    }
    this.#firstOffsets.clear();
    this.#firstOpenOffset = Number.POSITIVE_INFINITY;
    this.#producers.endTransactions();
    return committers;
  }

  /** Empty as long as there was no transaction. `producers`: others than those that were written with. */
  encode(producers = this.#producers): Uint8Array {
    const writer = new ByteWriter();
    producers.encodeTransactions(writer);
    writer.int32(this.#firstOffsets.size);
    for (const [producerId, offset] of this.#firstOffsets) {
      writer.int64(producerId);
      writer.int64(offset);
    }
    this.#aborted.encode(writer);
    const bytes = Buffer.concat(writer.finish());
    return bytes.length === NOTHING_BYTES ? NO_BYTES : bytes;
  }

  /** Completes `producers`, which were decoded before. */
  static decode(bytes: Uint8Array, producers: ProducerStates): PartitionTransactions {
    const transactions = new PartitionTransactions(producers);
    if (bytes.length === 0) return transactions;
    const reader = new ByteReader(bytes);
    producers.decodeTransactions(reader);
    for (let left = reader.int32(); left > 0; left--) transactions.didAppend(reader.int64(), reader.int64());
    transactions.#aborted = AbortedTransactions.decode(reader);
    return transactions;
  }
}
