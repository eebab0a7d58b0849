/** Only committed batches reach partition files, so those after a checkpoint can be added to its state. */
import { isGapBatch } from '../../kafka-protocol/copied-batches.ts';
import { NO_PRODUCER_ID, type RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { Disk } from '../../std/disk.ts';
import { HoleMap } from '../partition/kept/hole-map.ts';
import { EpochTable } from '../partition/log/epoch-table.ts';
import { LogSegment } from '../partition/log/log-segment.ts';
import { decodeProducers, encodeProducers, type PartitionState } from '../partition/partition-checkpoint.ts';
import type { ProducerStates } from '../partition/producers/producer-states.ts';
import { isAbortMarker } from '../partition/transactions/control-batch.ts';
import { PartitionTransactions } from '../partition/transactions/partition-transactions.ts';
import { describeHoles, logFiles } from './log-file.ts';
import { intactBatches } from './replica-files.ts';

/** Lookups scan the part of a segment that has no index entries. */
const NO_INDEX_ENTRIES = Number.POSITIVE_INFINITY;

export interface ExtendedState {
  readonly state: PartitionState;
  /** Bytes after the last usable batch. */
  readonly unusableBytes: number;
  /** The files that contributed, which may never have been synced. */
  readonly paths: readonly string[];
  /** The first offset of a transaction that is open, or that began after the checkpoint and was aborted here. */
  readonly stableOffset: number;
}

/** `timeMs` becomes the last activity of the batches' producers. A mirror has written the offsets before `copiedTo`. */
export async function extendState(
  disk: Disk,
  directory: string,
  base: PartitionState,
  timeMs: number,
  copiedTo = 0,
): Promise<ExtendedState> {
  const segments = base.segments.map((each) => new LogSegment(directory, each));
  const tail = new Tail(base, timeMs, copiedTo);
  const paths = new Set<string>();
  let unusableBytes = 0;
  for (const file of await logFiles(disk, directory)) {
    const isActive = file.path === segments.at(-1)?.logPath;
    if (!isActive && file.baseOffset < base.logEndOffset) continue;
    const segment = isActive
      ? segments.at(-1)!
      : new LogSegment(directory, { baseOffset: file.baseOffset, createdTimeMs: -1 });
    // A compaction after the checkpoint wrote this file, and its sources are still here.
    if (segment.logPath !== file.path) continue;
    for await (const batch of intactBatches(disk, file, segment.sizeBytes)) {
      if (!tail.add(batch)) break;
      segment.didAppend(batch.sizeBytes, tail.endOffset, batch.maxTimestamp, NO_INDEX_ENTRIES);
      paths.add(file.path);
      // Only the WAL knew when the batch was written. An earlier time could make retention delete it early.
      segment.createdTimeMs = -1;
    }
    const holes = paths.has(file.path) ? await describeHoles(file, segment.sizeBytes) : undefined;
    if (holes !== undefined) {
      segment.holes = new HoleMap(segment.path, holes);
      paths.add(segment.holes.path);
    }
    if (!isActive && segment.sizeBytes > 0) segments.push(segment);
    unusableBytes += file.sizeBytes - segment.sizeBytes;
  }
  const { stableOffset } = tail;
  const state = { ...base, ...tail.finish(), segments: segments.map((each) => each.describe()) };
  return { state, unusableBytes, paths: [...paths], stableOffset };
}

class Tail {
  endOffset: number;
  readonly #epochs: EpochTable;
  readonly #producers: ProducerStates;
  readonly #transactions: PartitionTransactions;
  readonly #timeMs: number;
  readonly #copiedTo: number;
  /**
   * Batches do not carry their transaction's number. These producers' open transactions have the lowest possible one.
   */
  readonly #unnumbered = new Map<number, { readonly producerId: number; readonly producerEpoch: number }>();

  constructor(base: PartitionState, timeMs: number, copiedTo: number) {
    this.endOffset = base.logEndOffset;
    this.#epochs = new EpochTable(base.epochs);
    this.#producers = decodeProducers(base.producers);
    this.#transactions = PartitionTransactions.decode(base.transactions, this.#producers);
    this.#timeMs = timeMs;
    this.#copiedTo = copiedTo;
  }

  get stableOffset(): number {
    return Math.min(this.#transactions.firstOpenOffset, this.endOffset);
  }

  /** False if the batch does not continue the log. An unfinished snapshot transfer may have left compacted ones. */
  add(batch: RecordBatch): boolean {
    const { baseOffset, leaderEpoch, recordCount, lastOffsetDelta, producerId } = batch;
    const isCompacted = recordCount <= lastOffsetDelta && baseOffset >= this.#copiedTo && !isGapBatch(batch);
    if (baseOffset !== this.endOffset || leaderEpoch < this.#epochs.lastEpoch || isCompacted) return false;
    this.#epochs.didAppend(leaderEpoch, baseOffset);
    this.endOffset = batch.lastOffset + 1;
    if (producerId === NO_PRODUCER_ID) return true;
    if (batch.isControl) this.#end(batch, !isAbortMarker(batch));
    else this.#append(batch);
    return true;
  }

  /** No coordinator could end a transaction whose number is unknown, so it is aborted. */
  finish(): Pick<PartitionState, 'logEndOffset' | 'epochs' | 'producers' | 'transactions'> {
    for (const producer of this.#unnumbered.values()) this.#end(producer, false);
    return {
      logEndOffset: this.endOffset,
      epochs: this.#epochs.rows,
      producers: encodeProducers(this.#producers),
      transactions: this.#transactions.encode(),
    };
  }

  #append(batch: RecordBatch): void {
    const { producerId, producerEpoch, baseSequence, lastOffsetDelta, baseOffset, isTransactional } = batch;
    const { openNumber, endedNumber } = this.#producers.transactionsOf(producerId);
    if (isTransactional && openNumber === 0) this.#unnumbered.set(producerId, { producerId, producerEpoch });
    const sequenced = { producerId, producerEpoch, baseSequence, lastOffsetDelta, timestampMs: batch.baseTimestamp };
    const number = isTransactional ? openNumber || endedNumber + 1 : 0;
    this.#producers.didAppend(
      sequenced,
      baseOffset,
      batch.isLogAppendTime ? batch.maxTimestamp : -1,
      this.#timeMs,
      number,
    );
    if (isTransactional) this.#transactions.didAppend(producerId, baseOffset);
  }

  #end({ producerId, producerEpoch }: Pick<RecordBatch, 'producerId' | 'producerEpoch'>, isCommitted: boolean): void {
    const { openNumber: number } = this.#producers.transactionsOf(producerId);
    const at = { index: 0, offset: this.endOffset - 1, timeMs: this.#timeMs };
    this.#transactions.end({ producerId, producerEpoch, number, isCommitted, coordinatorTerm: -1 }, at);
    this.#unnumbered.delete(producerId);
  }
}
