/** The state that is specific to each role. Transitions are in replica.ts, election.ts and leader.ts. */
import type { LogIndex, ReplicaId } from '../../std/brands.ts';
import type { Progress } from './progress.ts';
import type { Appointment } from './types.ts';

export interface FollowerState {
  readonly kind: 'follower';
  /** 0 if unknown, in which case leader stickiness does not apply. */
  leaderId: ReplicaId | 0;
  /** The driver monitors the leader's liveness, so there is no election deadline. */
  held: boolean;
  /** Ignored while held. */
  deadlineMs: number;
  /** How far a message from the leader postpones the deadline. */
  readonly timeoutMs: number;
  /** The log equals this leader's up to here. */
  verifiedIndex: LogIndex;
  /** The leader is waiting for an acknowledgement of the verified entries. */
  ackOwed: boolean;
  /** Highest index acknowledged to this leader. */
  ackedIndex: LogIndex;
}

export interface CandidateState {
  readonly kind: 'preCandidate' | 'candidate';
  /** The leader asked for this election, which overrides leader stickiness. */
  readonly transfer: boolean;
  readonly votes: Map<ReplicaId, boolean>;
  readonly deadlineMs: number;
  /** The write with the candidate's own vote; 0 once flushed. No votes are requested or counted until then. */
  voteWrite: number;
  /** It leads as soon as its own vote is flushed. */
  readonly appointment?: Appointment;
}

export interface PendingRead {
  readonly requestId: number;
  readonly index: LogIndex;
  readonly round: number;
}

export interface LeaderState {
  readonly kind: 'leader';
  /** One entry per other member. */
  readonly progress: Map<ReplicaId, Progress>;
  /** This term's no-op. Earlier entries commit only together with it (Raft paper, section 5.4.2). */
  readonly ownTermIndex: LogIndex;
  /** The target of a leadership transfer, 0 if there is none. */
  transferee: ReplicaId | 0;
  transferDeadlineMs: number;
  timeoutNowSent: boolean;
  /** Oldest first; their rounds never decrease. */
  reads: PendingRead[];
}

export type RoleState = FollowerState | CandidateState | LeaderState;
