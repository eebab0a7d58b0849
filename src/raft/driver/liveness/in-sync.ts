/** Decides which followers a leader counts for CheckQuorum and for the ISR. */
import type { BrokerId, ReplicaId } from '../../../std/brands.ts';
import { isQuorum } from '../../core/quorum.ts';
import type { RaftCore } from '../../core/raft-core.ts';
import type { Member } from '../../core/types.ts';
import type { DriverServices } from '../driver-services.ts';
import type { Peer } from '../links/peer.ts';
import type { ReplicaView } from '../replica-view.ts';
import { quorumDelayMs } from './flush-patience.ts';

/** A follower keeps up if it lags by at most this time, or by this many entries, as after a short absence. */
const KEEPING_UP_MS = 500;
const KEEPING_UP_ENTRIES = 4;
/** A follower's position is noted once per acknowledgement, and each of those can take two flushes. */
const LAG_FLUSHES = 4;

/** A leader does without a stalled peer only if the group has a quorum of others. */
export function isCountedOn(context: DriverServices, replica: ReplicaView, peer: Peer): boolean {
  return peer.fit || (peer.live && quorumDelayMs(context, replica, 0, ({ stalled }) => Number(stalled)) > 0);
}

/** A live peer counts as following until it reports an exception, even before it has seen the announcement. */
function isFollowing(context: DriverServices, replica: ReplicaView, brokerId: BrokerId): boolean {
  const peer = context.peers.get(brokerId);
  return peer !== undefined && isCountedOn(context, replica, peer) && !peer.exceptions.has(replica.groupId);
}

export function activeReplicas(context: DriverServices, replica: ReplicaView): ReadonlySet<ReplicaId> {
  const active = new Set<ReplicaId>([replica.replicaId]);
  const isStalled = (id: ReplicaId): boolean => context.peers.get(replica.memberOf(id)!.brokerId)?.stalled === true;
  // With five voters, those that this leader cannot reach may have a quorum that needs no stalled disk.
  const isReplaceable = isQuorum(replica.membership, (id) => id !== replica.replicaId && !isStalled(id));
  for (const [brokerId, replicaId] of replica.members) {
    if (isReplaceable && isStalled(replicaId)) continue;
    if (isFollowing(context, replica, brokerId)) active.add(replicaId);
  }
  return active;
}

/** Can the group do without the brokers whose disks are full? */
export function hasQuorumWithSpace(context: DriverServices, replica: ReplicaView): boolean {
  const having = new Set<ReplicaId>(context.diskFull ? [] : [replica.replicaId]);
  for (const [brokerId, replicaId] of replica.members) {
    if (isFollowing(context, replica, brokerId) && !context.peers.get(brokerId)!.diskFull) having.add(replicaId);
  }
  return isQuorum(replica.membership, (replicaId) => having.has(replicaId));
}

/** The ISR, if leader: itself and the voters that follow, get entries and are within replica.lag.time.max.ms. */
export function inSyncBrokers(context: DriverServices, replica: ReplicaView): readonly BrokerId[] {
  const { core } = replica;
  if (core === undefined || core.role !== 'leader') return [];
  const inSync: BrokerId[] = [];
  const flushMs = quorumDelayMs(context, replica, context.delayMs, (peer) => peer.delayMs);
  const since = context.nowMs - context.config.replicaLagTimeMaxMs - LAG_FLUSHES * flushMs;
  for (const member of replica.membership.voters) {
    if (member.replicaId === replica.replicaId) inSync.push(member.brokerId);
    else if (
      (!core.isBehindSince(member.replicaId, since) || waitsForLink(context, core, member, since)) &&
      !replica.withholding.isFrom(member.brokerId) &&
      !hasSuccessor(replica, member) &&
      isFollowing(context, replica, member.brokerId)
    )
      inSync.push(member.brokerId);
  }
  return inSync;
}

/** The voter is lost, and what its broker reports is about the learner that replaces it. */
function hasSuccessor({ membership }: ReplicaView, voter: Member): boolean {
  return membership.learners.some((each) => each.brokerId === voter.brokerId && each.replicaId > voter.replicaId);
}

/** A backlog that waits for a full link is not the follower's lag, as long as it keeps up with the commits. */
function waitsForLink({ peers }: DriverServices, core: RaftCore, member: Member, sinceMs: number): boolean {
  const window = peers.get(member.brokerId)?.appendWindow;
  return (
    window?.isCongested === true && window.deliveredMs >= sinceMs && core.hasCommittedOf(member.replicaId, sinceMs)
  );
}

export function isKeepingUp(context: DriverServices, replica: ReplicaView, broker: BrokerId): boolean {
  const follower = replica.members.get(broker);
  const progress = follower === undefined ? undefined : replica.progressOf(follower);
  if (progress === undefined || progress.state === 'snapshot') return false;
  const isClose =
    replica.lastIndex - progress.matchIndex <= KEEPING_UP_ENTRIES ||
    !replica.core!.isBehindSince(progress.replicaId, context.nowMs - KEEPING_UP_MS);
  return isClose && inSyncBrokers(context, replica).includes(broker);
}

/** The follower's view of the ISR, from the announcement of the leader that it follows. */
export function isListedInSync({ peers, brokerId }: DriverServices, replica: ReplicaView): boolean {
  const peer = replica.leader === undefined ? undefined : peers.get(replica.leader);
  const announced = peer?.live === true && peer.link !== undefined ? peer.leaderships.get(replica.groupId) : undefined;
  return announced?.term === replica.currentTerm && announced.inSync.includes(brokerId);
}

/** A lagging voter can drop out of the ISR without any event, so its group needs periodic checks. */
export function hasLaggards(replica: ReplicaView): boolean {
  const { core } = replica;
  if (core === undefined || core.role !== 'leader') return false;
  for (const progress of core.progress()) if (progress.voter && progress.matchIndex < core.lastIndex) return true;
  return false;
}
