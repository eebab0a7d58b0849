/**
 * Keeps one wrong timestamp, such as one in microseconds, from ending retention. The times of writing come
 * from committed commands. They are upper bounds, so a new leader may delete later than the old one, but never early.
 */
import type { StoredPart } from './tier/stored-parts.ts';

/** Kafka 4 accepts timestamps up to an hour ahead, so those count as they do there. */
const AHEAD_MS_MAX = 3_600_000;

export interface BlockedRetention {
  readonly topic: string;
  readonly partition: number;
  /** The first segment or extent that would be deleted but for its timestamp. */
  readonly part: StoredPart;
}

/** Replaces future timestamps by the time of writing, where that is known. `commandMs` is the latest command's time. */
export function withWriteTimes(parts: readonly StoredPart[], nowMs: number, commandMs: number): readonly StoredPart[] {
  const isFuture = ({ maxTimestampMs }: StoredPart): boolean => maxTimestampMs > nowMs + AHEAD_MS_MAX;
  if (!parts.some(isFuture)) return parts;
  return parts.map((part, index) => {
    const writtenMs = isFuture(part) ? lastWriteMs(parts, index, commandMs) : -1;
    return writtenMs < 0 ? part : { ...part, maxTimestampMs: writtenMs };
  });
}

/** A time at or after the last write to a part, or -1. */
function lastWriteMs(parts: readonly StoredPart[], index: number, commandMs: number): number {
  const { isTiered, addedMs = -1, createdTimeMs } = parts[index]!;
  if (isTiered) return addedMs;
  for (let next = index + 1; next < parts.length; next++) {
    // Segments that compaction has split share a creation time, which precedes their last writes.
    if (parts[next]!.createdTimeMs > createdTimeMs) return parts[next]!.createdTimeMs;
  }
  // Records that were salvaged without their WAL are newer than the latest known command.
  return parts.at(-1)!.createdTimeMs < 0 ? -1 : commandMs;
}
