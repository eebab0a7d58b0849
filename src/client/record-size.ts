import type { OutgoingRecord } from './producer.ts';

/** An upper bound on the record's encoded size. */
export function sizeOf({ key, value, headers = [] }: OutgoingRecord): number {
  let bytes = 40 + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 10 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}
