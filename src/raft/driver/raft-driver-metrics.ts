/** The driver's counters, read when metrics are scraped. Updating them allocates nothing. */

/** Upper bounds for the time from propose to apply. One more bucket counts longer times. */
export const COMMIT_BUCKETS_MS = [0.25, 0.5, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096] as const;

export class RaftDriverMetrics {
  passes = 0;
  electionsStarted = 0;
  leadershipsWon = 0;
  leadershipsLost = 0;
  proposals = 0;
  proposedBytes = 0;
  proposalsRefused = 0;
  proposalsUnknown = 0;
  entriesApplied = 0;
  bytesApplied = 0;
  appendMessagesSent = 0;
  appendEntriesSent = 0;
  appendBytesSent = 0;
  appendsRefused = 0;
  entriesReceived = 0;
  controlMessagesSent = 0;
  messagesReceived = 0;
  bytesReceived = 0;
  heartbeatsSent = 0;
  readRounds = 0;
  readsConfirmed = 0;
  checkpoints = 0;
  catchUpsSent = 0;
  catchUpsFailed = 0;
  catchUpsInstalled = 0;
  catchUpBytesSent = 0;
  linksUp = 0;
  linksLost = 0;
  peersDied = 0;
  checksumFailures = 0;
  /** Times this broker's disk stalled. */
  diskStalls = 0;
  /** Times this broker declared itself degraded. */
  degradations = 0;
  /** Time during which writes have waited for a slow flush. */
  slowDiskMs = 0;
  /** Real time that driver time skipped because the event loop or the process was paused. */
  stalledMs = 0;
  /** Applied proposals per bucket of {@link COMMIT_BUCKETS_MS}. */
  readonly commitCounts = new Float64Array(COMMIT_BUCKETS_MS.length + 1);
  commitMsTotal = 0;

  observeCommit(tookMs: number): void {
    let bucket = 0;
    while (bucket < COMMIT_BUCKETS_MS.length && tookMs > COMMIT_BUCKETS_MS[bucket]!) bucket++;
    this.commitCounts[bucket]!++;
    this.commitMsTotal += tookMs;
  }
}
