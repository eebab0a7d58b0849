/**
 * A KIP-848 group on the leader of its `__consumer_offsets` partition. The coordinator computes a target for each
 * member, and each member moves towards its own at its own pace (reconcile.ts), so no member stops for another.
 *
 * Everything but the deadlines is durable. After a failover, members continue in their epochs with a full session.
 */
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../consumer-subscription.ts';
import type { Group, LeaveDone } from '../group.ts';
import type { GroupCommand } from '../group-command.ts';
import type {
  GroupDescription,
  GroupSummary,
  JoinRequest,
  JoinResult,
  MemberIdentity,
  SyncRequest,
  SyncResult,
} from '../group-requests.ts';
import { assignTargets } from './assign-targets.ts';
import { ClassicProtocol } from './classic-protocol.ts';
import type { ConsumerHost } from './consumer-host.ts';
import { type ConsumerHeartbeat, ConsumerProtocol, type HeartbeatResult } from './consumer-protocol.ts';
import { type ConsumerState, emptyConsumerState, regexKeyOf } from './consumer-state.ts';
import {
  type ConsumerGroupDescription,
  describeAsClassic,
  describeConsumerGroup,
  stateNameOf,
} from './describe-consumer-group.ts';
import { canDowngrade, downgradeGroup } from './downgrade-group.ts';
import { GroupDraft } from './group-draft.ts';
import { GroupPasses } from './group-passes.ts';
import { MemberDeadlines } from './member-deadlines.ts';
import { isSameList, Membership } from './membership.ts';
import { RegexMatcher } from './regex-matcher.ts';

/** A member that has been asked to give up partitions, and has not done so yet. */
export interface SlowMember {
  readonly groupId: string;
  readonly clientId: string;
  readonly clientHost: string;
  readonly waitedMs: number;
  readonly rebalanceTimeoutMs: number;
}

export class ConsumerGroup implements Group {
  readonly #groupId: string;
  readonly #host: ConsumerHost;
  readonly #draft: GroupDraft;
  readonly #membership: Membership;
  readonly #passes: GroupPasses;
  readonly #consumers: ConsumerProtocol;
  readonly #classic: ClassicProtocol;
  readonly #regexes: RegexMatcher;
  /** The cluster's topics when the targets were last checked against them. */
  #checkedTopics: MetadataImage['topics'] | undefined;
  #nextAssignmentAtMs = Number.NEGATIVE_INFINITY;
  #metadata: 'unchecked' | 'refreshing' | 'refreshed' = 'unchecked';
  #isClosed = false;

