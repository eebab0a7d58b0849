/**
 * The leader's side of liveness: announces this broker's leaderships and their ISRs, tracks the followers, and starts
 * confirmation rounds for reads. An idle group costs nothing.
 */
import type { BrokerId, GroupId, ReplicaId } from '../../../std/brands.ts';
import type { DriverContext } from '../driver-context.ts';
import type { GroupReplica } from '../group-replica.ts';
import { isMember } from '../group-replica.ts';
import type { Peer } from '../links/peer.ts';
import type { HeartbeatAck } from '../links/peer-codec.ts';
import { giveLeadershipsAway } from '../withholding.ts';
import { hasLaggards, inSyncBrokers } from './in-sync.ts';
import type { LeaderTable } from './leader-table.ts';
import type { Leadership, LeadershipList } from './leadership-list.ts';

export class Leading {
  readonly #context: DriverContext;
  readonly #list: LeadershipList;
  readonly #table: LeaderTable;
  /** Groups whose announcement may have to change. */
  readonly #due = new Set<GroupReplica>();
  /** Groups with a follower that is not at the end of the log. */
  readonly #watched = new Set<GroupReplica>();
  /** The sequence number at which each group's current term was first announced. */
  readonly #since = new Map<GroupId, number>();
  /** Groups with reads that wait for a confirmation. */
  readonly #readers = new Set<GroupReplica>();
  #round = 0;
  #roundWanted = false;

  constructor(context: DriverContext, list: LeadershipList, table: LeaderTable) {
    this.#context = context;
    this.#list = list;
    this.#table = table;
  }

  get round(): number {
    return this.#round;
  }

  /** Leadership, readiness or membership of a replica changed. */
  changed(replica: GroupReplica): void {
    this.#due.add(replica);
    if (replica.role === 'leader') this.#watched.add(replica);
  }

  /** A leader appended: its followers are behind for a moment. */
  appended(replica: GroupReplica): void {
    this.#watched.add(replica);
  }

