/** Plans the recovery of one leaderless group from a survey of its surviving replicas. Pure. */

import type { GroupRecovery } from '../../admin-api/recovery.ts';
import { canElect, chooseSurvivor, type Survivor } from '../../raft/core/choose-survivor.ts';
import type { Member } from '../../raft/core/types.ts';
import { assert } from '../../std/assert.ts';
import { type GroupId, term } from '../../std/brands.ts';
import { eraOf, firstTermOf } from '../../std/term-era.ts';
import type { Hosts } from '../cluster/placement/hosts.ts';
import { type Adoption, planAdoptions } from './plan-salvage.ts';
import type { LeaderAppointment, Survey } from './replica-survey.ts';

export interface GroupFacts {
  readonly groupId: GroupId;
  /** Every replica that may exist. */
  readonly members: readonly Member[];
  /** The members that their brokers will create automatically if they are missing. */
  readonly expected: readonly Member[];
  /** No lost replica was in a later era than the maximum of this and the survivors' eras. */
  readonly era: number;
  readonly hosts: Hosts;
  /** False if the group has replicas in lost data directories, which `members` lacks. */
  readonly hasAllMembers: boolean;
}

export interface GroupPlan extends GroupRecovery {
  readonly endOffset: number | null;
  readonly stableOffset: number | null;
  /** Replicas that have no usable state. */
  readonly unusable: readonly Member[];
  /** The unusable replicas that lost their WAL before they had written a file. */
  readonly withoutFiles: readonly Member[];
  /** The unusable replicas whose ids must never act again. */
  readonly voteForgotten: readonly Member[];
  /** If there are any, they come first, and the next plan has the appointment. */
  readonly adoptions: readonly Adoption[];
  /** Each replica has its WAL or was stopped gracefully. Nothing acknowledged is lost, although entries may be. */
  readonly hasAcknowledged: boolean;
  /** With the action `empty`, undefined means that a replica must be created first. */
  readonly appointment: Omit<LeaderAppointment, 'commands'> | undefined;
}

const NOTHING = {
  broker: null,
  isComplete: false,
  lastWriteMs: null,
  endOffset: null,
  stableOffset: null,
  waitsFor: [],
  unusable: [],
  withoutFiles: [],
  voteForgotten: [],
  adoptions: [],
  hasAcknowledged: false,
  appointment: undefined,
} as const;

export function planGroup(
  facts: GroupFacts,
  survey: Pick<Survey, 'stores' | 'replicas'>,
  isLost: (storeId: string) => boolean,
): GroupPlan {
  const { groupId, members, expected } = facts;
  // An unreachable replica may have applied entries that the chosen one lacks, and could never follow it.
  const silent = members.filter(({ storeId }) => !isLost(storeId) && !survey.stores.has(storeId));
  if (silent.length > 0) {
    const waitsFor = [...new Set(silent.map(({ brokerId }) => brokerId))].sort((a, b) => a - b);
    return { ...NOTHING, action: 'blocked', waitsFor };
  }
  const reports = survey.replicas.get(groupId) ?? [];
  const isMember = ({ replicaId }: Member): boolean => members.some((member) => member.replicaId === replicaId);
  const survivors = reports.flatMap((each) => (each.kind === 'survivor' ? each.survivor : [])).filter(isMember);
  const stateLost = reports.flatMap((each) => (each.kind === 'stateLost' ? each.member : [])).filter(isMember);
  const voteForgotten = reports.flatMap((each) => (each.kind === 'voteForgotten' ? each.member : [])).filter(isMember);
  const unusable = [...stateLost, ...voteForgotten];
  const withoutFiles = reports
    .flatMap((each) => (each.kind === 'stateLost' && each.hasNoFiles ? each.member : []))
    .filter(isMember);
  const isComing = ({ replicaId, storeId }: Member): boolean =>
    !isLost(storeId) && [...survivors, ...unusable].every((each) => each.replicaId !== replicaId);
  if (reports.some(({ kind }) => kind === 'busy') || expected.some(isComing) || canElect(survivors)) {
    return { ...NOTHING, action: 'elect' };
  }
  const chosen = survivors.length === 0 ? undefined : chooseSurvivor(survivors);
  const { endOffset, stableOffset, lastWriteMs } =
    reports.find((each) => each.kind === 'survivor' && each.survivor === chosen?.survivor) ?? NOTHING;
  const salvaged = reports
    .flatMap((each) => (each.kind === 'stateLost' && each.files ? { ...each.member, ...each.files } : []))
    .filter(isMember);
  const whole = survivors.filter(({ isIntact }) => isIntact).length + salvaged.filter(({ isFinal }) => isFinal).length;
  const hasAcknowledged = salvaged.length > 0 && facts.hasAllMembers && whole === members.length;
  const adoptions = chosen?.isComplete
    ? []
    : planAdoptions(salvaged, survivors, chosen && { survivor: chosen.survivor, endOffset });
  if (adoptions.length > 0) {
    const { brokerId: broker, endOffset, lastWriteMs } = adoptions[0]!;
    return { ...NOTHING, action: 'continue', broker, endOffset, lastWriteMs, adoptions, hasAcknowledged };
  }
  if (chosen === undefined) return { ...NOTHING, action: 'empty', unusable, withoutFiles, voteForgotten };

  const { survivor, voters: possible, isComplete } = chosen;
  // The two halves of a joint configuration can have different brokers of one host.
  const apart = facts.hosts.onePerHost([survivor, ...possible].map(({ brokerId }) => brokerId));
  const voters = possible.filter(({ brokerId }) => apart.includes(brokerId));
  const learners = [...survivors, ...stateLost]
    .filter(({ replicaId }) => voters.every((voter) => voter.replicaId !== replicaId))
    .map(({ replicaId, brokerId, storeId }) => ({ replicaId, brokerId, storeId }));
  const known = Math.max(
    ...[...survivors, ...reports.filter((each) => each.kind === 'stateLost')].map((each) => each.term),
  );
  // The lost replicas may have had later terms, and clients ignore a leader epoch below one that they have seen.
  const next = isComplete ? known + 1 : firstTermOf(Math.max(eraOf(known), facts.era) + 1);
  for (const other of survivors) assertMayLead(survivor, next, other);
  const { replicaId, brokerId, lastIndex } = survivor;
  return {
    action: lastIndex === 0 ? 'empty' : 'continue',
    broker: brokerId,
    isComplete,
    lastWriteMs,
    endOffset,
    stableOffset,
    waitsFor: [],
    unusable,
    withoutFiles,
    voteForgotten,
    adoptions,
    hasAcknowledged,
    appointment: {
      groupId,
      survivor: { replicaId, brokerId, term: survivor.term, lastIndex },
      term: term(next),
      membership: { voters, votersOutgoing: [], learners },
    },
  };
}

/** An appointed leader overwrites the other logs, and no election has compared them with its own. */
function assertMayLead(leader: Survivor, newTerm: number, other: Survivor): void {
  const problem = `Replica ${leader.replicaId} must not be appointed, because replica ${other.replicaId}`;
  const endsInSameTerm = leader.terms.at(-1)!.term === other.terms.at(-1)!.term;
  assert(leader.lastIndex >= other.commitIndex, `${problem} has committed entries that it lacks`);
  assert(!endsInSameTerm || leader.lastIndex >= other.lastIndex, `${problem} has more of the same log`);
  assert(newTerm > other.term, `${problem} has already reached term ${newTerm}`);
}
