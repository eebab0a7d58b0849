import { bool, struct } from '../../calls/binary.ts';

/** What a partition has learned about a share group. It lasts until the group is deleted. */
export interface ShareTraits {
  /** A worker of `flotilla/queue` has fetched, so retention keeps the group's jobs and its dead letters. */
  readonly hasWorkers: boolean;
  /** The group has met a delayed job, so every leader must read the times of its jobs. */
  readonly hasDelays: boolean;
}

export const NO_TRAITS: ShareTraits = { hasWorkers: false, hasDelays: false };

export const shareTraits = struct<ShareTraits>({ hasWorkers: bool, hasDelays: bool });

export function joinTraits(some: ShareTraits, other: ShareTraits): ShareTraits {
  return { hasWorkers: some.hasWorkers || other.hasWorkers, hasDelays: some.hasDelays || other.hasDelays };
}