  /** Checks the groups whose ISR can change without an event. */
  review(): void {
    for (const replica of this.#watched) {
      this.#due.add(replica);
      if (!hasLaggards(replica)) this.#watched.delete(replica);
    }
    if (this.#context.diskFull) giveLeadershipsAway(this.#context, this.#context.replicas.values());
    const { peers } = this.#context;
    let sent = this.#list.sequence;
    for (const peer of peers.values()) if (peer.fullSent && peer.sentSequence < sent) sent = peer.sentSequence;
    this.#list.trim(sent);
  }

  /** Updates the list, then starts a round if reads are waiting. Must run before heartbeats are written. */
  flush(): void {
    for (const replica of this.#due) {
      replica.withholding.review();
      this.#announce(replica);
    }
    this.#due.clear();
    if (!this.#roundWanted) return;
    this.#roundWanted = false;
    this.#round++;
    this.#context.metrics.readRounds++;
    // Only voters confirm a read. A peer that has just become one gets a heartbeat when its delay ends.
    for (const peer of this.#context.peers.values()) peer.heartbeatDue ||= peer.sentDelayMs === 0;
  }

  #announce(replica: GroupReplica): void {
    const { groupId } = replica;
    if (replica.role !== 'leader' || replica.removed) {
      if (this.#list.get(groupId)?.leader !== replica.replicaId) return;
      this.#list.withdraw(groupId);
      this.#forgetTerm(groupId);
      this.#since.delete(groupId);
    } else {
      const listed = this.#list.get(groupId);
      const leadership: Leadership = {
        groupId,
        term: replica.currentTerm,
        ready: replica.isReady,
        leader: replica.replicaId,
        inSync: inSyncBrokers(this.#context, replica),
        members: replica.members,
      };
      if (listed !== undefined && isSameLeadership(listed, leadership)) return;
      this.#list.announce(leadership);
      if (listed?.term !== leadership.term) {
        this.#since.set(groupId, this.#list.sequence);
        this.#forgetTerm(groupId);
      }
    }
    this.#table.touch(groupId);
    for (const peer of this.#context.peers.values()) peer.heartbeatDue = true;
  }

  /** Exceptions are valid for one term only. */
  #forgetTerm(groupId: GroupId): void {
    for (const peer of this.#context.peers.values()) peer.exceptions.delete(groupId);
  }

  acknowledged(peer: Peer, ack: HeartbeatAck): void {
    peer.acknowledgedSequence = ack.sequence;
    for (const groupId of ack.exceptionsRemoved) {
      if (!peer.exceptions.delete(groupId)) continue;
      const replica = this.#ledBy(groupId);
      const follower = replica?.members.get(peer.brokerId);
      if (replica === undefined || follower === undefined) continue;
      this.#due.add(replica);
      this.#context.step(replica, { kind: 'peerReturned', nowMs: this.#context.nowMs, replica: follower });
    }
    for (const groupId of ack.exceptionsAdded) {
      const since = this.#since.get(groupId);
      // The exception predates the announcement of the current term.
      if (since === undefined || ack.sequence < since) continue;
      peer.exceptions.add(groupId);
      const replica = this.#ledBy(groupId);
      if (replica !== undefined) this.#checkQuorum(replica);
    }
    if (this.#readers.size > 0) this.#confirmReads(peer, ack);
  }

  /** An acknowledgement confirms a group if it covers the current term's announcement and has no exception for it. */
  #confirmReads(peer: Peer, ack: HeartbeatAck): void {
    for (const replica of this.#readers) {
      if (!replica.hasReads) {
        this.#readers.delete(replica);
        continue;
      }
      const { groupId } = replica;
      const since = this.#since.get(groupId);
      const listed = this.#list.get(groupId);
      if (since === undefined || listed === undefined || ack.sequence < since || peer.exceptions.has(groupId)) continue;
      const follower = listed.members.get(peer.brokerId);
      if (follower === undefined) continue;
      this.#context.step(replica, {
        kind: 'readConfirmed',
        nowMs: this.#context.nowMs,
        replica: follower,
        term: listed.term,
        round: ack.round,
      });
    }
  }

  /** A read joins the next round, which starts at the end of this pass. */
  requestRead(replica: GroupReplica, requestId: number): void {
    this.#readers.add(replica);
    this.#roundWanted = true;
    const round = this.#round + 1;
    this.#context.step(replica, { kind: 'read', nowMs: this.#context.nowMs, requestId, round });
  }

  /** The peer's liveness or disk state changed. */
  peerChanged(peer: Peer): void {
    for (const replica of this.#context.replicas.values()) {
      if (replica.role !== 'leader' || !isMember(replica.membership, peer.brokerId)) continue;
      this.#due.add(replica);
      if (!peer.fit) this.#checkQuorum(replica);
    }
  }

  /** Messages in flight on the previous link are lost. */
  linkUp(peer: Peer): void {
    for (const replica of this.#context.replicas.values()) {
      if (replica.role !== 'leader') continue;
      const follower = replica.members.get(peer.brokerId);
      if (follower === undefined) continue;
      this.#context.step(replica, { kind: 'peerReset', nowMs: this.#context.nowMs, replica: follower });
    }
  }

  #checkQuorum(replica: GroupReplica): void {
    const active: ReadonlySet<ReplicaId> = replica.activeReplicas();
    this.#due.add(replica);
    this.#context.step(replica, { kind: 'quorumCheck', nowMs: this.#context.nowMs, active });
  }

  #ledBy(groupId: GroupId): GroupReplica | undefined {
    const replica = this.#context.replicas.get(groupId);
    return replica?.role === 'leader' ? replica : undefined;
  }
}

function isSameLeadership(some: Leadership, other: Leadership): boolean {
  return (
    some.term === other.term &&
    some.ready === other.ready &&
    some.leader === other.leader &&
    isSameList(some.inSync, other.inSync) &&
    some.members.size === other.members.size &&
    [...some.members].every(([brokerId, replicaId]) => other.members.get(brokerId) === replicaId)
  );
}

function isSameList(some: readonly BrokerId[], other: readonly BrokerId[]): boolean {
  return some.length === other.length && some.every((brokerId, at) => brokerId === other[at]);
}
