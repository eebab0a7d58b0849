/**
 * Size limits across layers. A batch becomes a command, then an entry, then a WAL frame and a peer message. Each limit
 * derives from the previous one, so any accepted batch can be stored and replicated. Large entries are sent in parts
 * (raft/driver/links/message-parts.ts) and get a WAL segment of their own size, so no broker property affects the limits.
 */

const MIB = 2 ** 20;

/** The largest record batch, both as received and when decompressed for inspection. */
export const BATCH_BYTES_MAX = 64 * MIB;

/** A batch in a log file that claims more is corrupt. */
export const STORED_BATCH_BYTES_MAX = 256 * MIB;

/** A command's overhead around its batch or group change. */
export const COMMAND_OVERHEAD_BYTES_MAX = 64;

/** Payload of the largest entry of a log. */
export const ENTRY_BYTES_MAX = BATCH_BYTES_MAX + COMMAND_OVERHEAD_BYTES_MAX;
