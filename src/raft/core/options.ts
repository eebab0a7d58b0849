/** Defaults of the core's limits. Every one bounds memory or work per peer; none of them is about safety. */
import type { ReplicationLimits } from './types.ts';

export const REPLICATION_LIMITS: ReplicationLimits = {
  appendsInFlightMax: 64,
  appendEntriesMax: 1024,
  probeEntriesMax: 8,
  appendRetryMs: 1000,
  overloadPauseMs: 25,
  snapshotRetryMs: 1000,
};

/** Caps the interval of polls, as a multiple of `appendRetryMs`. A returning peer is asked at once anyway. */
export const RETRY_BACKOFF_MAX = 64;

/** One response per peer and kind may wait for a flush. Beyond this limit they are dropped, as a network may do. */
export const WAITING_RESPONSES_MAX = 64;
