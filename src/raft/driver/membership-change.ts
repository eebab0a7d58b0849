/**
 * One change of a group's members, driven by its leader: new voters join as learners, catch up, then a joint configuration makes the change and the core
 * leaves it (thesis, section 4.3). One at a time; if leadership is lost the change ends and whoever asked asks the new leader, which continues from where it was.
 */
import { majority } from '../core/quorum.ts';
import type { Member, Membership } from '../core/types.ts';
import { DeadlineTimer } from './deadline-heap.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';
import { activeReplicas } from './in-sync.ts';

/** How often a step that the core refused, or the catch-up of the new members, is looked at again. */
const RETRY_MS = 50;

export class MembershipChange {
  readonly #context: DriverContext;
  readonly #replica: GroupReplica;
  readonly #target: readonly Member[];
  readonly #learners: readonly Member[];
  readonly #done: (changed: boolean) => void;
  readonly #timer: DeadlineTimer;
  readonly #term: number;
  /** A change to the configuration in force ends only with an entry behind this one. */
  readonly #restatesAfter: number;
  /** Sum of the new members' match indexes, and when it last grew. */
  #progress = -1;
  #progressMs: number;

  private constructor(
    context: DriverContext,
    replica: GroupReplica,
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
    context: DriverContext,
    replica: GroupReplica,
    target: readonly Member[],
    learners: readonly Member[],
    done: (changed: boolean) => void,
  ): void {
    if (replica.role !== 'leader' || replica.removed || target.length === 0) return done(false);
    replica.change?.end(false);
    replica.change = new MembershipChange(context, replica, target, learners, done);
    replica.change.advance();
  }

  /** Looks how far the change is and makes the next step. Called when configurations are applied, and by its own timer. */
  advance(): void {
    const replica = this.#replica;
    if (replica.change !== this) return;
    // What is applied is committed: the final configuration may be the one that ended our leadership.
    const isApplied = this.#isFinal(replica.membershipHistory.latest) && this.#isFinal(replica.membership);
    if (isApplied && this.#isWritten && replica.commitIndex >= (replica.core?.configuration.index ?? 0))
      return this.end(true);
    if (replica.role !== 'leader' || replica.currentTerm !== this.#term) return this.#endUnlessFinal();
    if (this.#context.nowMs - this.#progressMs > this.#context.config.membershipStallMs) return this.end(false);
    this.#context.deadlines.schedule(this.#timer, this.#context.nowMs + RETRY_MS);
    const next = this.#next();
    if (next === undefined) return;
    // Refused while another configuration is pending: the timer tries again.
    this.#context.step(replica, { kind: 'changeMembership', nowMs: this.#context.nowMs, membership: next });
  }

  end(changed: boolean): void {
    if (this.#replica.change !== this) return;
    this.#replica.change = undefined;
    this.#context.deadlines.cancel(this.#timer);
    this.#done(changed);
  }

  /** Leadership ended; if because the final configuration leaves this replica out, it is committed and about to be applied. */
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

  /** A joint configuration acts at once: without a majority of its new half, the group could not even take it back. */
  #hasTargetQuorum(): boolean {
    const active = activeReplicas(this.#context, this.#replica);
    const ready = this.#target.filter((member) => active.has(member.replicaId) && this.#isCaughtUp(member));
    return ready.length >= majority(this.#target.length);
  }

  /** All new voters have what the leader had a moment ago, so that the joint configuration commits at once. */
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
