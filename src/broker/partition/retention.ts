/**
 * Applies `retention.ms` and `retention.bytes` to whole segments, including the active one, as Kafka does. Only the
 * leader evaluates this, and proposes the result as a command.
 */
import type { LogSegment } from './log/log-segment.ts';

export interface RetentionSettings {
  readonly retentionMs: number;
  readonly retentionBytes: number;
}

export type RetainedSegment = Pick<LogSegment, 'nextOffset' | 'sizeBytes' | 'maxTimestampMs' | 'createdTimeMs'>;

/**
 * The latest time at which a segment's newest record can have been written, or -1. Tolerates missing and future
 * timestamps, which would block compaction and local retention forever. Do not use it to move the log start.
 */
export function writtenByMs(segments: readonly RetainedSegment[], index: number, writtenMs: number): number {
  const times = [segments[index]!.maxTimestampMs, segments[index + 1]?.createdTimeMs ?? writtenMs].filter(
    (ms) => ms >= 0,
  );
  return times.length === 0 ? -1 : Math.min(...times);
}

/**
 * The end of the last deletable segment, if any. `nowMs` is cluster time, so that one wrong clock cannot delete
 * everything; if undefined, nothing is deleted by age. `writtenMs` is at or after the last write, or -1 if unknown.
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
    // Records without timestamps age from the end of their segment.
    const newestMs = maxTimestampMs >= 0 ? maxTimestampMs : (nextCreatedMs(segments, index) ?? writtenMs);
    const isTooOld = nowMs !== undefined && retentionMs >= 0 && newestMs >= 0 && nowMs - newestMs > retentionMs;
    if (!isTooMuch && !isTooOld) break;
    newStart = nextOffset;
  }
  return newStart;
}

/** Skips salvaged segments, whose creation time is unknown. Returns -1 if only such segments follow. */
function nextCreatedMs(segments: readonly RetainedSegment[], index: number): number | undefined {
  let next = index + 1;
  while (next < segments.length - 1 && segments[next]!.createdTimeMs < 0) next++;
  return segments[next]?.createdTimeMs;
}
