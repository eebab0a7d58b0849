/** Each broker's replicas and what blocks their reassignment, for commands that wait for it. */

import type { PlacementStatus } from '../../../admin-api/placement.ts';
import { allVoters } from '../../../raft/core/membership.ts';
import type { Membership } from '../../../raft/core/types.ts';
import type { BrokerId } from '../../../std/brands.ts';
import { type MovesOptions, nextMoves } from './next-moves.ts';
import { loadOf } from './placement.ts';

export function placementStatus(
  options: MovesOptions,
  metadata: { readonly membership: Membership; readonly desired: Pick<Membership, 'voters'> },
): PlacementStatus {
  const { moves, moving, stuck } = nextMoves(options);
  const { replicas, leaders } = loadOf(options);
  const held = new Map<BrokerId, number>();
  const leaderless = new Map<BrokerId, number>();
  for (const { partitions } of options.topics.values()) {
    for (const partition of partitions) {
      for (const id of new Set([...partition.replicas, ...partition.removing].map(({ brokerId }) => brokerId))) {
        held.set(id, (held.get(id) ?? 0) + 1);
        if (!options.hasLeader(partition)) leaderless.set(id, (leaderless.get(id) ?? 0) + 1);
      }
    }
  }
  return {
    isMoving: moving > 0 || moves.length > 0,
    moving,
    stuck: stuck.length,
    brokers: options.brokers.map(({ brokerId, brokerHost, state, isLive }) => {
      const isOwn = (member: { readonly brokerId: BrokerId }): boolean => member.brokerId === brokerId;
      return {
        broker: brokerId,
        brokerHost: brokerHost ?? undefined,
        state,
        isLive,
        replicas: replicas.get(brokerId) ?? 0,
        leaders: leaders.get(brokerId) ?? 0,
        held: held.get(brokerId) ?? 0,
        stuck: stuck.filter((partition) => partition.replicas.some(isOwn)).length,
        leaderless: leaderless.get(brokerId) ?? 0,
        votes: allVoters(metadata.membership).some(isOwn),
        keepsVote: metadata.desired.voters.some(isOwn),
      };
    }),
  };
}
