/**
 * The follower's side of liveness: tells the cores about announced and lost leaders, and maintains the exceptions.
 *
 * Invariant: whenever an acknowledgement is sent, `peer.ownExceptions` has every group in the peer's list that this
 * broker does not follow in the announced term. So every change of a core's term or leader, and every creation or
 * removal of a replica, must trigger a review.
 */
import type { GroupId, ReplicaId } from '../../../std/brands.ts';
import { allVoters } from '../../core/membership.ts';
import { isQuorum } from '../../core/quorum.ts';
import type { DriverContext } from '../driver-context.ts';
import type { GroupReplica } from '../group-replica.ts';
import { handicapOf } from '../leadership-transfer.ts';
import type { Peer } from '../links/peer.ts';
import type { Announcement, Heartbeat } from '../links/peer-codec.ts';
import type { LeaderTable } from './leader-table.ts';

const FIRST_WAVE_GROUPS = 48;

export class Following {
  readonly #context: DriverContext;
  readonly #table: LeaderTable;

  constructor(context: DriverContext, table: LeaderTable) {
    this.#context = context;
    this.#table = table;
  }

  heard(peer: Peer, heartbeat: Heartbeat): void {
    if (heartbeat.full) {
      this.#takeFull(peer, heartbeat.announcements);
      this.#electLeaderless();
    } else for (const announcement of heartbeat.announcements) this.#take(peer, announcement);
    const isNews = heartbeat.full || heartbeat.sequence !== peer.heardSequence || heartbeat.round !== peer.heardRound;
    peer.heardSequence = heartbeat.sequence;
    peer.heardRound = heartbeat.round;
    if (isNews) peer.ackDue = true;
    else peer.ackOwed = true;
  }

  #takeFull(peer: Peer, announcements: readonly Announcement[]): void {
    const before = peer.leaderships;
    peer.leaderships = new Map();
    for (const announcement of announcements) this.#take(peer, announcement);
    for (const [groupId, announcement] of before) {
      if (!peer.leaderships.has(groupId)) this.#lost(peer, announcement, this.#context.config.steppedDownDelayMs);
    }
  }

  /**
   * After a cluster start, elects leaders wherever a quorum is connected, without waiting for election timeouts.
   * Candidates campaign in replica order, so the preferred leader wins unless its broker is too late. Groups start in
   * waves, because a thousand simultaneous elections would all finish late. An existing leader announces itself
   * meanwhile, and pre-votes keep it from being deposed.
   */
  #electLeaderless(): void {
    const { replicas, peers, brokerId, nowMs, config } = this.#context;
    const leaderless = [...replicas.values()].filter(
      ({ core, role }) => core !== undefined && !core.quarantined && role === 'follower' && core.leaderId === 0,
    );
    // The same order on every broker, with the cluster metadata first.
    leaderless.sort((some, other) => some.groupId - other.groupId);
    for (const [position, replica] of leaderless.entries()) {
      const { membership } = replica;
      const voters = allVoters(membership);
      const isConnected = (id: ReplicaId): boolean => {
        const member = voters.find((voter) => voter.replicaId === id);
        return member?.brokerId === brokerId || (member !== undefined && peers.get(member.brokerId)?.live === true);
      };
      if (!isQuorum(membership, isConnected)) continue;
      const rank = voters.findIndex((voter) => voter.replicaId === replica.replicaId);
      const wave = waveOf(position);
      // A larger wave takes longer, and a second candidate in the middle of it would split the votes.
      const rankMs = Math.max(rank, 0) * config.leaderlessRankDelayMs * (1 + wave);
      const delayMs = config.rankDelayMs + wave * config.leaderlessWaveDelayMs + rankMs;
      this.#context.step(replica, { kind: 'leaderLost', nowMs, delayMs });
    }
  }

  #take(peer: Peer, announcement: Announcement): void {
    const { groupId } = announcement;
    const before = peer.leaderships.get(groupId);
    if (!announcement.leading) {
      peer.leaderships.delete(groupId);
      peer.forgetException(groupId);
      if (before !== undefined) this.#lost(peer, before, this.#context.config.steppedDownDelayMs);
      return;
    }
    peer.leaderships.set(groupId, announcement);
    // Exceptions belong to a term: both sides forget them when another one begins (see Leading).
    if (before?.term !== announcement.term) peer.forgetException(groupId);
    this.#hold(peer, announcement);
    this.#table.touch(groupId);
  }

  /** The core follows the announced leader, if its term allows that. */
  #hold(peer: Peer, announcement: Announcement): void {
    const replica = this.#receiverOf(announcement);
    if (replica !== undefined && peer.live) {
      const { leader, term } = announcement;
      this.#context.step(replica, { kind: 'leaderAnnounced', nowMs: this.#context.nowMs, leader, term });
    }
    this.#review(peer, announcement);
  }

  #receiverOf(announcement: Announcement): GroupReplica | undefined {
    const replica = this.#context.replicas.get(announcement.groupId);
    return replica?.core !== undefined && replica.replicaId === announcement.receiver ? replica : undefined;
  }

  /** Call when a replica is created, removed, quarantined or released, or when its term or leader changes. */
  reviewGroup(groupId: GroupId): void {
    for (const peer of this.#context.peers.values()) {
      const announcement = peer.leaderships.get(groupId);
      if (announcement !== undefined) this.#review(peer, announcement);
    }
  }

  #review(peer: Peer, announcement: Announcement): void {
    if (peer.link === undefined) return;
    const { groupId, receiver, term, leader } = announcement;
    if (receiver === 0) {
      peer.setOwnException(groupId, false);
      return;
    }
    const core = this.#receiverOf(announcement)?.core;
    const follows = core !== undefined && !core.quarantined && core.term === term && core.leaderId === leader;
    peer.setOwnException(groupId, !follows);
  }

  /** The replica's leader may have been announced before its core started. */
  replicaStarted(replica: GroupReplica): void {
    for (const peer of this.#context.peers.values()) {
      const announcement = peer.leaderships.get(replica.groupId);
      if (announcement !== undefined && peer.live) this.#hold(peer, announcement);
    }
  }

  /** The peer is dead or silent. Its groups need new leaders. */
  peerLost(peer: Peer): void {
    for (const announcement of peer.leaderships.values()) this.#lost(peer, announcement, 0);
  }

  /** The peer responds again on the same link, so its list is still valid. */
  peerBack(peer: Peer): void {
    for (const announcement of peer.leaderships.values()) {
      this.#hold(peer, announcement);
      this.#table.touch(announcement.groupId);
    }
  }

  /** The peer's process died or restarted, so it leads nothing. */
  forgetList(peer: Peer): void {
    const before = peer.leaderships;
    peer.leaderships = new Map();
    for (const announcement of before.values()) this.#lost(peer, announcement, 0);
  }

  #lost(peer: Peer, announcement: Announcement, delayMs: number): void {
    const { groupId, leader, term } = announcement;
    this.#table.touch(groupId);
    const replica = this.#context.replicas.get(groupId);
    const core = replica?.core;
    if (replica === undefined || core === undefined || core.term !== term || core.leaderId !== leader) return;
    const rankMs = rankOf(this.#context, replica, peer) * this.#context.config.rankDelayMs;
    this.#context.step(replica, { kind: 'leaderLost', nowMs: this.#context.nowMs, delayMs: delayMs + rankMs });
  }
}

