/** The calls between a share group's coordinator and the leaders of the partitions that it reads. */
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ShareCounts, ShareFailure, ShareHold } from '../../../kafka-protocol/messages/share-group-offsets.ts';
import type { PartitionStart } from './share-group-state.ts';

export const SHARE_CALL_TIMEOUT_MS = 10_000;

export interface ShareTarget {
  readonly topicId: string;
  readonly partition: number;
  /** Only for a reset. */
  readonly offset?: number;
}

export interface ShareProgress {
  readonly startOffset: number;
  readonly leaderEpoch: number;
  readonly lag: number;
  readonly counts: ShareCounts;
  /** The delayed jobs that are not due, and so no part of the lag. */
  readonly scheduled?: number;
  /** How many of the dead records have been retried, discarded or resent. It is absent if none has. */
  readonly handledDead?: number;
}

export interface ShareResult {
  readonly errorCode: ErrorCode;
  /** Absent if the group has not started in the partition. */
  readonly progress?: ShareProgress | undefined;
  readonly isDying?: boolean;
  readonly isFailing?: boolean;
  /** Retention keeps the group's jobs. */
  readonly hasWorkers?: boolean;
  readonly heldBy?: ShareHold;
  /** The whole milliseconds that the oldest available job has waited, if the topic has delayed delivery. */
  readonly waitingMs?: number;
  readonly failures?: readonly ShareFailure[];
}

export interface ShareOffsetsRequest {
  /** With `keep`, a group of workers starts at the beginning of a partition that it lacks. That needs feature level 18. */
  readonly action: 'describe' | 'reset' | 'delete' | 'keep';
  readonly groupId: string;
  readonly targets: readonly ShareTarget[];
  /** How many reasons of failures each result may have. */
  readonly failuresMax?: number;
}

/** From the coordinator to a leader. The response has one result for each target. */
export const SHARE_OFFSETS = definePeerService({
  name: 'shares.offsets',
  request: json<ShareOffsetsRequest>(),
  response: json<readonly ShareResult[]>(),
});

/** From a leader to the coordinator, at a group's first fetch. */
export const START_SHARE = definePeerService({
  name: 'shares.start',
  request: json<{ readonly groupId: string; readonly topicId: string; readonly proposed: PartitionStart }>(),
  response: json<{ readonly start: PartitionStart | undefined }>(),
});
