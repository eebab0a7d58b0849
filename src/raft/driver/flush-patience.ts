/**
 * Votes and acknowledgements wait for flushes, so no fixed timeout suits every disk. Heartbeats say how long each
 * broker's oldest write has waited, which shows whether a response can have been sent yet.
 */
import { quorumValue } from '../core/quorum.ts';
import { allVoters } from '../core/membership.ts';
import { isMuchSlower } from './delay-meter.ts';
import type { DriverServices } from './driver-services.ts';
import type { Peer } from './peer.ts';
import type { ReplicaView } from './replica-view.ts';

/** The longest of the delays in the group's fastest live quorum; 0 if there is no live quorum. */
export function quorumDelayMs(
  { peers }: DriverServices,
  replica: ReplicaView,
  ownMs: number,
  delayOf: (peer: Peer) => number,
): number {
  const delayMs = -quorumValue(replica.membership, (id) => {
    if (id === replica.replicaId) return -ownMs;
    const peer = peers.get(replica.memberOf(id)!.brokerId);
    return peer?.live === true && !peer.exceptions.has(replica.groupId) ? -delayOf(peer) : Number.NEGATIVE_INFINITY;
  });
  return Number.isFinite(delayMs) ? delayMs : 0;
}

/** The age of the oldest unflushed write of the other voters, except those that are much slower than a quorum. */
function longestWaitMs(context: DriverServices, replica: ReplicaView): number {
  const quorumMs = quorumDelayMs(context, replica, context.delayMs, (peer) => peer.delayMs);
  let waitMs = 0;
  for (const { brokerId } of allVoters(replica.membership)) {
    const peer = context.peers.get(brokerId);
    if (peer?.live === true && !isMuchSlower(peer.flushWaitMs, quorumMs)) waitMs = Math.max(waitMs, peer.flushWaitMs);
  }
  return waitMs;
}

/** Whether the replica's timeout must be put off, because voters are still flushing what it waits for. */
export function awaitsFlushes(context: DriverServices, replica: ReplicaView): boolean {
  const marginMs = context.config.electionTimeoutMs / 2;
  const flushedUntilMs = context.nowMs - longestWaitMs(context, replica);
  if (replica.role === 'leader') return flushedUntilMs < replica.core!.deadlineMs - marginMs;
  return replica.openVote !== undefined && flushedUntilMs < replica.openVote.flushedMs + marginMs;
}
