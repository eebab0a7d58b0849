/**
 * Rebuilds a corrupt segment of a compacted log from another replica. Replicas compact at different times, so their
 * batch sizes may differ and the segment cannot be patched in place.
 *
 * The other replica must be compacted at least as far, or it would bring back records that this one reported removed.
 */
import type { LogSegment } from '../log/log-segment.ts';
import { batchFlaw } from '../log/segment-reader.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { BATCH_HEADER_BYTES, storedBaseOffset, storedNextOffset, storedSizeBytes } from '../log/stored-batch.ts';
import { ReplacementSegments } from './replacement-segments.ts';

/**
 * Reads whole batches, from the first that ends after `offset`. Undefined if the peer cannot help or space is short.
 */
export type ReadCompacted = (offset: number) => Promise<Uint8Array | undefined>;

/** Returns the size of the new files, or undefined if the segment was not rebuilt. */
export async function rebuildSegment(
  log: SegmentedLog,
  damaged: LogSegment,
  read: ReadCompacted,
): Promise<number | undefined> {
  log.sealBelow(damaged.nextOffset);
  await log.writeOutNow();
  const { baseOffset, nextOffset } = damaged;
  // Peers do not serve records before the log start, so that range becomes a gap.
  const { localStartOffset } = log;
  const rebuilt = new ReplacementSegments(log, [damaged], Math.max(log.gapsTo, localStartOffset));
  try {
    for (let offset = baseOffset; offset < nextOffset;) {
      const bytes = await read(Math.max(offset, localStartOffset));
      const next = bytes && addIntact(bytes, { offset, nextOffset, log, rebuilt });
      if (next === undefined || !(await rebuilt.write())) return undefined;
      offset = next;
    }
    log.rebuilds++;
    return (await rebuilt.commit()) ? rebuilt.sizeBytes : undefined;
  } finally {
    await rebuilt.discard();
  }
}

interface Place {
  readonly offset: number;
  readonly nextOffset: number;
  readonly log: SegmentedLog;
  readonly rebuilt: ReplacementSegments;
}

/** Adds the batches that belong to the segment. Returns the next offset, or undefined if corrupt or empty. */
function addIntact(bytes: Uint8Array, { offset, nextOffset, log, rebuilt }: Place): number | undefined {
  let at = 0;
  let next = offset;
  while (at + BATCH_HEADER_BYTES <= bytes.length && next < nextOffset) {
    if (storedBaseOffset(bytes, at) >= nextOffset) return nextOffset;
    if (batchFlaw(bytes, at, { offset: next, gapsTo: rebuilt.gapsTo }, log.epochs) !== undefined) return undefined;
    const end = at + storedSizeBytes(bytes, at);
    rebuilt.add(bytes.subarray(at, end));
    next = storedNextOffset(bytes, at);
    at = end;
  }
  return at === 0 ? undefined : next;
}
