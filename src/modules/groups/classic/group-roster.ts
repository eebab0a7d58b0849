/**
 * The members of a classic group, their sessions, and pending member ids.
 *
 * A member expires only after a full session timeout of silence: never while it has a parked request, and never because
 * the broker itself was paused.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { TimerHandle } from '../../../std/environment.ts';
import { type GroupClock, LATE_TIMER_MS } from '../group.ts';
import { joinError, syncError } from '../group-answers.ts';
import type { MemberIdentity } from '../group-requests.ts';
import type { GroupMember } from './group-member.ts';

export class GroupRoster {
  readonly #host: GroupClock;
  /** Called when sessions or pending ids have expired. */
  readonly #shrunk: (membersLeft: boolean) => void;
  readonly #members = new Map<string, GroupMember>();
  /** group.instance.id → member id. */
  readonly #staticMembers = new Map<string, string>();
  /** Ids returned with MEMBER_ID_REQUIRED that have not joined yet. */
  readonly #pending = new Map<string, TimerHandle>();
  #sessionTimer: TimerHandle | undefined;
  #sessionTimerAtMs = Number.POSITIVE_INFINITY;

  constructor(host: GroupClock, shrunk: (membersLeft: boolean) => void) {
    this.#host = host;
    this.#shrunk = shrunk;
  }

  get size(): number {
    return this.#members.size;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Oldest first. */
  members(): GroupMember[] {
    return [...this.#members.values()];
  }

  get(memberId: string): GroupMember | undefined {
    return this.#members.get(memberId);
  }

  byInstance(groupInstanceId: string): GroupMember | undefined {
    return this.#members.get(this.#staticMembers.get(groupInstanceId) ?? '');
  }

  /** The oldest member, which replaces a lost leader. */
  get first(): string | undefined {
    return this.#members.keys().next().value;
  }

  /** Returns the member or an error. An instance id with a different member id has been fenced. */
  identify({ memberId, groupInstanceId }: MemberIdentity): GroupMember | ErrorCode {
    if (groupInstanceId !== null) {
      const holder = this.#staticMembers.get(groupInstanceId);
      if (holder === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
      if (holder !== memberId) return ErrorCode.FENCED_INSTANCE_ID;
    }
    return this.#members.get(memberId) ?? ErrorCode.UNKNOWN_MEMBER_ID;
  }

  admit(member: GroupMember): void {
    this.#members.set(member.memberId, member);
    if (member.groupInstanceId !== null) this.#staticMembers.set(member.groupInstanceId, member.memberId);
  }

  /** Also fails the member's parked requests with `errorCode`. */
  remove(member: GroupMember, errorCode: ErrorCode): void {
    this.#members.delete(member.memberId);
    if (member.groupInstanceId !== null && this.#staticMembers.get(member.groupInstanceId) === member.memberId) {
      this.#staticMembers.delete(member.groupInstanceId);
    }
    member.answerJoin(joinError(errorCode, member.memberId));
    member.answerSync(syncError(errorCode));
  }

  /** Reserves a member id for a join within `timeoutMs`. */
  expect(memberId: string, timeoutMs: number): void {
    this.#pending.set(
      memberId,
      this.#host.after(timeoutMs, () => {
        this.#pending.delete(memberId);
        this.#shrunk(false);
      }),
    );
  }

  isExpected(memberId: string): boolean {
    return this.#pending.has(memberId);
  }

  /** Returns false if the id was not pending. */
  stopExpecting(memberId: string): boolean {
    this.#pending.get(memberId)?.cancel();
    return this.#pending.delete(memberId);
  }

  renewSession(member: GroupMember): void {
    member.sessionDeadlineMs = this.#host.nowMs() + member.sessionTimeoutMs;
    this.#armSessionTimer(member.sessionDeadlineMs);
  }

  /** Fails all parked requests with `errorCode` and stops the timers. */
  close(errorCode: ErrorCode): void {
    this.#sessionTimer?.cancel();
    for (const timer of this.#pending.values()) timer.cancel();
    this.#pending.clear();
    for (const member of this.#members.values()) {
      member.answerJoin(joinError(errorCode, member.memberId));
      member.answerSync(syncError(errorCode));
    }
  }

  /** A group has one timer, for its earliest deadline. Extended deadlines are noticed when it fires. */
  #armSessionTimer(atMs: number): void {
    if (atMs >= this.#sessionTimerAtMs) return;
    this.#sessionTimer?.cancel();
    this.#sessionTimerAtMs = atMs;
    this.#sessionTimer = this.#host.after(Math.max(0, atMs - this.#host.nowMs()), () => this.#expireSessions());
  }

  #expireSessions(): void {
    const nowMs = this.#host.nowMs();
    // After a pause of the broker, heartbeats may be waiting unread.
    const stalled = nowMs - this.#sessionTimerAtMs > LATE_TIMER_MS;
    this.#sessionTimer = undefined;
    this.#sessionTimerAtMs = Number.POSITIVE_INFINITY;
    let removed = false;
    for (const member of this.members()) {
      if (member.isParked || stalled) {
        member.sessionDeadlineMs = Math.max(member.sessionDeadlineMs, nowMs + member.sessionTimeoutMs);
      }
      if (member.sessionDeadlineMs > nowMs) continue;
      this.remove(member, ErrorCode.UNKNOWN_MEMBER_ID);
      removed = true;
    }
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { sessionDeadlineMs } of this.#members.values()) earliestMs = Math.min(earliestMs, sessionDeadlineMs);
    if (earliestMs !== Number.POSITIVE_INFINITY) this.#armSessionTimer(earliestMs);
    if (removed) this.#shrunk(true);
  }
}
