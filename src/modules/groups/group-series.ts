/** Limits the metric series of groups without members. */
import { heaviestOf } from '../../broker/limits/holders.ts';
import type { Usage } from '../../broker/limits/limit-meter.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { GroupSize, ShardSizes } from './group-sizes.ts';

/** The groups that get no series. A leak must not hide the lag of a service whose consumers have all died. */
export function unreportedGroups(shards: readonly ShardSizes[], offsetsMax: number): ReadonlySet<string> {
  const unreported = new Set<string>();
  let excess = sumOf(shards, offsetsOf) - offsetsMax;
  if (excess <= 0) return unreported;
  const byPattern = Map.groupBy(emptyGroups(shards), ({ pattern }) => pattern);
  const users = Array.from(byPattern.values(), (groups) => ({ groups, offsets: sumOf(groups, offsetsOf) }));
  for (const { groups } of users.sort((some, other) => other.offsets - some.offsets)) {
    for (const { groupId, idleOffsets } of groups.toSorted((some, other) => some.committedMs - other.committedMs)) {
      if (excess <= 0) return unreported;
      unreported.add(groupId);
      excess -= idleOffsets;
    }
  }
  return unreported;
}

export function seriesUsage(shards: readonly ShardSizes[], offsetsMax: number): Usage {
  return {
    used: sumOf(shards, offsetsOf),
    max: offsetsMax,
    heaviest: () => heaviestOf(emptyGroups(shards), ({ pattern }) => `group ${pattern}`, offsetsOf),
  };
}

function emptyGroups(shards: readonly ShardSizes[]): GroupSize[] {
  return shards.flatMap(({ groups }) => [...groups.values()].filter(({ idleOffsets }) => idleOffsets > 0));
}

function offsetsOf({ idleOffsets }: GroupSize | ShardSizes): number {
  return idleOffsets;
}
