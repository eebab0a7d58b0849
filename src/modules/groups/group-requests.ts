/** Requests and results of the group APIs, independent of wire versions. */
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Protocol } from './classic/select-protocol.ts';

export interface JoinRequest {
  readonly groupId: string;
  /** If empty, the coordinator assigns one. */
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolType: string;
  readonly protocols: readonly Protocol[];
  /** JoinGroup ≥ 4: a dynamic member must rejoin with the id that it was given (KIP-394). */
  readonly requiresKnownMemberId: boolean;
  /** JoinGroup ≥ 9: a returning static leader may be told to skip the assignment (KIP-814). */
  readonly supportsSkippingAssignment: boolean;
}

export interface JoinResult {
  readonly errorCode: ErrorCode;
  readonly generation: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leader: string;
  readonly skipAssignment: boolean;
  readonly memberId: string;
  /** Filled for the leader only. */
  readonly members: readonly { memberId: string; groupInstanceId: string | null; metadata: Uint8Array }[];
}

export interface SyncRequest {
  readonly groupId: string;
  readonly generation: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** Null below SyncGroup 5. */
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** Filled by the leader. */
  readonly assignments: readonly { memberId: string; assignment: Uint8Array }[];
}

export interface SyncResult {
  readonly errorCode: ErrorCode;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignment: Uint8Array;
}

export interface MemberIdentity {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
}

export interface CommitRequest extends MemberIdentity {
  readonly groupId: string;
  /** -1 for an admin or a consumer with manual assignment. */
  readonly generation: number;
  readonly offsets: readonly OffsetToCommit[];
  /** Overrides offsets.retention.minutes. */
  readonly retentionMs: number | undefined;
  /** OffsetCommit ≥ 9: the client understands GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH. */
  readonly knowsMemberEpochs: boolean;
}

export interface TransactionalCommitRequest extends MemberIdentity, ProducerTransaction {
  readonly groupId: string;
  readonly generation: number;
  readonly offsets: readonly OffsetToCommit[];
}

export interface ProducerTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** The client relies on the group being added to the transaction by this request. */
  readonly isJoining: boolean;
}

export interface OffsetToCommit {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
}

/** State names as Kafka's tools print them. */
export type GroupStateName = 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Empty';

export type ConsumerStateName = 'Assigning' | 'Reconciling' | 'Stable' | 'Empty';

export interface GroupSummary {
  readonly groupId: string;
  readonly type: 'classic' | 'consumer' | 'share';
  readonly protocolType: string;
  readonly state: GroupStateName | ConsumerStateName;
  readonly memberCount: number;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly state: GroupStateName;
  readonly protocolType: string;
  readonly protocol: string;
  readonly members: readonly {
    memberId: string;
    groupInstanceId: string | null;
    clientId: string;
    clientHost: string;
    metadata: Uint8Array;
    assignment: Uint8Array;
  }[];
}
