import type { ForwardChannel } from '../../raft/forward-channel.ts';
import type { LeaderAnnouncement } from '../../raft/raft-group.ts';
import type { GroupId } from '../../std/brands.ts';
import type { Random } from '../../std/environment.ts';
import type { PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { GatewayChoice } from './gateway-choice.ts';
import type { CloseReason, GatewayMetrics } from './gateway-metrics.ts';
import type { OfflinePartitions } from './offline-partitions.ts';
import type { PeerCalls } from './peer-calls.ts';
import type { RewindChallenges } from './rewind-challenges.ts';

/** Below kafkajs's request timeout of 30 s, so that the client receives the actual error. */
export const HOLD_MS_MAX = 20_000;
export const RETRY_MS = 50;

const CLOSE_MESSAGES: Readonly<Record<CloseReason, string>> = {
  paused: 'This gateway was paused or cut off, so the client may have retried its request through another one',
  cut_off: 'This gateway cannot reach a partition leader, but another broker may be able to',
  empty_request: 'A Produce request with acks=0 has no partitions',
  stopping: 'This broker is stopping, and another one can serve the consumer',
  starved: 'This broker is starved of CPU or bandwidth, and a healthy one can serve the consumer',
  rewind: 'A batch may be a delayed copy of an old request; a client that still waits for it will send it again',
};

/** What the forwarders of one broker share. */
export interface GatewayParts extends HandlerServices {
  readonly random: Random;
  readonly channel: ForwardChannel;
  readonly peers: PeerCalls;
  readonly choice: GatewayChoice;
  readonly offline: OfflinePartitions;
  readonly rewinds: RewindChallenges;
  readonly isStarved: () => boolean;
  readonly metrics: GatewayMetrics;
}

/** A group's leader, if it is ready and this broker can pass requests to it. */
export function reachableLeader(parts: GatewayParts, groupId: GroupId): LeaderAnnouncement | undefined {
  const announcement = parts.raft.leaderOf(groupId);
  if (announcement?.ready !== true) return undefined;
  const { leader } = announcement;
  return leader === parts.cluster.brokerId || parts.peers.canCall(leader) ? announcement : undefined;
}

/** Whether waiting for the partition's leader is pointless, here and at any other gateway. */
export function isOffline(parts: GatewayParts, placement: PartitionPlacement): boolean {
  if (reachableLeader(parts, placement.groupId) !== undefined) return false;
  return !parts.choice.isBetterElsewhere && parts.offline.has(placement);
}

/** kafkajs then refreshes its metadata and sends the whole request again. */
export function closeClient({ metrics }: GatewayParts, context: RequestContext, reason: CloseReason): void {
  if (context.isClosed) return;
  metrics.closedConnections[reason]++;
  context.closeConnection(CLOSE_MESSAGES[reason]);
}
