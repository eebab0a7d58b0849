import { crc32c } from '../../../std/crc32c.ts';
import type { Reject } from './encoder.ts';

/**
 * Identifies a record among the rejects. Its offset does not: a topic that was created again, restored or recovered has other records at
 * the same offsets.
 */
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
