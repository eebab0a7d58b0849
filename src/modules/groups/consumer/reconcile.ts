/**
 * Moves a member towards its target.
 *
 *     settled ──target lacks a partition──► revoking ──member no longer owns them──► new epoch
 *        ▲                                                                              │
 *        └──────────── the rest of the target is free ◄──── waiting for other members ◄─┘
 *
 * A member keeps its epoch while it revokes, and gets nothing new until it has finished.
 */
import {
  type ConsumerMember,
  type CurrentAssignment,
  type Grants,
  NO_PARTITIONS,
  type Partitions,
} from './consumer-state.ts';

export type PartitionTest = (topicId: string, partition: number) => boolean;

export interface Owners {
  ownerOf(topicId: string, partition: number): string | undefined;
}

/** `owns` tells what the member says that it owns. Returns the same object if nothing changes. */
export function reconcile(
  member: ConsumerMember,
  assignmentEpoch: number,
  owns: PartitionTest,
  owners: Owners,
): CurrentAssignment {
  const { memberId, target, current } = member;
  if (isSettled(member, assignmentEpoch) || someGranted(current.revoking, owns)) return current;
  const { kept, surplus } = splitGrants(current.assigned, target);
  if (someGranted(surplus, owns)) return { ...current, assigned: kept, revoking: surplus };
  let isChanged = current.epoch !== assignmentEpoch || surplus.size > 0 || current.revoking.size > 0;
  for (const [topicId, partitions] of target) {
    for (const partition of partitions) {
      if (kept.get(topicId)?.has(partition)) continue;
      // The member itself is the owner of a partition that it has just revoked.
      if ((owners.ownerOf(topicId, partition) ?? memberId) !== memberId) continue;
      grant(kept, topicId, partition, assignmentEpoch);
      isChanged = true;
    }
  }
  if (!isChanged) return current;
  const previousEpoch = current.epoch === assignmentEpoch ? current.previousEpoch : current.epoch;
  return { epoch: assignmentEpoch, previousEpoch, assigned: kept, revoking: NO_PARTITIONS };
}

/** The member has the latest epoch and exactly its target. */
export function isSettled({ target, current }: ConsumerMember, assignmentEpoch: number): boolean {
  const { epoch, assigned, revoking } = current;
  if (epoch !== assignmentEpoch || revoking.size > 0 || assigned.size !== target.size) return false;
  for (const [topicId, partitions] of target) {
    const granted = assigned.get(topicId);
    if (granted?.size !== partitions.length || !partitions.every((partition) => granted.has(partition))) return false;
  }
  return true;
}

type MutableGrants = Map<string, Map<number, number>>;

/** Divides grants into those in the target and the rest. */
export function splitGrants(grants: Grants, target: Partitions): { kept: MutableGrants; surplus: MutableGrants } {
  const kept: MutableGrants = new Map();
  const surplus: MutableGrants = new Map();
  for (const [topicId, epochs] of grants) {
    const wanted = new Set(target.get(topicId));
    epochs.forEach((epoch, partition) => {
      grant(wanted.has(partition) ? kept : surplus, topicId, partition, epoch);
    });
  }
  return { kept, surplus };
}

export function grant(grants: MutableGrants, topicId: string, partition: number, epoch: number): void {
  const epochs = grants.get(topicId);
  if (epochs === undefined) grants.set(topicId, new Map<number, number>().set(partition, epoch));
  else epochs.set(partition, epoch);
}

export function partitionsOf(grants: Grants): Partitions {
  return new Map(Array.from(grants, ([topicId, epochs]) => [topicId, [...epochs.keys()].sort((a, b) => a - b)]));
}

function someGranted(grants: Grants, test: PartitionTest): boolean {
  for (const [topicId, epochs] of grants) {
    for (const partition of epochs.keys()) if (test(topicId, partition)) return true;
  }
  return false;
}
