/**
 * Where the log start belongs by `retention.ms` and `retention.bytes`, segment by segment as in Kafka, the last one included. The leader asks and proposes the answer as a command; replicas only
 * follow that.
 */
import type { LogSegment } from './log/log-segment.ts';

export interface RetentionSettings {
  readonly retentionMs: number;
  readonly retentionBytes: number;
}

export type RetainedSegment = Pick<LogSegment, 'nextOffset' | 'sizeBytes' | 'maxTimestampMs' | 'createdTimeMs'>;

/**
 * When a segment's newest record was written at the latest, also if its timestamp is missing or in the future. For
 * what must not wait for ever on such a record, and deletes nothing that retention keeps. -1 if it is not known.
 */
export function writtenByMs(segments: readonly RetainedSegment[], index: number, writtenMs: number): number {
  const times = [segments[index]!.maxTimestampMs, segments[index + 1]?.createdTimeMs ?? writtenMs].filter(
    (ms) => ms >= 0,
  );
  return times.length === 0 ? -1 : Math.min(...times);
}

/**
 * The new log start: the end of the last segment that may go, or undefined if none may. `nowMs` is a time on which the brokers agree, because one wrong clock must not delete everything; without it
 * nothing goes for its age. `writtenMs`: the log was not written to since, -1 if unknown.
 */
export function retentionLogStart(
  segments: readonly RetainedSegment[],
  settings: RetentionSettings,
  nowMs: number | undefined,
  writtenMs: number,
): number | undefined {
  const { retentionMs, retentionBytes } = settings;
  let newStart: number | undefined;
  let excessBytes = -retentionBytes;
  for (const segment of segments) excessBytes += segment.sizeBytes;
  for (const [index, { maxTimestampMs, sizeBytes, nextOffset }] of segments.entries()) {
    excessBytes -= sizeBytes;
    const isTooMuch = retentionBytes >= 0 && excessBytes >= 0;
    // Records without a time are as old as the end of their segment.
    const newestMs = maxTimestampMs >= 0 ? maxTimestampMs : (segments[index + 1]?.createdTimeMs ?? writtenMs);
    const isTooOld = nowMs !== undefined && retentionMs >= 0 && newestMs >= 0 && nowMs - newestMs > retentionMs;
    if (!isTooMuch && !isTooOld) break;
    newStart = nextOffset;
  }
  return newStart;
}
