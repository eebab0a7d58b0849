/**
 * Makes a damaged segment of a compacted log anew from the files of another replica. Replicas compact each in its own time, so a batch of the other one may be larger or smaller and can not take the place of a damaged one.
 *
 * The other replica must be compacted as far as this one: else it would bring back what this one has said to be gone.
 */
import type { LogSegment } from '../log/log-segment.ts';
import { batchFlaw } from '../log/segment-reader.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { BATCH_HEADER_BYTES, storedBaseOffset, storedNextOffset, storedSizeBytes } from '../log/stored-batch.ts';
import { ReplacementSegments } from './replacement-segments.ts';

/** Whole batches from the first one that ends after `offset`. Undefined: the other replica cannot help, or there is no room for them. */
export type ReadCompacted = (offset: number) => Promise<Uint8Array | undefined>;

/** Gives the size of the new files; undefined if the segment was not rebuilt. */
export async function rebuildSegment(
  log: SegmentedLog,
  damaged: LogSegment,
  read: ReadCompacted,
): Promise<number | undefined> {
  log.sealBelow(damaged.nextOffset);
  await log.writeOutNow();
  const { baseOffset, nextOffset } = damaged;
  // Nobody serves what is before the log start, so that becomes a gap.
  const { localStartOffset } = log;
  const rebuilt = new ReplacementSegments(log, [damaged], Math.max(log.gapsTo, localStartOffset));
  try {
    for (let offset = baseOffset; offset < nextOffset; ) {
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

/** Adds the batches of a response that belong to the segment, and gives the next offset. Undefined if one has a flaw, or there is none. */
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
