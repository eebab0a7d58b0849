/**
 * Maintains the metadata group's membership. It has as many voters as formed the cluster, and at least three if there
 * are enough hosts. All other brokers are learners. A voter's new data directory inherits its seat. A voter is replaced
 * if it is drained, long offline, on the host of another, or on a crowded rack. A new controller continues where the
 * last one stopped.
 */

import { allMembers } from '../../../raft/core/membership.ts';
import type { Member, Membership } from '../../../raft/core/types.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { BrokerRegistration, MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import { betterRacks } from '../placement/better-racks.ts';
import type { BrokerStandings } from '../placement/broker-standings.ts';
import { hostsOf } from '../placement/hosts.ts';
import type { BrokerStanding } from '../placement/next-moves.ts';

const INTERVAL_MS = 1000;
/** The fewest that survive one failure. */
export const VOTERS_MIN = 3;

export interface MembershipFacts {
  readonly stateMachine: MetadataStateMachine;
  readonly standings: BrokerStandings;
  /** How many voters formed the cluster. */
  readonly founders: number;
}

/** The membership to move to; undefined if `current` is right. */
export function desiredMembership(
  current: Membership,
  { stateMachine: { image }, standings, founders }: MembershipFacts,
): Pick<Membership, 'voters' | 'learners'> | undefined {
  const voters = withActiveVoters(
    current.voters.map((voter) => {
      const registration = image.brokers.get(voter.brokerId);
      return registration === undefined || registration.storeId === voter.storeId ? voter : memberOf(registration);
    }),
    image,
    standings.all(),
    founders,
  );
  const votes = new Set(voters.map((voter) => voter.brokerId));
  // An initial voter has its replica before it registers, and a registration finds that replica's id only here.
  const unregistered = allMembers(current).filter(({ brokerId }) => !image.registrations.has(brokerId));
  const members = [...Array.from(image.brokers.values(), memberOf), ...unregistered];
  const learners = members.filter(({ brokerId }) => !votes.has(brokerId));
  const isRight =
    current.votersOutgoing.length === 0 &&
    voters.length === current.voters.length &&
    voters.every((voter, position) => voter === current.voters[position]) &&
    sameReplicas(learners, current.learners);
  return isRight ? undefined : { voters, learners };
}

export function withActiveVoters(
  voters: readonly Member[],
  { brokers }: Pick<MetadataImage, 'brokers'>,
  standings: readonly BrokerStanding[],
  founders: number,
): readonly Member[] {
  const hosts = hostsOf({ brokers });
  const idsOf = (some: readonly { readonly brokerId: BrokerId }[]): BrokerId[] => some.map(({ brokerId }) => brokerId);
  const leaving = idsOf(standings.filter(({ state }) => state === 'leaving'));
  const live = idsOf(standings.filter(({ isLive }) => isLive));
  const absence = ({ brokerId }: Member): number => (live.includes(brokerId) ? 0 : 1);
  const liveFirst = voters.toSorted((some, other) => absence(some) - absence(other));
  const apart = hosts.onePerHost(idsOf(liveFirst).filter((id) => !leaving.includes(id)));
  const staying = liveFirst.filter(({ brokerId }) => apart.includes(brokerId));
  // An initial voter votes before it has registered, and could be on any host.
  const areHostsKnown = voters.every(({ brokerId }) => brokers.has(brokerId));
  let free = standings
    .filter(({ brokerId, state }) => state === 'active' && !hosts.isTaken(brokerId, apart))
    .filter(({ brokerId }) => areHostsKnown || hosts.nameOf(brokerId) === undefined)
    .sort((some, other) => hosts.laneOf(some.brokerId) - hosts.laneOf(other.brokerId));
  const count = voterCount(voters.length, staying.length + hosts.count(idsOf(free)), founders);
  const missing = count - staying.length;
  if (missing < 0) return staying.slice(0, count);
  if (missing === 0 && staying.length === voters.length) {
    // A voter that is offline may be replaced soon, and the quorum has no voter to spare until then.
    const candidates = idsOf(voters).every((id) => live.includes(id)) ? idsOf(free) : [];
    return onBetterRacks(voters, candidates, { brokers });
  }
  const racks = new Set(standings.filter(({ brokerId }) => apart.includes(brokerId)).map(({ rack }) => rack));
  const isOnNewRack = ({ rack }: BrokerStanding): boolean => rack === null || !racks.has(rack);
  const added: Member[] = [];
  while (added.length < missing && free.length > 0) {
    const chosen = free.find(isOnNewRack) ?? free[0]!;
    free = free.filter(({ brokerId }) => !hosts.isTaken(brokerId, [chosen.brokerId]));
    racks.add(chosen.rack);
    added.push(memberOf(brokers.get(chosen.brokerId)!));
  }
  // A broker stays a voter if there is no replacement.
  const kept = voters
    .filter((voter) => !staying.includes(voter) && !hosts.isTaken(voter.brokerId, idsOf(added)))
    .slice(0, missing - added.length);
  if (added.length + kept.length < missing) return voters;
  return [...voters.filter((voter) => staying.includes(voter) || kept.includes(voter)), ...added];
}

/** Moves the newest vote of the most crowded rack, which returns a vote to a rack that lost it in an outage. */
function onBetterRacks(
  voters: readonly Member[],
  candidates: readonly BrokerId[],
  { brokers }: Pick<MetadataImage, 'brokers'>,
): readonly Member[] {
  const racks = new Map(Array.from(brokers.values(), ({ brokerId, rack }) => [brokerId, rack]));
  const better = betterRacks({ replicas: voters }, candidates, racks, hostsOf({ brokers }));
  if (better === undefined) return voters;
  return [...voters.filter(({ brokerId }) => brokerId !== better.from.at(-1)), memberOf(brokers.get(better.to[0]!)!)];
}

/** Prefers an odd number, because one more voter tolerates no more failures. */
function voterCount(present: number, available: number, founders: number): number {
  if (available < VOTERS_MIN) return present;
  const most = Math.min(available, Math.max(founders, VOTERS_MIN));
  return most % 2 === 1 ? most : most - 1;
}

function memberOf({ metadataReplicaId, brokerId, storeId }: BrokerRegistration): Member {
  return { replicaId: metadataReplicaId, brokerId, storeId };
}

export function sameReplicas(some: readonly Member[], others: readonly Member[]): boolean {
  const ids = new Set(some.map((member) => member.replicaId));
  return some.length === others.length && others.every((member) => ids.has(member.replicaId));
}

export interface MetadataMembershipOptions extends MembershipFacts {
  readonly raft: Pick<RaftGroups, 'get'>;
  readonly timers: Timers;
  fail(error: unknown): void;
}

/** Acts only on the controller. */
export function metadataMembershipTask(options: MetadataMembershipOptions): BackgroundTask {
  const { raft, timers, fail } = options;
  return new BackgroundTask({
    timers,
    intervalMs: INTERVAL_MS,
    fail,
    async run() {
      const group = raft.get(METADATA_GROUP_ID);
      if (group === undefined || group.role !== 'leader' || !group.isReady) return;
      const desired = desiredMembership(group.membership, options);
      // If the change fails, the next run retries.
      if (desired !== undefined) await group.changeVoters(desired.voters, desired.learners);
    },
  });
}
