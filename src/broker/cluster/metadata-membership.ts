/**
 * Maintains the metadata group's membership. It has as many voters as formed the cluster, and at least three if there
 * are enough brokers. All other brokers are learners. A voter's new data directory inherits its seat, and a drained or
 * long-offline voter is replaced. A new controller continues where the last one stopped.
 */
import type { Member, Membership } from '../../raft/core/types.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import type { BrokerStandings } from './broker-standings.ts';
import type { BrokerRegistration, MetadataImage } from './metadata-image.ts';
import type { MetadataStateMachine } from './metadata-state-machine.ts';
import type { BrokerStanding } from './next-moves.ts';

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
  const learners = [...image.brokers.values()].filter(({ brokerId }) => !votes.has(brokerId)).map(memberOf);
  const isRight =
    current.votersOutgoing.length === 0 &&
    voters.length === current.voters.length &&
    voters.every((voter, position) => voter === current.voters[position]) &&
    sameReplicas(learners, current.learners);
  return isRight ? undefined : { voters, learners };
}

function withActiveVoters(
  voters: readonly Member[],
  { brokers }: Pick<MetadataImage, 'brokers'>,
  standings: readonly BrokerStanding[],
  founders: number,
): Member[] {
  const leaving = new Set(standings.filter(({ state }) => state === 'leaving').map(({ brokerId }) => brokerId));
  const staying = voters.filter(({ brokerId }) => !leaving.has(brokerId));
  const free = standings.filter(
    ({ brokerId, state }) => state === 'active' && voters.every((voter) => voter.brokerId !== brokerId),
  );
  const count = voterCount(voters.length, staying.length + free.length, founders);
  const missing = count - staying.length;
  if (missing < 0) {
    const live = new Set(standings.filter(({ isLive }) => isLive).map(({ brokerId }) => brokerId));
    const absence = ({ brokerId }: Member): number => (live.has(brokerId) ? 0 : 1);
    return staying.toSorted((some, other) => absence(some) - absence(other)).slice(0, count);
  }
  const racks = new Set(
    standings.filter(({ brokerId }) => staying.some((voter) => voter.brokerId === brokerId)).map(({ rack }) => rack),
  );
  const isOnNewRack = ({ rack }: BrokerStanding): boolean => rack === null || !racks.has(rack);
  const added: Member[] = [];
  while (added.length < missing && free.length > 0) {
    const chosen = free.find(isOnNewRack) ?? free[0]!;
    free.splice(free.indexOf(chosen), 1);
    racks.add(chosen.rack);
    added.push(memberOf(brokers.get(chosen.brokerId)!));
  }
  // A leaving broker stays a voter if there is no replacement.
  const kept = new Set(voters.filter(({ brokerId }) => leaving.has(brokerId)).slice(0, missing - added.length));
  return [...voters.filter((voter) => staying.includes(voter) || kept.has(voter)), ...added];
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
