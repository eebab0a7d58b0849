/**
 * The durable state of a KIP-848 group, and the change that moves it forward. The leader runs the assignor and puts the
 * result into the change, so replicas of different versions cannot disagree.
 */
import type { Protocol } from '../classic/select-protocol.ts';

/** Ascending partitions by topic id. No list is empty. */
export type Partitions = ReadonlyMap<string, readonly number[]>;
/** Topic id → partition → the member epoch in which it was granted. No inner map is empty. */
export type Grants = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** The epoch of a static member that has left and will return. */
export const STATIC_LEAVE_EPOCH = -2;
export const NO_PARTITIONS: ReadonlyMap<string, never> = new Map<string, never>();

/** What a member has said about itself. */
export interface MemberProfile {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** The regex matches only topics that this principal may describe. */
  readonly principal: string;
  readonly rebalanceTimeoutMs: number;
  /** Sorted and distinct. */
  readonly topicNames: readonly string[];
  /** Empty if there is none. */
  readonly regex: string;
  readonly assignor: string | null;
  /** Set for a member that uses the classic protocol. */
  readonly classic: { readonly sessionTimeoutMs: number; readonly protocols: readonly Protocol[] } | null;
}

/** A member owns `assigned` and `revoking`. No other member gets one of these partitions. */
export interface CurrentAssignment {
  readonly epoch: number;
  /** The member still has this epoch if it missed a response. */
  readonly previousEpoch: number;
  readonly assigned: Grants;
  readonly revoking: Grants;
}

/** Each part is immutable, and is stored again only if it was replaced. */
export interface ConsumerMember {
  readonly memberId: string;
  readonly profile: MemberProfile;
  readonly target: Partitions;
  readonly current: CurrentAssignment;
}

export interface AssignedTopic {
  readonly name: string;
  readonly partitionCount: number;
}

export interface ConsumerHeader {
  /** Counts the changes, so that none is applied to a state other than the one it was made from. */
  readonly revision: number;
  /** Grows whenever the group needs new targets. */
  readonly epoch: number;
  /** The group epoch for which the targets were computed. */
  readonly assignmentEpoch: number;
  readonly assignor: string;
  /** The index of the cluster metadata that `topics` and `matches` were read from. */
  readonly metadataIndex: number;
  /** The topics in the targets, by id. */
  readonly topics: ReadonlyMap<string, AssignedTopic>;
  /** Sorted topic names by {@link regexKeyOf}. A regex that is absent has not been matched yet. */
  readonly matches: ReadonlyMap<string, readonly string[]>;
}

export interface ConsumerState {
  readonly header: ConsumerHeader;
  readonly members: ReadonlyMap<string, ConsumerMember>;
}

/** Parts that are null stay as they are. */
export interface ConsumerChange extends Omit<ConsumerHeader, 'topics' | 'matches'> {
  /** The change holds the whole group, and replaces a group of either type. */
  readonly isWhole: boolean;
  readonly topics: ConsumerHeader['topics'] | null;
  readonly matches: ConsumerHeader['matches'] | null;
  readonly removed: readonly string[];
  readonly members: readonly {
    readonly memberId: string;
    readonly profile: MemberProfile | null;
    readonly target: Partitions | null;
    readonly current: CurrentAssignment | null;
  }[];
}

export interface AppliedConsumerState extends ConsumerState {
  readonly members: Map<string, ConsumerMember>;
}

export function regexKeyOf({ principal, regex }: Pick<MemberProfile, 'principal' | 'regex'>): string {
  return `${principal.length} ${principal}${regex}`;
}

/** No member ever gets epoch 0, which means "join" on the wire. */
export function emptyConsumerState(epoch: number): AppliedConsumerState {
  const first = Math.max(1, epoch);
  const lists = { topics: NO_PARTITIONS, matches: NO_PARTITIONS };
  return {
    header: { revision: 0, epoch: first, assignmentEpoch: first, assignor: '', metadataIndex: 0, ...lists },
    members: new Map(),
  };
}

/** Sorted, so that replicas with equal state write identical checkpoints. */
export function wholeChange({ header, members }: ConsumerState): ConsumerChange {
  return { ...header, isWhole: true, removed: [], members: [...members.keys()].sort().map((id) => members.get(id)!) };
}

/** Reuses the member map of `known`. Returns undefined, and changes nothing, if the change does not fit. */
export function applyConsumerChange(
  known: AppliedConsumerState | undefined,
  change: ConsumerChange,
): AppliedConsumerState | undefined {
  const { isWhole, removed, members: changed, ...header } = change;
  const before = isWhole ? emptyConsumerState(0) : known;
  if (before === undefined || (!isWhole && header.revision !== before.header.revision + 1)) return undefined;
  const { members } = before;
  const updated: ConsumerMember[] = [];
  for (const { memberId, ...parts } of changed) {
    const old = members.get(memberId);
    const profile = parts.profile ?? old?.profile;
    const target = parts.target ?? old?.target;
    const current = parts.current ?? old?.current;
    if (profile === undefined || target === undefined || current === undefined) return undefined;
    updated.push({ memberId, profile, target, current });
  }
  for (const memberId of removed) members.delete(memberId);
  for (const member of updated) members.set(member.memberId, member);
  const topics = header.topics ?? before.header.topics;
  return { header: { ...header, topics, matches: header.matches ?? before.header.matches }, members };
}
