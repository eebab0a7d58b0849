/** Finds the entries that a restart must append again: those of the last complete flush, which may be unsynced. */
import { payloadBytes } from './entry-cache.ts';
import { entriesBodyBytes, FRAME_HEADER_BYTES, readTrustedHeader } from './frame.ts';
import { viewOf } from './layout.ts';
import type { Recovered } from './recovery.ts';
import { entriesAt } from './replay.ts';
import type { ReplicaLog } from './replica-log.ts';
import type { Entry } from './replica-storage.ts';

export interface UnflushedEntries {
  readonly runs: readonly { readonly replica: ReplicaLog; readonly run: readonly Entry[] }[];
  /** Upper bounds for the number and size of their frames. */
  readonly frames: number;
  readonly sizeBytes: number;
}

export function takeUnflushedEntries({ logs, continues, lastBytes }: Recovered): UnflushedEntries {
  const runs: { replica: ReplicaLog; run: readonly Entry[] }[] = [];
  let frames = 0;
  let sizeBytes = 0;
  if (continues === undefined) return { runs, frames, sizeBytes };
  for (const replica of logs.values()) {
    for (const run of takeRuns(replica, continues, lastBytes)) {
      runs.push({ replica, run });
      frames += run.length;
      for (const entry of run) sizeBytes += FRAME_HEADER_BYTES + entriesBodyBytes(1, payloadBytes(entry));
    }
  }
  return { runs, frames, sizeBytes };
}

/**
 * The runs of consecutive live entries at or after `end`, whose segment is in `lastBytes`. Entries there that a
 * checkpoint covers are dropped, along with all earlier ones.
 */
function takeRuns(
  replica: ReplicaLog,
  end: { readonly sequence: number; readonly position: number },
  lastBytes: Uint8Array,
): Entry[][] {
  const view = viewOf(lastBytes);
  const runs: Entry[][] = [];
  let covered = 0;
  let frameAt = -1;
  let frame: Entry[] = [];
  // Moved entries can have any index, so scan the whole log.
  for (let index: number = replica.firstIndex; index <= replica.lastIndex; index++) {
    const at = replica.positionAt(index);
    if (replica.sequenceAt(index) !== end.sequence || at < end.position) continue;
    if (index < replica.liveFrom) {
      covered = index;
      continue;
    }
    if (at !== frameAt) {
      frame = entriesAt(lastBytes, view, readTrustedHeader(view, at), at);
      frameAt = at;
    }
    const entry = frame[index - frame[0]!.index]!;
    const run = runs.at(-1);
    if (run !== undefined && run[run.length - 1]!.index + 1 === index) run.push(entry);
    else runs.push([entry]);
  }
  if (covered > 0) replica.dropBefore(covered + 1);
  return runs;
}
