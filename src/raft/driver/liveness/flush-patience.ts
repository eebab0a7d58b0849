/**
 * Votes and acknowledgements wait for flushes, so no fixed timeout suits every disk. Heartbeats say how long each
 * broker's oldest write has waited, which shows whether a response can have been sent yet.
 */

import { allVoters } from '../../core/membership.ts';
import { quorumValue } from '../../core/quorum.ts';
import type { DriverServices } from '../driver-services.ts';
import type { Peer } from '../links/peer.ts';
import type { ReplicaView } from '../replica-view.ts';
import { isMuchSlower } from '../slow-brokers/delay-meter.ts';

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
    if (peer?.live !== true) continue;
    // Idle disks take a moment to find out that they are as slow.
    const isOutlier = peer.flushWaitMs > context.config.electionTimeoutMs && isMuchSlower(peer.flushWaitMs, quorumMs);
    if (!isOutlier) waitMs = Math.max(waitMs, peer.flushWaitMs);
  }
  return waitMs;
}

/** Extends the core's pledge to a candidate, which lasts half an election timeout, until the votes are flushed. */
export function ignoresPreVotes(context: DriverServices, replica: ReplicaView): boolean {
  const pledgedUntilMs = (replica.openVote?.flushedMs ?? context.nowMs) + context.config.electionTimeoutMs / 2;
  return context.nowMs >= pledgedUntilMs && awaitsFlushes(context, replica);
}

/** Whether the replica's timeout must be put off, because voters are still flushing what it waits for. */
export function awaitsFlushes(context: DriverServices, replica: ReplicaView): boolean {
  const marginMs = context.config.electionTimeoutMs / 2;
  const flushedUntilMs = context.nowMs - longestWaitMs(context, replica);
  if (replica.role === 'leader') return flushedUntilMs < replica.core!.deadlineMs - marginMs;
  return replica.openVote !== undefined && flushedUntilMs < replica.openVote.flushedMs + marginMs;
}