/** Waves grow fourfold: all but the last finish early, and most groups still share messages and flushes. */
function waveOf(position: number): number {
  let wave = 0;
  for (let end = FIRST_WAVE_GROUPS; position >= end; end *= 4) wave++;
  return wave;
}

/**
 * This replica's rank among the possible successors of `lost`, with degraded brokers and full disks last. Survivors
 * that see the same live brokers agree on the order, so one election is usually enough. It differs per (group, term) to
 * spread the leaders.
 */
function rankOf(context: DriverContext, replica: GroupReplica, lost: Peer): number {
  const own = rankHash(replica.groupId, replica.currentTerm, replica.replicaId);
  const ownHandicap = handicapOf(context.diskFull, context.degradedBy !== undefined);
  let rank = 0;
  for (const member of allVoters(replica.membership)) {
    if (member.replicaId === replica.replicaId || member.brokerId === lost.brokerId) continue;
    const peer = context.peers.get(member.brokerId);
    if (peer?.fit !== true) continue;
    const handicap = handicapOf(peer.diskFull, peer.health.isDegraded);
    const isBefore =
      handicap === ownHandicap
        ? rankHash(replica.groupId, replica.currentTerm, member.replicaId) < own
        : handicap < ownHandicap;
    if (isBefore) rank++;
  }
  return rank;
}

function rankHash(groupId: number, term: number, replicaId: number): number {
  let hash = 0x811c9dc5;
  for (const value of [groupId, term, replicaId]) {
    hash = Math.imul(hash ^ (value >>> 0), 0x01000193);
    hash = Math.imul(hash ^ Math.floor(value / 2 ** 32), 0x01000193);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0x2c1b3c6d);
  return (hash ^ (hash >>> 12)) >>> 0;
}
