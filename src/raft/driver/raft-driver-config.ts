import { ENTRY_BYTES_MAX } from '../../std/size-limits.ts';

/** Times are in milliseconds of driver time. */
export interface RaftDriverConfig {
  /** A replica without a leader starts a pre-vote after 1 … 2 times this. */
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** A peer that is silent for this long counts as dead. */
  readonly livenessTimeoutMs: number;
  /** A link is closed if one channel is silent for this long. Allows for the largest message on a slow network. */
  readonly channelSilenceMaxMs: number;
  /** Survivors of a dead leader start their elections one after the other, this far apart. */
  readonly rankDelayMs: number;
  /** The same after a cluster start. It is longer, because the preferred leader may still be starting. */
  readonly leaderlessRankDelayMs: number;
  /** The gap between election waves, so that the small first wave finishes before the others compete with it. */
  readonly leaderlessWaveDelayMs: number;
  /** Added to the rank delay when a live leader steps down, because a transfer is usually in progress. */
  readonly steppedDownDelayMs: number;
  /** Most that driver time advances in one pass, unless the driver was idle. */
  readonly timeStepMaxMs: number;
  /** A broker whose oldest flush waits longer has a stalled disk. */
  readonly flushWaitMaxMs: number;
  /** A follower further behind than this is not in sync (replica.lag.time.max.ms). */
  readonly replicaLagTimeMaxMs: number;
  /** How often lagging followers, holds and a full local disk are checked. */
  readonly reviewIntervalMs: number;

  /** Payload of the largest entry. */
  readonly entryBytesMax: number;
  /** Bytes proposed but not applied, above which proposals are rejected. Per broker, at most a quarter of the WAL. */
  readonly groupProposedBytesMax: number;
  readonly brokerProposedBytesMax: number;
  /** Bytes received but not flushed, above which appends are rejected. Per broker, at most a quarter of the WAL. */
  readonly groupReceivedBytesMax: number;
  readonly brokerReceivedBytesMax: number;
  /** Entry bytes sent to one follower of one group and not yet acknowledged. */
  readonly groupInFlightBytesMax: number;
  /** How long a new commit index may wait for entries to travel with. */
  readonly newsDelayMs: number;
  /** Size at which a message of entries is closed; one entry may exceed it. */
  readonly appendMessageBytes: number;
  /** A link is closed when more control bytes than this wait for it. */
  readonly controlBacklogBytesMax: number;

  /** The apply budget of one pass, over all groups. All other work waits for the pass to end. */
  readonly applyBytesPerPass: number;
  readonly applyEntriesPerPass: number;
  readonly applyMsPerPass: number;

  /**
   * Thresholds for the share of the WAL that no checkpoint covers. In turn, the largest groups are checkpointed,
   * proposals are rejected, and appends are rejected. The rest is for writes in flight and for moved entries.
   */
  readonly walShareCheckpoint: number;
  readonly walShareProposals: number;
  readonly walShareAppends: number;
  readonly checkpointsRunningMax: number;
  /** A group is checkpointed after applying this many bytes. */
  readonly checkpointBytes: number;

  /** Concurrent catch-ups of each urgency. Beyond that, a broker still receives one from every peer. */
  readonly catchUpsSendingMax: number;
  readonly catchUpsReceivingMax: number;
  /** Bytes in flight per catch-up. */
  readonly catchUpWindowBytes: number;
  /** A catch-up is aborted after this long without progress. */
  readonly catchUpStallMs: number;
  /** How long the entries after a finished catch-up stay pinned for the follower. */
  readonly catchUpHoldMs: number;
  /** A follower that lags by more entries after a catch-up gets another one. */
  readonly catchUpAgainEntries: number;
  /** A membership change is aborted after its new members make no progress for this long. */
  readonly membershipStallMs: number;

  /** Requests in flight per peer and direction. */
  readonly requestsMax: number;
}

export const RAFT_DRIVER_DEFAULTS: RaftDriverConfig = {
  electionTimeoutMs: 1_000,
  heartbeatIntervalMs: 150,
  livenessTimeoutMs: 1_000,
  channelSilenceMaxMs: 30_000,
  rankDelayMs: 50,
  leaderlessRankDelayMs: 150,
  leaderlessWaveDelayMs: 160,
  steppedDownDelayMs: 150,
  timeStepMaxMs: 100,
  flushWaitMaxMs: 3_000,
  replicaLagTimeMaxMs: 10_000,
  reviewIntervalMs: 500,

  entryBytesMax: ENTRY_BYTES_MAX,
  groupProposedBytesMax: 16 * 2 ** 20,
  brokerProposedBytesMax: 64 * 2 ** 20,
  groupReceivedBytesMax: 16 * 2 ** 20,
  // Eight full flushes. Each byte is held twice, and delays the broker's own writes.
  brokerReceivedBytesMax: 32 * 2 ** 20,
  groupInFlightBytesMax: 4 * 2 ** 20,
  newsDelayMs: 50,
  appendMessageBytes: 512 * 1024,
  controlBacklogBytesMax: 16 * 2 ** 20,

  applyBytesPerPass: 4 * 2 ** 20,
  applyEntriesPerPass: 4_096,
  applyMsPerPass: 10,

  walShareCheckpoint: 0.35,
  walShareProposals: 0.6,
  walShareAppends: 0.8,
  checkpointsRunningMax: 16,
  checkpointBytes: 64 * 2 ** 20,

  catchUpsSendingMax: 4,
  catchUpsReceivingMax: 4,
  catchUpWindowBytes: 4 * 2 ** 20,
  catchUpStallMs: 30_000,
  catchUpHoldMs: 15_000,
  catchUpAgainEntries: 128,
  membershipStallMs: 60_000,

  requestsMax: 1_024,
};
