/** Turns what a Fetch has returned into the batches that the target stores. */
import { copyOfBatch, gapBatches } from '../../kafka-protocol/copied-batches.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { iterateBatches, NO_PRODUCER_ID, type RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { messageOf } from '../../std/message-of.ts';
import { type Fetched, visibilityIn } from '../consumer/fetched-pieces.ts';

export interface CopiedPiece {
  /** They cover all offsets from the previous piece's `next` on. */
  readonly batches: readonly Uint8Array[];
  readonly next: number;
  /** The highest leader epoch that the source's batches had. */
  readonly epoch: number;
  /** The time of the last record, or -1. */
  readonly lastMs: number;
  /** Compaction may have removed records from these offsets. */
  readonly isCompacted: boolean;
  /** Why the batch at `next` cannot be copied. */
  readonly flaw?: string;
}

/** `from` is where the copy ends. That is before the fetch's offset if the source has deleted its first records. */
export function copiedPiece(fetched: Fetched, from: number): CopiedPiece {
  const isVisible = visibilityIn(fetched);
  const piece = { batches: [] as Uint8Array[], next: from, epoch: -1, lastMs: -1, isCompacted: false };
  let copiedTo = from;
  let flaw: string | undefined;
  try {
    for (const batch of iterateBatches(fetched.records ?? new Uint8Array())) {
      if (!batch.isCrcValid()) throw new ProtocolError('Its checksum is wrong');
      const isCopied = isVisible(batch);
      if (batch.lastOffset < piece.next) continue;
      piece.epoch = Math.max(piece.epoch, batch.leaderEpoch);
      if (isCopied && batch.baseOffset < piece.next) throw new ProtocolError('It begins before the end of the copy');
      piece.isCompacted ||= batch.baseOffset > piece.next || lacksRecords(batch);
      if (isCopied) {
        piece.batches.push(...gapBatches(copiedTo, batch.baseOffset), copyOfBatch(batch));
        piece.lastMs = batch.maxTimestamp;
        copiedTo = batch.lastOffset + 1;
      }
      piece.next = batch.lastOffset + 1;
    }
  } catch (error) {
    // Thrown on, it would end the copies of all partitions.
    flaw = messageOf(error);
  }
  piece.batches.push(...gapBatches(copiedTo, piece.next));
  return flaw === undefined ? piece : { ...piece, flaw };
}

/** Flotilla sends a marker without a producer in place of records that are gone. */
function lacksRecords({ recordCount, lastOffsetDelta, isControl, producerId }: RecordBatch): boolean {
  return recordCount <= lastOffsetDelta || (isControl && producerId === NO_PRODUCER_ID);
}
