/**
 * One membership change, driven by the leader. New voters join as learners and catch up, then a joint configuration
 * promotes them (thesis, section 4.3). A group runs one change at a time. If leadership is lost, the caller must ask
 * the new leader, which resumes from the current configuration.
 */

import { DeadlineTimer } from '../../std/deadline-heap.ts';
import { majority } from '../core/quorum.ts';
import type { Member, Membership } from '../core/types.ts';
import type { DriverServices } from './driver-services.ts';
import { activeReplicas } from './liveness/in-sync.ts';
import type { ReplicaView } from './replica-view.ts';

/** The interval for retrying a rejected step and checking the new members' progress. */
const RETRY_MS = 50;

export class MembershipChange {
  readonly #context: DriverServices;
  readonly #replica: ReplicaView;
  readonly #target: readonly Member[];
  readonly #learners: readonly Member[];
  readonly #done: (changed: boolean) => void;
  readonly #timer: DeadlineTimer;
  readonly #term: number;
  /** If the target is already in force, the change must write it again after this index. */
  readonly #restatesAfter: number;
  /** Sum of the new members' match indexes, and when it last grew. */
  #progress = -1;
  #progressMs: number;

  private constructor(
    context: DriverServices,
    replica: ReplicaView,
    target: readonly Member[],
    learners: readonly Member[],
    done: (changed: boolean) => void,
  ) {
    this.#context = context;
    this.#replica = replica;
    this.#target = target;
    this.#learners = learners;
    this.#done = done;
    this.#timer = new DeadlineTimer(() => this.advance());
    this.#term = replica.currentTerm;
    this.#restatesAfter = this.#isFinal(replica.membership) ? replica.lastIndex : -1;
    this.#progressMs = context.nowMs;
  }

  /** Within a pass. */
  static start(
    context: DriverServices,
    replica: ReplicaView,
    target: readonly Member[],
    learners: readonly Member[],
    done: (changed: boolean) => void,
  ): void {
    if (replica.role !== 'leader' || replica.removed || target.length === 0) return done(false);
    replica.change?.end(false);
    replica.change = new MembershipChange(context, replica, target, learners, done);
    replica.change.advance();
  }

  /** Takes the next step if possible. Called after entries are applied, and by the timer. */
  advance(): void {
    const replica = this.#replica;
    if (replica.change !== this) return;
    // Check for success first: the committed final configuration may be the reason that our leadership ended.
    const isApplied = this.#isFinal(replica.membershipHistory.latest) && this.#isFinal(replica.membership);
    if (isApplied && this.#isWritten && replica.commitIndex >= (replica.core?.configuration.index ?? 0))
      return this.end(true);
    if (replica.role !== 'leader' || replica.currentTerm !== this.#term) return this.#endUnlessFinal();
    if (this.#context.nowMs - this.#progressMs > this.#context.config.membershipStallMs) return this.end(false);
    this.#context.deadlines.schedule(this.#timer, this.#context.nowMs + RETRY_MS);
    const next = this.#next();
    if (next === undefined) return;
    // Refused while another configuration is pending: the timer tries again.
    replica.step({ kind: 'changeMembership', nowMs: this.#context.nowMs, membership: next });
  }

  end(changed: boolean): void {
    if (this.#replica.change !== this) return;
    this.#replica.change = undefined;
    this.#context.deadlines.cancel(this.#timer);
    this.#done(changed);
  }

  /** Leadership ended. That is a success if the committed final configuration excludes this replica. */
  #endUnlessFinal(): void {
    const { core } = this.#replica;
    const isCommitted = core !== undefined && this.#replica.commitIndex >= core.configuration.index;
    this.end(isCommitted && this.#isWritten && this.#isFinal(core.membership));
  }

  get #isWritten(): boolean {
    return (this.#replica.core?.configuration.index ?? 0) > this.#restatesAfter;
  }

  /** The membership to propose now; undefined: wait. */
  #next(): Membership | undefined {
    const { membership } = this.#replica;
    if (membership.votersOutgoing.length > 0) return undefined;
    const { voters } = membership;
    if (sameMembers(voters, this.#target)) {
      return sameMembers(membership.learners, this.#learners) && this.#isWritten
        ? undefined
        : { voters, votersOutgoing: [], learners: this.#learners };
    }
    const joining = this.#target.filter((member) => !has(voters, member));
    const missing = joining.filter((member) => !has(membership.learners, member));
    if (missing.length > 0) {
      return { voters, votersOutgoing: [], learners: [...membership.learners, ...missing] };
    }
    if (!this.#areCaughtUp(joining) || !this.#hasTargetQuorum()) return undefined;
    return { voters: this.#target, votersOutgoing: voters, learners: this.#learners };
  }

  /** A joint configuration takes effect immediately. Without a majority of the target, it could not even be undone. */
  #hasTargetQuorum(): boolean {
    const active = activeReplicas(this.#context, this.#replica);
    const ready = this.#target.filter((member) => active.has(member.replicaId) && this.#isCaughtUp(member));
    return ready.length >= majority(this.#target.length);
  }

  /** All new voters must have been caught up recently, so that the joint configuration commits quickly. */
  #areCaughtUp(joining: readonly Member[]): boolean {
    const progress = joining.reduce(
      (sum, { replicaId }) => sum + (this.#replica.progressOf(replicaId)?.matchIndex ?? 0),
      0,
    );
    if (progress > this.#progress) {
      this.#progress = progress;
      this.#progressMs = this.#context.nowMs;
    }
    return joining.every((member) => this.#isCaughtUp(member));
  }

  #isCaughtUp({ replicaId }: Member): boolean {
    const replica = this.#replica;
    if (replicaId === replica.replicaId) return true;
    const known = replica.progressOf(replicaId);
    const recentMs = this.#context.nowMs - this.#context.config.electionTimeoutMs;
    return known !== undefined && (known.matchIndex >= replica.lastIndex || known.caughtUpMs >= recentMs);
  }

  #isFinal(membership: Membership): boolean {
    return (
      membership.votersOutgoing.length === 0 &&
      sameMembers(membership.voters, this.#target) &&
      sameMembers(membership.learners, this.#learners)
    );
  }
}

function has(members: readonly Member[], member: Member): boolean {
  return members.some((other) => other.replicaId === member.replicaId);
}

function sameMembers(some: readonly Member[], others: readonly Member[]): boolean {
  return some.length === others.length && some.every((member) => has(others, member));
}
