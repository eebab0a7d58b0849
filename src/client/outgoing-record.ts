import type { RecordHeader } from '../kafka-protocol/record-cursor.ts';
import type { NewRecord } from '../kafka-protocol/records.ts';
import type { RecordClaim } from './batch-claims.ts';

export interface OutgoingRecord extends NewRecord {
  readonly headers?: readonly RecordHeader[] | undefined;
  /** Defaults to the key's partition. Records without a key share one partition, which rotates with each `send`. */
  readonly partition?: number | undefined;
  /** The record is not stored while this job id is taken. */
  readonly claim?: RecordClaim | undefined;
}

/** An upper bound on the record's encoded size. */
export function sizeOf({ key, value, headers = [] }: OutgoingRecord): number {
  let bytes = 40 + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 10 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}
