/** The order in which a fetch takes from the partitions of one leader. */
import { PASSES_PER_TURN, PRIORITIES } from '../../kafka-protocol/job-kinds.ts';
import type { SharePartition } from './share-partition.ts';

/** The highest priority has the rank 0. */
export function rankOf({ newJobs }: SharePartition): number {
  return PRIORITIES.indexOf(newJobs.topPriority);
}

/** Partitions with the same priority keep their order. Now and then, each of the others goes first in turn. */
export function byPriority(shares: readonly SharePartition[], fetches: number): readonly SharePartition[] {
  if (shares.every((share) => rankOf(share) === rankOf(shares[0]!))) return shares;
  const sorted = shares.toSorted((some, other) => rankOf(some) - rankOf(other));
  const turn = fetches / (PASSES_PER_TURN + 1);
  if (!Number.isInteger(turn)) return sorted;
  const lower = sorted.filter((share) => rankOf(share) > rankOf(sorted[0]!));
  const owed = lower.sort((some, other) => some.host.log.groupId - other.host.log.groupId)[turn % lower.length]!;
  return [owed, ...sorted.filter((share) => share !== owed)];
}
