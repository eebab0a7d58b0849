/** The changes that members of both protocols make to the draft of a KIP-848 group, and the deadlines that follow. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { MemberIdentity } from '../group-requests.ts';
import { withTarget } from './assign-targets.ts';
import type { ConsumerHost } from './consumer-host.ts';
import { type ConsumerMember, type MemberProfile, NO_PARTITIONS, regexKeyOf } from './consumer-state.ts';
import { type GroupDraft, profileBytes } from './group-draft.ts';
import type { MemberDeadlines } from './member-deadlines.ts';
import { type PartitionTest, reconcile } from './reconcile.ts';

/** A whole group must fit into one entry. */
export const GROUP_PROFILE_BYTES_MAX = 32 * 2 ** 20;
const REGEXES_MAX = 100;

export interface Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export const OWNS_NOTHING: PartitionTest = () => false;

export class Membership {
  readonly groupId: string;
  readonly draft: GroupDraft;
  readonly deadlines: MemberDeadlines;
  readonly host: ConsumerHost;
  /** Members whose targets may hold topics that they have just unsubscribed from. */
  readonly #resubscribed = new Set<string>();

  constructor(groupId: string, draft: GroupDraft, deadlines: MemberDeadlines, host: ConsumerHost) {
    this.groupId = groupId;
    this.draft = draft;
    this.deadlines = deadlines;
    this.host = host;
  }

  /** An instance id with a different member id has been fenced. */
  identify({ memberId, groupInstanceId }: MemberIdentity): ConsumerMember | ErrorCode {
    const member = groupInstanceId === null ? this.draft.members.get(memberId) : this.draft.byInstance(groupInstanceId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    return member.memberId === memberId ? member : ErrorCode.FENCED_INSTANCE_ID;
  }

  /** Adds or updates a member. A static member takes over the partitions of the holder of its instance id. */
  admit(memberId: string, profile: MemberProfile): Refusal | undefined {
    const { draft } = this;
    const known = draft.members.get(memberId);
    if (known?.profile === profile) return undefined;
    const former = (profile.instanceId === null ? undefined : draft.byInstance(profile.instanceId)) ?? known;
    const refusal = this.#refuse(memberId, profile, former);
    if (refusal !== undefined) return refusal;
    const subscription = former && draft.subscriptionOf(former.memberId);
    const target = former?.target ?? NO_PARTITIONS;
    if (known !== undefined && known === former) draft.put({ ...known, profile });
    else {
      if (known !== undefined) this.remove(memberId);
      if (former !== undefined) draft.remove(former.memberId);
      const assigned = former?.current.assigned ?? NO_PARTITIONS;
      draft.put({
        memberId,
        profile,
        target,
        current: { epoch: 0, previousEpoch: 0, assigned, revoking: NO_PARTITIONS },
      });
    }
    const isResubscribed = subscription?.key !== draft.subscriptionOf(memberId)!.key;
    if (isResubscribed && target.size > 0) this.#resubscribed.add(memberId);
    if (isResubscribed || former?.profile.assignor !== profile.assignor) draft.raiseEpoch();
    return undefined;
  }

  #refuse(memberId: string, profile: MemberProfile, former: ConsumerMember | undefined): Refusal | undefined {
    const { draft } = this;
    const tooLarge = (why: string): Refusal => ({
      errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED,
      errorMessage: `The group ${why}`,
    });
    const { consumerMembersMax } = this.host.config;
    if (former === undefined && draft.members.size >= consumerMembersMax) {
      return tooLarge(`has ${consumerMembersMax} members; raise group.consumer.max.size`);
    }
    const freedBytes = former === undefined ? 0 : profileBytes(former.memberId, former.profile);
    if (draft.profileBytes - freedBytes + profileBytes(memberId, profile) > GROUP_PROFILE_BYTES_MAX) {
      return tooLarge(`would have more than ${GROUP_PROFILE_BYTES_MAX} bytes of subscriptions; subscribe with a regex`);
    }
    if (profile.regex !== '' && draft.regexKeys().add(regexKeyOf(profile)).size > REGEXES_MAX) {
      return tooLarge(`has ${REGEXES_MAX} different regexes; let members share them`);
    }
    return undefined;
  }

  remove(memberId: string): void {
    this.draft.remove(memberId);
    this.draft.raiseEpoch();
  }

  /** Runs before any member advances. The next targets may be a whole assignment interval away. */
  dropUnsubscribed(): void {
    for (const memberId of this.#resubscribed) {
      const member = this.draft.members.get(memberId);
      if (member === undefined) continue;
      const names = new Set(this.draft.topicNamesOf(this.draft.subscriptionOf(memberId)!));
      const target = new Map([...member.target].filter(([topicId]) => names.has(this.nameOf(topicId) ?? '')));
      if (target.size < member.target.size) this.draft.put(withTarget(member, target));
    }
    this.#resubscribed.clear();
  }

  /** Takes the member's next step towards its target. */
  advance(member: ConsumerMember, owns: PartitionTest): ConsumerMember {
    const { draft } = this;
    const isNew = member.current.epoch <= 0;
    const current = reconcile(member, draft.header.assignmentEpoch, isNew ? OWNS_NOTHING : owns, draft);
    if (current === member.current) return member;
    this.deadlines.cancel('rebalance', member.memberId);
    const advanced = { ...member, current };
    draft.put(advanced);
    return advanced;
  }

  /** Undefined for a deleted topic. */
  nameOf(topicId: string): string | undefined {
    return (this.draft.header.topics.get(topicId) ?? this.host.image().topicById(topicId))?.name;
  }

  renewSession(member: ConsumerMember): void {
    this.deadlines.restart('session', member.memberId, this.#sessionTimeoutMs(member));
  }

  /** Makes a member's deadlines fit its state, after a pass has changed it or has been taken back. */
  track(memberId: string): void {
    const { deadlines } = this;
    const member = this.draft.members.get(memberId);
    if (member === undefined) deadlines.cancel('session', memberId);
    else deadlines.start('session', memberId, this.#sessionTimeoutMs(member));
    if (member?.current.revoking.size) deadlines.start('rebalance', memberId, member.profile.rebalanceTimeoutMs);
    // A classic member also has to rejoin and sync in time.
    else if (!member?.profile.classic) deadlines.cancel('rebalance', memberId);
  }

  #sessionTimeoutMs({ profile }: ConsumerMember): number {
    return profile.classic?.sessionTimeoutMs ?? this.host.timesOf(this.groupId).sessionTimeoutMs;
  }
}

/** Returns `old` if nothing differs, so that it is not stored again. */
export function keepIfSame(old: MemberProfile | undefined, profile: MemberProfile): MemberProfile {
  if (old === undefined) return profile;
  const isSame = (key: keyof MemberProfile): boolean =>
    key === 'topicNames' ? isSameList(old.topicNames, profile.topicNames) : old[key] === profile[key];
  return (Object.keys(profile) as (keyof MemberProfile)[]).every(isSame) ? old : profile;
}

export function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((each, at) => each === b[at]));
}

export function sortedNames(names: readonly string[]): string[] {
  return [...new Set(names)].sort();
}
