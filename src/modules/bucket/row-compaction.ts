/**
 * What a row of a recovery point knows about the compaction of its partition, for `plan-refresh.ts`.
 *
 *     bytes = flags int8 (-1: unknown, 0: never compacted, 1: running) | to, removeTo, log size (flag 8)
 *             | stale since (flag 2) | from, to, removeTo of the refresh (flag 4), all int64
 */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

/** How far a log is compacted. */
export interface CompactedLog {
  /** Superseded records are removed below this offset. */
  readonly to: number;
  /** Tombstones are removed below this offset. */
  readonly removeTo: number;
}

/** `to` and `removeTo` are those of the row's state, and 0 if it was never compacted. */
export interface RowCompaction extends CompactedLog {
  /** The size of the whole log. */
  readonly logBytes: number;
  /** Its leader had not finished this compaction, so the log will shrink. */
  readonly isRunning: boolean;
  /** The time of the first compaction since the last refresh began. */
  readonly staleSinceMs?: number | undefined;
  /** The extents that end at or below `from` are replaced. */
  readonly refresh?: (CompactedLog & { readonly from: number }) | undefined;
}

export const NEVER_COMPACTED: RowCompaction = { to: 0, removeTo: 0, logBytes: 0, isRunning: false };

const HAS = { running: 1, staleSince: 2, refresh: 4, compaction: 8 } as const;
const UNKNOWN = -1;

export function writeRowCompaction(writer: ByteWriter, compaction: RowCompaction | undefined): void {
  if (compaction === undefined || compaction.to === 0) {
    writer.int8(compaction === undefined ? UNKNOWN : 0);
    return;
  }
  const { to, removeTo, logBytes, isRunning, staleSinceMs, refresh } = compaction;
  const flag = (isSet: boolean, bit: number): number => (isSet ? bit : 0);
  writer.int8(
    HAS.compaction |
      flag(isRunning, HAS.running) |
      flag(staleSinceMs !== undefined, HAS.staleSince) |
      flag(refresh !== undefined, HAS.refresh),
  );
  for (const value of [to, removeTo, logBytes, staleSinceMs, refresh?.from, refresh?.to, refresh?.removeTo])
    if (value !== undefined) writer.int64(value);
}

export function readRowCompaction(reader: ByteReader): RowCompaction | undefined {
  const flags = reader.int8();
  if (flags === UNKNOWN) return undefined;
  if (flags === 0) return NEVER_COMPACTED;
  const readOffsets = (): CompactedLog => ({ to: reader.int64(), removeTo: reader.int64() });
  return {
    ...readOffsets(),
    logBytes: reader.int64(),
    isRunning: (flags & HAS.running) !== 0,
    staleSinceMs: flags & HAS.staleSince ? reader.int64() : undefined,
    refresh: flags & HAS.refresh ? { from: reader.int64(), ...readOffsets() } : undefined,
  };
}
