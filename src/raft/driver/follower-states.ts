import type { FollowerState } from '../raft-group.ts';
import type { DriverServices } from './driver-services.ts';
import type { ReplicaView } from './replica-view.ts';

export function followerStates({ peers, clock, nowMs }: DriverServices, replica: ReplicaView): FollowerState[] {
  const brokers = new Map(Array.from(replica.members, ([brokerId, replicaId]) => [replicaId, brokerId]));
  return (replica.core?.progress() ?? []).map(({ replicaId, matchIndex, caughtUpMs }) => {
    const peer = peers.get(brokers.get(replicaId)!);
    return {
      replicaId,
      matchIndex,
      silentMs: peer?.wallMs === undefined ? Number.POSITIVE_INFINITY : clock.monotonicMs() - peer.wallHeardMs,
      behindMs: nowMs - caughtUpMs,
    };
  });
}
