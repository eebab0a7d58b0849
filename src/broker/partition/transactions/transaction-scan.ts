/** Which transactions of a log were aborted, as far as its batches tell it: for a backup that has lost the state. */
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { ProducerStates } from '../producers/producer-states.ts';
import { isAbortMarker } from './control-batch.ts';
import { PartitionTransactions } from './partition-transactions.ts';

export class TransactionScan {
  readonly #transactions = new PartitionTransactions(new ProducerStates());
  /** By producer. */
  readonly #firstOffsets = new Map<number, number>();
  #nextOffset = 0;

  /** In the order of the log. */
  add(batch: RecordBatch): void {
    const { producerId, baseOffset, lastOffset } = batch;
    // Compaction was here, which leaves only what was committed, and no markers.
    if (baseOffset > this.#nextOffset) this.#firstOffsets.clear();
    this.#nextOffset = lastOffset + 1;
    const firstOffset = this.#firstOffsets.get(producerId) ?? baseOffset;
    if (isAbortMarker(batch)) this.#transactions.aborted.add({ producerId, firstOffset, lastOffset });
    if (batch.isControl) this.#firstOffsets.delete(producerId);
    else if (batch.isTransactional) this.#firstOffsets.set(producerId, firstOffset);
  }

  /** For the state of the partition. What has no marker counts as aborted. */
  finish(): Uint8Array {
    for (const [producerId, firstOffset] of this.#firstOffsets) {
      this.#transactions.aborted.add({ producerId, firstOffset, lastOffset: this.#nextOffset - 1 });
    }
    return this.#transactions.encode();
  }
}
