/**
 * A partition's open and aborted transactions, as a pure function of the applied commands. Transactional records are
 * appended immediately, and the first open transaction sets the last stable offset.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { ProducerStates } from '../producers/producer-states.ts';
import type { CommittedTransactions, TransactionEnd } from '../transaction.ts';
import type { AbortBlock } from './abort-block.ts';
import { AbortedTransactions } from './aborted-transactions.ts';
import type { EndRules } from './transaction-command.ts';

const NO_BYTES = new Uint8Array(0);
/** The size of an empty state: three int32 counts of zero. */
const NOTHING_BYTES = 12;

export type EndEffect =
  /** Already applied. */
  | 'repeated'
  /** Nothing was open, or no record was written. */
  | 'closed'
  /** The caller must append a marker, which carries the block if there is one. */
  | 'marked'
  /** An earlier transaction is still open. A correct coordinator never causes this. */
  | 'impossible';

interface EndedTransactions {
  /** The producers whose transactions were committed. */
  readonly committers: ReadonlySet<number>;
  /** The first offset of the others, or the end of the log. */
  readonly abortedFrom: number;
}

export class PartitionTransactions {
  readonly #producers: ProducerStates;
  /** The first offset of each producer's open transaction, in ascending order. */
  readonly #firstOffsets = new Map<number, number>();
  #aborted = new AbortedTransactions();
  #firstOpenOffset = Number.POSITIVE_INFINITY;

  constructor(producers: ProducerStates) {
    this.#producers = producers;
  }

  /** Infinity if no open transaction has records. */
  get firstOpenOffset(): number {
    return this.#firstOpenOffset;
  }

  get aborted(): AbortedTransactions {
    return this.#aborted;
  }

  /** Undefined unless the producer has an open transaction with records. */
  openOffsetOf(producerId: number): number | undefined {
    return this.#firstOffsets.get(producerId);
  }

  /** Call for each transactional batch. */
  didAppend(producerId: number, offset: number): void {
    if (this.#firstOffsets.has(producerId)) return;
    this.#firstOffsets.set(producerId, offset);
    this.#firstOpenOffset = Math.min(this.#firstOpenOffset, offset);
  }

  /** `at` has the entry's index and the log end offset. */
  end(
    end: TransactionEnd,
    at: { readonly index: number; readonly offset: number; readonly timeMs: number },
    { keepsTerms = false, blockSize }: EndRules = {},
  ): { readonly effect: EndEffect; readonly wasOpen: boolean; readonly block?: AbortBlock | undefined } {
    const { producerId, number, isCommitted } = end;
    const { openNumber, endedNumber } = this.#producers.transactionsOf(producerId);
    // If a later transaction is open, this end was applied earlier and the producer has expired in between.
    if (number <= endedNumber || number < openNumber) return { effect: 'repeated', wasOpen: false };
    const wasOpen = openNumber === number;
    if (openNumber !== 0 && !wasOpen) return { effect: 'impossible', wasOpen };
    const coordinatorTerm = keepsTerms ? end.coordinatorTerm : -1;
    this.#producers.noteTransaction(end, at, {
      openNumber: 0,
      endedNumber: number,
      endedIndex: at.index,
      coordinatorTerm,
    });
    const firstOffset = this.#firstOffsets.get(producerId);
    if (firstOffset === undefined) return { effect: 'closed', wasOpen };
    this.#firstOffsets.delete(producerId);
    const [next = Number.POSITIVE_INFINITY] = this.#firstOffsets.values();
    this.#firstOpenOffset = next;
    if (!isCommitted) this.#aborted.add({ producerId, firstOffset, lastOffset: at.offset }, blockSize);
    const block = blockSize === undefined ? undefined : this.#aborted.moveToLog(at.offset, blockSize);
    return { effect: 'marked', wasOpen, block };
  }

  /** Ends all open transactions for a restore, where no markers will arrive. */
  endOpen(logEndOffset: number, committed: CommittedTransactions): EndedTransactions {
    const isOpen = (producerId: number) =>
      this.#producers.transactionsOf(producerId).openNumber === committed.get(producerId);
    const committers = new Set([...committed.keys()].filter(isOpen));
    let abortedFrom = logEndOffset;
    for (const [producerId, firstOffset] of this.#firstOffsets) {
      if (committers.has(producerId)) continue;
      this.#aborted.add({ producerId, firstOffset, lastOffset: logEndOffset - 1 });
      abortedFrom = Math.min(abortedFrom, firstOffset);
    }
    this.#firstOffsets.clear();
    this.#firstOpenOffset = Number.POSITIVE_INFINITY;
    this.#producers.endTransactions();
    return { committers, abortedFrom };
  }

  /** Empty if there is no transaction state. A restore may substitute other `producers`. */
  encode(producers = this.#producers): Uint8Array {
    const writer = new ByteWriter();
    producers.encodeTransactions(writer);
    writer.int32(this.#firstOffsets.size);
    for (const [producerId, offset] of this.#firstOffsets) {
      writer.int64(producerId);
      writer.int64(offset);
    }
    this.#aborted.encode(writer);
    producers.encodeCoordinatorTerms(writer);
    const bytes = Buffer.concat(writer.finish());
    return bytes.length === NOTHING_BYTES ? NO_BYTES : bytes;
  }

  /** Also adds the transaction fields to `producers`. */
  static decode(bytes: Uint8Array, producers: ProducerStates): PartitionTransactions {
    const transactions = new PartitionTransactions(producers);
    if (bytes.length === 0) return transactions;
    const reader = new ByteReader(bytes);
    producers.decodeTransactions(reader);
    for (let left = reader.int32(); left > 0; left--) transactions.didAppend(reader.int64(), reader.int64());
    transactions.#aborted = AbortedTransactions.decode(reader);
    if (reader.remaining > 0) producers.decodeCoordinatorTerms(reader);
    return transactions;
  }
}
