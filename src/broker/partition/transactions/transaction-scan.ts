/**
 * Finds the aborted transactions of a log whose state is lost. Markers do not tell every outcome: compaction removes
 * them, and a restore ends open transactions without one. Other states of the same log can fill those in.
 */
import { NO_PRODUCER_ID, type RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { isRestoredBetween } from '../../../std/term-era.ts';
import { EpochTable } from '../log/epoch-table.ts';
import { decodeProducers, type PartitionState } from '../partition-checkpoint.ts';
import { ProducerStates } from '../producers/producer-states.ts';
import { blockIn } from './abort-block.ts';
import { AbortedRecords } from './aborted-records.ts';
import { isAbortMarker } from './control-batch.ts';
import { type AbortedTransaction, overlaps, type PackedTransactions } from './packed-transactions.ts';
import { PartitionTransactions } from './partition-transactions.ts';

/** Batches of a producer that certainly belong to one transaction. The epochs are those of the last batch. */
interface Run extends AbortedTransaction {
  readonly producerEpoch: number;
  readonly leaderEpoch: number;
}

export interface UndecidedRun extends Run {
  readonly assumed: Outcome;
}

export type Outcome = 'committed' | 'aborted';

export class TransactionScan {
  readonly #beforeGap: Outcome;
  readonly #aborted: AbortedTransaction[] = [];
  readonly #blocks: PackedTransactions[] = [];
  /** By producer. */
  readonly #open = new Map<number, Run>();
  /** Runs whose transactions have ended without a marker in the log. */
  #unmarked: UndecidedRun[] = [];
  #nextOffset = 0;
  #leaderEpoch = 0;

  /**
   * `beforeGap` is the outcome to assume where a gap may have held the marker. Compaction keeps only committed records,
   * but a backup can have records from before a compaction and the gap from after it.
   */
  constructor(beforeGap: Outcome = 'aborted') {
    this.#beforeGap = beforeGap;
  }

  /** In the order of the log. */
  add(batch: RecordBatch): void {
    const { producerId, producerEpoch, leaderEpoch, baseOffset, lastOffset } = batch;
    // Compaction puts a control batch without a producer in the place of a last marker.
    this.skipTo(batch.isControl && producerId === NO_PRODUCER_ID ? lastOffset + 1 : baseOffset);
    if (isRestoredBetween(this.#leaderEpoch, leaderEpoch)) this.#end(this.#open.values(), 'aborted');
    this.#leaderEpoch = leaderEpoch;
    this.#nextOffset = lastOffset + 1;
    const run = this.#open.get(producerId);
    if (batch.isControl) {
      if (isAbortMarker(batch))
        this.#aborted.push({ producerId, firstOffset: run?.firstOffset ?? baseOffset, lastOffset });
      this.#open.delete(producerId);
      const block = blockIn(batch);
      if (block !== undefined) this.#blocks.push(block.transactions);
    } else if (batch.isTransactional) {
      if (run !== undefined && run.producerEpoch !== producerEpoch) this.#end([run], 'aborted');
      const firstOffset = this.#open.get(producerId)?.firstOffset ?? baseOffset;
      this.#open.set(producerId, { producerId, producerEpoch, leaderEpoch, firstOffset, lastOffset });
    }
  }

  /** The log has no batches up to `offset`. */
  skipTo(offset: number): void {
    if (offset > this.#nextOffset) this.#end(this.#open.values(), this.#beforeGap);
  }

  /** Batches are corrupt or missing here, and any marker may have been among them. */
  didLoseBatches(): void {
    this.#end(this.#open.values(), 'aborted');
  }

  /** Takes outcomes from an earlier or later state of the same log. Call it after the last batch. */
  learnFrom(state: PartitionState, age: 'earlier' | 'later'): void {
    const epochs = new EpochTable(state.epochs);
    const transactions = PartitionTransactions.decode(state.transactions, decodeProducers(state.producers));
    const aborted = transactions.aborted.recentWithin(state.logStartOffset, state.logEndOffset);
    const inBlocks = new AbortedRecords();
    for (const each of this.#blocks.flatMap((block) => block.unpack()).sort(byLastOffset)) inBlocks.add(each);
    const unseen = transactions.aborted.links.filter(({ markerOffset }) => markerOffset >= this.#nextOffset);
    const decide = (run: Run, trustsCommit: boolean): boolean => {
      const { producerId, lastOffset, leaderEpoch } = run;
      const decidedTo = transactions.openOffsetOf(producerId) ?? state.logEndOffset;
      if (lastOffset < state.logStartOffset || lastOffset >= decidedTo) return false;
      if (epochs.epochAt(lastOffset) !== leaderEpoch) return false;
      if (!aborted.covers(producerId, lastOffset) && !inBlocks.covers(producerId, lastOffset)) {
        return trustsCommit && !unseen.some((link) => overlaps(link, lastOffset, lastOffset + 1));
      }
      this.#aborted.push(run);
      return true;
    };
    this.#unmarked = this.#unmarked.filter((run) => !decide(run, true));
    // A transaction that committed after the end of this log may have more records than the log has.
    for (const run of this.#open.values()) if (decide(run, age === 'earlier')) this.#open.delete(run.producerId);
  }

  /** The runs whose outcome neither a marker nor another state has told. */
  undecided(): UndecidedRun[] {
    return [...this.#unmarked, ...Array.from(this.#open.values(), (run) => ({ ...run, assumed: 'aborted' as const }))];
  }

  /** For the state of the partition. */
  finish(): Uint8Array {
    const transactions = new PartitionTransactions(new ProducerStates());
    const aborted = [...this.#aborted, ...this.undecided().filter(({ assumed }) => assumed === 'aborted')];
    for (const each of aborted.sort(byLastOffset)) transactions.aborted.add(each);
    return transactions.encode();
  }

  #end(runs: Iterable<Run>, assumed: Outcome): void {
    for (const run of runs) {
      this.#unmarked.push({ ...run, assumed });
      this.#open.delete(run.producerId);
    }
  }
}

function byLastOffset(some: AbortedTransaction, other: AbortedTransaction): number {
  return some.lastOffset - other.lastOffset;
}
