import { ENTRY_BYTES_MAX, releasedEntryBytesMax } from '../../std/size-limits.ts';

/** What can be tuned in the Raft driver, with the values that production starts from. Times are driver milliseconds. */
export interface RaftDriverConfig {
  /** A replica without a leader starts a pre-vote after 1 … 2 times this. */
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** A peer that was silent for so long is dead. */
  readonly livenessTimeoutMs: number;
  /** A channel of a link on which nothing arrived for so long does not work, and the link is ended. Long enough for the largest message on a slow line. */
  readonly channelSilenceMaxMs: number;
  /** Survivors of a dead leader start their elections one after the other, this far apart. */
  readonly rankDelayMs: number;
  /** The same where nobody leads because all were started together: others wait longer for the preferred leader, which may still be on its way. */
  readonly leaderlessRankDelayMs: number;
  /** Groups that nobody leads begin in waves, so far apart: the few of the first wave have their leaders before the others are in their way. */
  readonly leaderlessWaveDelayMs: number;
  /** Start of the ranks when the leader's broker lives and only stepped down: mostly somebody was asked to take over. */
  readonly steppedDownDelayMs: number;
  /** Most that driver time advances in one pass. */
  readonly timeStepMaxMs: number;
  /** A broker whose oldest flush waits longer is not fit to lead. */
  readonly flushWaitMaxMs: number;
  /** A follower further behind than this is not in sync (replica.lag.time.max.ms). */
  readonly replicaLagTimeMaxMs: number;
  /** How often lagging followers, holds, own disk and the ages of checkpoints are looked at. */
  readonly reviewIntervalMs: number;

  /** Payload of the largest entry. */
  readonly entryBytesMax: number;
  /** The same while the cluster has brokers of the first release, whose WAL takes a quarter of a segment. */
  readonly releasedEntryBytesMax: number;
  /** Bytes proposed and not yet applied, of one group and of all groups of the broker; above, proposals are refused. The broker's is at most a quarter of the WAL. */
  readonly groupProposedBytesMax: number;
  readonly brokerProposedBytesMax: number;
  /** Bytes received and not yet flushed, of one group and of all; above, an append is rejected as overloaded. The broker's is at most a quarter of the WAL. */
  readonly groupReceivedBytesMax: number;
  readonly brokerReceivedBytesMax: number;
  /** Entry bytes sent to one follower of one group and not yet acknowledged. */
  readonly groupInFlightBytesMax: number;
  /** How long followers may not know that their last entries are committed, while there is nothing else to send to them. */
  readonly newsDelayMs: number;
  /** Size at which a message of entries is closed; one entry may exceed it. */
  readonly appendMessageBytes: number;
  /** Control bytes that may wait for a link that takes nothing; above, the link is ended. */
  readonly controlBacklogBytesMax: number;

  /** Bytes and entries applied in one pass, over all groups, and how long it may take: everybody else waits for the end of a pass. */
  readonly applyBytesPerPass: number;
  readonly applyEntriesPerPass: number;
  readonly applyMsPerPass: number;

  /**
   * Shares of the WAL's limit that un-checkpointed entries may take: above the first, the groups that hold most of it are checkpointed; above the second, proposals are refused; above the third, entries
   * of other leaders too. What remains is for what is under way, and for the WAL to move entries.
   */
  readonly walShareCheckpoint: number;
  readonly walShareProposals: number;
  readonly walShareAppends: number;
  readonly checkpointsRunningMax: number;
  /** A checkpoint is made when a state machine applied so many bytes since the last one. */
  readonly checkpointBytes: number;

  /** At a time, and as many again for replicas that are only being added. */
  readonly catchUpsSendingMax: number;
  readonly catchUpsReceivingMax: number;
  /** Bytes of a catch-up under way, per stream. */
  readonly catchUpWindowBytes: number;
  /** A catch-up that made no step for so long is given up. */
  readonly catchUpStallMs: number;
  /** How long the log behind a finished catch-up is held for the follower to continue from. */
  readonly catchUpHoldMs: number;
  /** A follower that a catch-up leaves further behind gets another one. */
  readonly catchUpAgainEntries: number;
  /** A membership change whose new members made no progress for so long is given up. */
  readonly membershipStallMs: number;

  /** Requests under way to, and from, one peer. */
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
  releasedEntryBytesMax: releasedEntryBytesMax(32 * 2 ** 20),
  groupProposedBytesMax: 16 * 2 ** 20,
  brokerProposedBytesMax: 64 * 2 ** 20,
  groupReceivedBytesMax: 16 * 2 ** 20,
  // Eight full flushes. Each byte is held twice, and the broker's own writes wait behind it.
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
