/** Which records in one part of the log belong to aborted transactions. */
import { storedBaseOffset, storedIsTransactional, storedProducerId } from '../log/stored-batch.ts';
import { type AbortedTransaction, overlaps } from './packed-transactions.ts';

export class AbortedRecords {
  /** Each producer's transactions, in offset order. */
  readonly #byProducer = new Map<number, AbortedTransaction[]>();

  get isEmpty(): boolean {
    return this.#byProducer.size === 0;
  }

  /** The earliest transaction's first offset, or Infinity. */
  get firstOffset(): number {
    return Math.min(...Array.from(this.#byProducer.values(), ([first]) => first!.firstOffset));
  }

  /** Add transactions in the order of their last offsets. */
  add(transaction: AbortedTransaction): void {
    const known = this.#byProducer.get(transaction.producerId);
    if (known === undefined) this.#byProducer.set(transaction.producerId, [transaction]);
    else known.push(transaction);
  }

  addWithin(transactions: readonly AbortedTransaction[], from: number, to: number): void {
    for (const each of transactions) if (overlaps(each, from, to)) this.add(each);
  }

  /** Whether the batch at `at` is aborted. */
  has(bytes: Uint8Array, at: number): boolean {
    if (this.isEmpty || !storedIsTransactional(bytes, at)) return false;
    return this.covers(storedProducerId(bytes, at), storedBaseOffset(bytes, at));
  }

  /** Whether the offset lies within an aborted transaction of the producer. */
  covers(producerId: number, offset: number): boolean {
    const transactions = this.#byProducer.get(producerId) ?? [];
    let from = 0;
    for (let to = transactions.length; from < to;) {
      const middle = (from + to) >>> 1;
      if (transactions[middle]!.lastOffset < offset) from = middle + 1;
      else to = middle;
    }
    return (transactions[from]?.firstOffset ?? Number.POSITIVE_INFINITY) <= offset;
  }
}
