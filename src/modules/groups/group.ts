import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { TimerHandle } from '../../std/environment.ts';
import type {
  GroupDescription,
  GroupSummary,
  JoinRequest,
  JoinResult,
  MemberIdentity,
  SyncRequest,
  SyncResult,
} from './group-requests.ts';

/** A session timer that fires this late means that the broker was paused. */
export const LATE_TIMER_MS = 1000;

export interface GroupClock {
  nowMs(): number;
  after(delayMs: number, callback: () => void): TimerHandle;
  soon(callback: () => void): void;
}

/** One code per member, or else an error for the whole request. */
export type LeaveDone = (errorCode: ErrorCode, members: readonly ErrorCode[]) => void;

/** A group of either type, while this broker coordinates it. Both types serve members of the classic protocol. */
export interface Group {
  /** There are no current or pending members, so the durable state describes the group fully. */
  readonly isIdle: boolean;
  join(request: JoinRequest, done: (result: JoinResult) => void): void;
  sync(request: SyncRequest, done: (result: SyncResult) => void): void;
  heartbeat(identity: MemberIdentity, generation: number): ErrorCode;
  /** Responds once the removals are durable. An admin names a static member by its instance id alone. */
  leave(identities: readonly MemberIdentity[], done: LeaveDone): void;
  rebalance(): void;
  /** Whether a commit may be proposed. Apply has the last word. */
  checkCommit(identity: MemberIdentity, generation: number): ErrorCode;
  summary(): GroupSummary;
  describe(done: (result: GroupDescription | ErrorCode) => void): void;
  /** Returns `unknown` if any topic may be subscribed. */
  subscribedTopics(): ReadonlySet<string> | 'unknown';
  /** Fails all waiting requests with `errorCode` and stops the timers. */
  close(errorCode: ErrorCode): void;
}