  /** `isStored` is false for a group that is being created or converted. */
  constructor(groupId: string, host: ConsumerHost, state: ConsumerState, isStored: boolean) {
    this.#groupId = groupId;
    this.#host = host;
    this.#draft = new GroupDraft(state, isStored);
    const deadlines = new MemberDeadlines(host, () => this.#passes.submitOwn(() => this.#removeOverdue()));
    this.#membership = new Membership(groupId, this.#draft, deadlines, host);
    this.#passes = new GroupPasses(host, {
      settle: () => this.#settle(),
      store: (done) => this.#store(done),
      ended: () => this.isIdle && this.#end(),
    });
    this.#regexes = new RegexMatcher(host, (...found) => this.#passes.submitOwn(() => this.#setMatches(...found)));
    this.#classic = new ClassicProtocol(this.#membership);
    this.#consumers = new ConsumerProtocol(this.#membership, (profile, { mayDescribe }) => {
      const image = this.#currentImage();
      if (image !== undefined) this.#regexes.refresh(regexKeyOf(profile), profile.regex, image, mayDescribe);
    });
    for (const memberId of state.members.keys()) this.#membership.track(memberId);
  }

  get isIdle(): boolean {
    return this.#draft.members.size === 0 && this.#passes.isIdle;
  }

  consumerHeartbeat(request: ConsumerHeartbeat, done: (result: HeartbeatResult) => void): void {
    this.#passes.submit(this.#consumers.heartbeat(request, done));
  }

  join(request: JoinRequest, done: (result: JoinResult) => void): void {
    this.#passes.submit(this.#classic.join(request, done));
  }

  sync(request: SyncRequest, done: (result: SyncResult) => void): void {
    this.#passes.submit(this.#classic.sync(request, done));
  }

  heartbeat(identity: MemberIdentity, generation: number): ErrorCode {
    const errorCode = this.#classic.heartbeat(identity, generation);
    // Without a pass, a group of classic members would not notice new partitions.
    if (this.#passes.isIdle) this.#passes.submitOwn(() => {});
    return errorCode;
  }

  leave(identities: readonly MemberIdentity[], done: LeaveDone): void {
    const leaveOne = ({ memberId, groupInstanceId }: MemberIdentity): ErrorCode => {
      const holder = groupInstanceId === null ? undefined : this.#draft.byInstance(groupInstanceId);
      const member = this.#membership.identify({ memberId: memberId || (holder?.memberId ?? ''), groupInstanceId });
      if (typeof member === 'number') return member;
      this.#membership.remove(member.memberId);
      return ErrorCode.NONE;
    };
    this.#passes.submit({
      begin() {
        const codes = identities.map(leaveOne);
        return () => codes;
      },
      done: (codes) => done(ErrorCode.NONE, codes),
      failed: (errorCode) => done(errorCode, []),
    });
  }

  rebalance(): void {
    this.#passes.submitOwn(() => this.#draft.raiseEpoch());
  }

  /** Only apply can tell, because a deposed coordinator does not know the latest epochs. */
  checkCommit(): ErrorCode {
    return ErrorCode.NONE;
  }

  summary(): GroupSummary {
    const state = stateNameOf(this.#draft);
    const memberCount = this.#draft.members.size;
    return { groupId: this.#groupId, type: 'consumer', protocolType: CONSUMER_PROTOCOL_TYPE, state, memberCount };
  }

  describe(done: (result: GroupDescription | ErrorCode) => void): void {
    this.#read(() => describeAsClassic(this.#groupId, this.#draft, this.#membership), done);
  }

  describeConsumers(done: (result: ConsumerGroupDescription | ErrorCode) => void): void {
    this.#read(() => describeConsumerGroup(this.#groupId, this.#draft, this.#membership), done);
  }

  /** The caller has confirmed the leadership. The pass keeps changes that are not applied yet from showing. */
  #read<Result>(read: () => Result, done: (result: Result | ErrorCode) => void): void {
    this.#passes.submit({ begin: () => read, done, failed: done, isRoutine: () => true });
  }

  subscribedTopics(): ReadonlySet<string> | 'unknown' {
    const draft = this.#draft;
    if ([...draft.regexKeys()].some((key) => !draft.header.matches.has(key))) return 'unknown';
    return new Set([...draft.subscriptions()].flatMap((subscription) => draft.topicNamesOf(subscription)));
  }

  *slowMembers(): Generator<SlowMember> {
    for (const { memberId, profile } of this.#draft.members.values()) {
      const waitedMs = this.#membership.deadlines.ageMs('rebalance', memberId);
      const { clientId, clientHost, rebalanceTimeoutMs } = profile;
      if (waitedMs !== undefined) yield { groupId: this.#groupId, clientId, clientHost, waitedMs, rebalanceTimeoutMs };
    }
  }

  close(errorCode: ErrorCode): void {
    this.#isClosed = true;
    this.#membership.deadlines.close();
    this.#regexes.retain(new Set());
    this.#passes.close(errorCode);
  }

  #end(): void {
    if (this.#isClosed) return;
    this.close(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    this.#host.ended(this.#groupId);
  }

  #removeOverdue(): void {
    for (const [memberId, overdue] of this.#membership.deadlines.takeOverdue()) {
      const profile = this.#draft.members.get(memberId)?.profile;
      if (profile === undefined) continue;
      this.#membership.remove(memberId);
      const [group, member, clientId] = [this.#groupId, memberId, profile.clientId].map((text) => shortened(text));
      this.#host.log.info(
        { event: 'group-member-removed', group, member, clientId, timeout: overdue },
        overdue === 'session'
          ? 'Removing a group member whose session has expired'
          : 'Removing a group member that did not give up its partitions within its rebalance timeout',
      );
    }
  }

  #setMatches(key: string, names: readonly string[], metadataIndex: number): void {
    const draft = this.#draft;
    const known = draft.header.matches.get(key);
    if (known !== undefined && isSameList(known, names)) return;
    draft.header = {
      ...draft.header,
      matches: new Map(draft.header.matches).set(key, names),
      metadataIndex: Math.max(metadataIndex, draft.header.metadataIndex),
    };
    draft.raiseEpoch();
  }

  /** Brings the targets up to date, at most once per assignment interval. */
  #settle(): void {
    const draft = this.#draft;
    const { epoch, assignmentEpoch, revision } = draft.header;
    const isAssigning = epoch > assignmentEpoch;
    if (isAssigning) this.#dropUnusedMatches();
    if (draft.members.size === 0) {
      if (isAssigning)
        draft.header = { ...emptyConsumerState(epoch).header, revision, assignor: draft.header.assignor };
      return;
    }
    this.#membership.dropUnsubscribed();
    const nowMs = this.#host.nowMs();
    if (nowMs < this.#nextAssignmentAtMs || canDowngrade(this.#membership)) return;
    const image = this.#currentImage();
    if (image === undefined || (!isAssigning && image.topics === this.#checkedTopics)) return;
    this.#checkedTopics = image.topics;
    if (assignTargets(draft, image, this.#host.config.assignors)) {
      this.#nextAssignmentAtMs = nowMs + this.#host.timesOf(this.#groupId).assignmentIntervalMs;
    }
  }

  #dropUnusedMatches(): void {
    const draft = this.#draft;
    const keys = draft.regexKeys();
    this.#regexes.retain(keys);
    const matches = new Map([...draft.header.matches].filter(([key]) => keys.has(key)));
    if (matches.size < draft.header.matches.size) draft.header = { ...draft.header, matches };
  }

  /**
   * Undefined while this broker knows older metadata than the previous coordinator, and would take away partitions that
   * were just added. A refreshed image is current whatever its index, which a recovery can set back.
   */
  #currentImage(): MetadataImage | undefined {
    const image = this.#host.image();
    if (image.appliedIndex >= this.#draft.header.metadataIndex || this.#metadata === 'refreshed') return image;
    if (this.#metadata === 'unchecked') {
      this.#metadata = 'refreshing';
      void this.#host.refreshTopics().then((isFresh) => {
        this.#metadata = isFresh ? 'refreshed' : 'unchecked';
      });
    }
    return undefined;
  }

  #store(done: (errorCode: ErrorCode) => void): boolean {
    const command = this.#command();
    if (command === undefined) return false;
    this.#host.propose(command, (errorCode) => {
      const isApplied = errorCode === ErrorCode.NONE;
      // Only a refused proposal is certain to have left the durable state as it was.
      const isKnown = isApplied || (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE && this.#draft.isStored);
      if (!isKnown || (isApplied && command.kind === 'writeGroup')) this.#end();
      else if (!this.#isClosed) this.#endPass(isApplied);
      done(errorCode);
    });
    return true;
  }

  #command(): GroupCommand | undefined {
    if (canDowngrade(this.#membership)) return { kind: 'writeGroup', group: downgradeGroup(this.#membership) };
    const change = this.#draft.change();
    return (
      change && { kind: 'changeConsumerGroup', groupId: this.#groupId, timestampMs: this.#host.timestampMs(), change }
    );
  }

  #endPass(isApplied: boolean): void {
    for (const memberId of this.#draft.endPass(isApplied)) {
      this.#membership.track(memberId);
      if (!this.#draft.members.has(memberId)) this.#consumers.forget(memberId);
    }
    if (isApplied) return;
    this.#checkedTopics = undefined;
    this.#regexes.retain(new Set());
  }
}
