import { crc32c } from '../../../std/crc32c.ts';
import type { Reject } from './encoder.ts';

/** Identifies a rejected record. Its offset is not enough: a recreated, restored or recovered topic reuses offsets. */
export function rejectFingerprint({
  partition,
  offset,
  timestampMs,
  key,
  value,
  headers,
}: Omit<Reject, 'reason'>): string {
  const contents = [key, value, headers].map((bytes) => (bytes === null ? 'null' : `${bytes.length}:${crc32c(bytes)}`));
  return [partition, offset, timestampMs, ...contents].join(' ');
}
