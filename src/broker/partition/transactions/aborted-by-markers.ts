/** Keeps intact records readable with read_committed while the block of their aborted transactions is corrupt or lost. */
import { iterateBatches } from '../../../kafka-protocol/record-batch.ts';
import { eraOf } from '../../../std/term-era.ts';
import type { LogRead } from '../log/segmented-log.ts';
import { AbortedRecords } from './aborted-records.ts';
import { isAbortMarker } from './control-batch.ts';

export interface DecidedRecords {
  readonly aborted: AbortedRecords;
  /** The outcomes are known below this offset. */
  readonly to: number;
}

/**
 * Reads on from `first` to the marker of each transaction that has records below `to`. The log must not be compacted
 * there. It stops where the log cannot be read, or where a restore or a recovery may have ended one without a marker.
 */
export async function abortedByMarkers(
  first: LogRead,
  to: number,
  readFrom: (offset: number) => Promise<LogRead | undefined>,
): Promise<DecidedRecords> {
  const aborted = new AbortedRecords();
  const firstOffsets = new Map<number, number>();
  const decided = (): DecidedRecords => ({ aborted, to: Math.min(to, ...firstOffsets.values()) });
  let era = 0;
  for (let read: LogRead | undefined = first; read?.sizeBytes; read = await readFrom(read.nextOffset)) {
    for (const batch of read.pieces.flatMap((piece) => [...iterateBatches(piece)])) {
      const { producerId, baseOffset, lastOffset, leaderEpoch } = batch;
      if (firstOffsets.size > 0 && eraOf(leaderEpoch) !== era) return decided();
      era = eraOf(leaderEpoch);
      const firstOffset = firstOffsets.get(producerId) ?? baseOffset;
      if (isAbortMarker(batch)) aborted.add({ producerId, firstOffset, lastOffset });
      if (batch.isControl) firstOffsets.delete(producerId);
      else if (batch.isTransactional && baseOffset < to) firstOffsets.set(producerId, firstOffset);
    }
    if (firstOffsets.size === 0) break;
  }
  return decided();
}
