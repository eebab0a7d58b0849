/** A broker's buffer memory for one purpose. Work already in flight may take it beyond the limit. */
export interface MemoryPool {
  readonly name: MemoryPoolName;
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/**
 * requests: being read or served. responses: not sent yet. forwarded: from gateways, not answered yet.
 * proposed: not applied yet. received: from other leaders, not flushed yet. entries: recent WAL entries.
 * tail: the newest records, and those not yet in partition files. cold: from the bucket, for consumers.
 * copies: being uploaded to the bucket. restored: from a backup, for consumers. sessions: fetch sessions.
 * recompressed: converted to their topic's codec, not answered yet. queued: read ahead for share groups.
 */
export type MemoryPoolName =
  | 'requests'
  | 'responses'
  | 'forwarded'
  | 'recompressed'
  | 'proposed'
  | 'received'
  | 'tail'
  | 'entries'
  | 'cold'
  | 'copies'
  | 'restored'
  | 'queued'
  | 'sessions';
