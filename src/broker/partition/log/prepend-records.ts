/** Inserts records before the local log start. A restored partition starts without its records. */
import { IncomingBatches } from './incoming-batches.ts';
import type { LogSegment } from './log-segment.ts';
import type { PartitionResources } from './partition-resources.ts';
import type { SegmentedLog } from './segmented-log.ts';

export interface EarlierRecords {
  /** The first batch's base offset. */
  readonly fromOffset: number;
  /** Pieces may split batches. The last batches may already be in the log. */
  readonly batches: AsyncIterable<Uint8Array>;
  /** For the new segments. */
  readonly createdTimeMs: number;
}

/** Returns false if the log cannot take them now. Rejects on read errors and bad batches. Both remove the new files. */
export async function prependRecords(
  resources: PartitionResources,
  log: SegmentedLog,
  { fromOffset, batches, createdTimeMs }: EarlierRecords,
): Promise<boolean> {
  const toOffset = log.localStartOffset;
  // Dropped segments that await removal may have the same file names.
  const isInTheWay = (): boolean =>
    log.isClosed || log.files.hasDroppedSegments || log.localStartOffset !== toOffset || fromOffset >= toOffset;
  const incoming = new IncomingBatches(resources, log, { fromOffset, toOffset });
  let isDone = false;
  try {
    for await (const bytes of batches) {
      // Lock per piece, so that other file operations can run in between.
      const isTaken = await log.exclusive(async () => {
        if (isInTheWay()) return false;
        await incoming.take(bytes);
        log.incomingBytes += bytes.length;
        return true;
      });
      if (!isTaken) return false;
    }
    isDone = await log.exclusive(async () => {
      if (isInTheWay() || !incoming.isWhole) return false;
      if (toOffset <= log.gapsTo) await incoming.skipTo(toOffset);
      await incoming.write();
      for (const segment of incoming.segments) {
        segment.createdTimeMs = createdTimeMs;
        segment.seal();
      }
      return log.prepend(incoming.segments);
    });
    return isDone;
  } finally {
    log.incomingBytes = 0;
    if (!isDone && !log.isClosed) await log.exclusive(() => discard(log, incoming.segments));
  }
}

async function discard(log: SegmentedLog, segments: readonly LogSegment[]): Promise<void> {
  const names = new Set(log.segments.map(({ path }) => path));
  for (const segment of segments) {
    // A snapshot transfer may have created the same segment meanwhile.
    if (names.has(segment.path)) segment.unsynced?.release();
    else if (!log.isClosed) await log.files.discard(segment);
  }
}
