/** Chooses a leader and voters from a group's surviving replicas when no election can succeed. Pure. */
import type { LogIndex, ReplicaId, Term } from '../../std/brands.ts';
import type { TermRun } from '../../wal/replica-storage.ts';
import { isVoter, leaveJoint } from './membership.ts';
import { isQuorum } from './quorum.ts';
import type { Member, Membership } from './types.ts';

export interface Survivor extends Member {
  /** False if it lost entries to corruption: it may have acknowledged more than it has. */
  readonly isIntact: boolean;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The terms of its log. The first run starts at the commit index. */
  readonly terms: readonly TermRun[];
  /** The last committed configuration and those after it. */
  readonly memberships: readonly Membership[];
}

export interface ChosenSurvivor {
  readonly survivor: Survivor;
  /** The survivor and the other intact voters. */
  readonly voters: readonly Member[];
  /** No quorum was possible without an intact survivor, so the chosen one has every committed entry. */
  readonly isComplete: boolean;
}

/** Whether one of the survivors can win an ordinary election. */
export function canElect(survivors: readonly Survivor[]): boolean {
  const intact = survivors.filter(({ isIntact }) => isIntact);
  return intact.some((candidate) => {
    const grants = (id: ReplicaId): boolean =>
      intact.some((other) => other.replicaId === id && compareLogs(other, candidate) <= 0);
    const mayLead = candidate.memberships.some((membership) => isVoter(membership, candidate.replicaId));
    return mayLead && isQuorum(candidate.memberships.at(-1)!, grants);
  });
}

/** `survivors` is not empty. The result does not depend on their order. */
export function chooseSurvivor(survivors: readonly Survivor[]): ChosenSurvivor {
  const furthest = survivors.reduce((some, other) => (other.commitIndex > some.commitIndex ? other : some));
  // A log with a later last term can still lack an entry that another survivor has applied (Raft paper, figure 8).
  const [survivor] = survivors
    .filter((each) => termAt(each, furthest.commitIndex) === termAt(furthest, furthest.commitIndex))
    .sort((a, b) => compareLogs(b, a) || Number(b.isIntact) - Number(a.isIntact) || a.replicaId - b.replicaId) as [
    Survivor,
  ];
  const intact = new Set(survivors.filter(({ isIntact }) => isIntact).map(({ replicaId }) => replicaId));
  const votes = ({ replicaId }: Member): boolean =>
    replicaId === survivor.replicaId || (intact.has(replicaId) && isVoter(survivor.memberships.at(-1)!, replicaId));
  // A leader leaves a joint configuration by itself, so the survivors may never have heard of the final one.
  const possible = survivor.memberships.flatMap((membership) => [membership, leaveJoint(membership)]);
  // A joining replica guesses the voters until its log names them, and may mistake another joiner for a voter.
  const isIntactVoter = (id: ReplicaId): boolean =>
    survivors.some(
      (each) => each.replicaId === id && each.isIntact && each.memberships.some((one) => isVoter(one, id)),
    );
  return {
    survivor,
    voters: survivors.filter(votes).map(({ replicaId, brokerId, storeId }) => ({ replicaId, brokerId, storeId })),
    // An empty log knows only the configuration that its replica was created with, which may be a guess.
    isComplete: survivor.lastIndex > 0 && possible.every((each) => !isQuorum(each, (id) => !isIntactVoter(id))),
  };
}

function compareLogs(some: Survivor, other: Survivor): number {
  return some.terms.at(-1)!.term - other.terms.at(-1)!.term || some.lastIndex - other.lastIndex;
}

function termAt({ terms, lastIndex }: Survivor, index: LogIndex): Term | undefined {
  return index > lastIndex ? undefined : terms.findLast(({ firstIndex }) => firstIndex <= index)?.term;
}
