/**
 * A restore or a recovery skips this many producer ids: more than the entries that it lacks can have allocated. The
 * producers of those entries may still use their ids.
 */
export const PRODUCER_IDS_SKIPPED = 1_000_000_000;
