/**
 * How large the things that pass through all layers may be. A batch becomes a command, a command an entry, an entry a frame of the WAL and a message to the other brokers, and each limit is made from
 * the one before: what a client was allowed to send can be stored and replicated. Large ones travel in parts (raft/message-parts.ts) and get a WAL segment of their own size (wal/wal.ts), so no
 * property of a broker has a say in it, and brokers whose properties differ take the same.
 */

const MIB = 2 ** 20;

/** Largest record batch as it came, and what the records of one may be when they are decompressed to look at them. */
export const BATCH_BYTES_MAX = 64 * MIB;

/** A batch in a log file that claims more is damaged. */
export const STORED_BATCH_BYTES_MAX = 256 * MIB;

/** Most bytes that a command has beside the batch or the change of a group that it carries. */
export const COMMAND_OVERHEAD_BYTES_MAX = 64;

/** Payload of the largest entry of a log. */
export const ENTRY_BYTES_MAX = BATCH_BYTES_MAX + COMMAND_OVERHEAD_BYTES_MAX;

/** The same for a broker of the first release: a quarter of a segment less what the WAL writes beside it. */
export function releasedEntryBytesMax(walSegmentBytes: number): number {
  return walSegmentBytes / 4 - 24;
}
