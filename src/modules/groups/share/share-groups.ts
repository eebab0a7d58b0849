/**
 * The share groups of one `__consumer_offsets` partition. No member owns a partition, so nothing is revoked and no
 * epoch is too old: each heartbeat brings its member up to date.
 */
import type { MetadataImage, TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { heartbeatWithin } from '../../../broker/config/group-config.ts';
import {
  type ResolveShareConfigs,
  type ShareConfigs,
  shareConfigsResolver,
} from '../../../broker/config/share-configs.ts';
import type { CoordinatorLog } from '../../../broker/coordinator/coordinator-log.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { DescribedShareGroup } from '../../../kafka-protocol/messages/share-group-describe.ts';
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../kafka-protocol/messages/share-group-heartbeat.ts';
import { MemberDeadlines } from '../consumer/member-deadlines.ts';
import type { GroupClock } from '../group.ts';
import { encodeGroupCommand, type GroupCommand } from '../group-command.ts';
import type { GroupConfig } from '../group-config.ts';
import type { GroupSummary } from '../group-requests.ts';
import type { GroupState } from '../group-state.ts';
import { type AssignedTopic, assignSimple } from './assign-simple.ts';
import {
  NO_CHANGE,
  NO_SHARE_GROUP,
  type PartitionStart,
  type SharedTopic,
  type ShareGroupChange,
  type ShareGroupState,
  type ShareMember,
} from './share-group-state.ts';
import type { StoredLedger } from './stored-ledger.ts';

const LEAVE_EPOCH = -1;
const RETRY_MS = 1000;

export type ShareHeartbeat = ShareGroupHeartbeatRequest & Pick<ShareMember, 'clientId' | 'clientHost'>;

export interface ShareHost extends GroupClock {
  readonly config: GroupConfig;
  image(): Pick<MetadataImage, 'topics' | 'topicById' | 'groupConfigs'>;
  refreshTopics(): Promise<boolean>;
  isConsumerGroup(groupId: string): boolean;
}

export class ShareGroups {
  readonly #log: CoordinatorLog;
  readonly #state: GroupState;
  readonly #host: ShareHost;
  readonly #resolveConfigs: ResolveShareConfigs;
  readonly #deadlines = new Map<string, MemberDeadlines>();
  readonly #assignments = new WeakMap<ShareGroupState, AssignedTopic[][]>();
  /** By group, the number of members that are proposed but not applied. */
  readonly #joining = new Map<string, number>();
  /** Groups whose offsets are being changed or deleted. */
  readonly #administered = new Set<string>();
  #tenure = 0;

  constructor(log: CoordinatorLog, state: GroupState, host: ShareHost) {
    this.#log = log;
    this.#state = state;
    this.#host = host;
    this.#resolveConfigs = shareConfigsResolver(host.config.shareProperties);
  }

  /** Changes whenever this broker stops being the coordinator. */
  get tenure(): number {
    return this.#tenure;
  }

  get isServing(): boolean {
    return this.#log.availability() === ErrorCode.NONE;
  }

  get ledgers(): ReadonlyMap<string, StoredLedger> {
    return this.#state.ledgers;
  }

  /** Starts the sessions of all members. */
  load(): void {
    for (const [groupId, { members }] of this.#state.shareGroups) {
      const sessionMs = this.#configsOf(groupId)['share.session.timeout.ms'];
      for (const { memberId } of members) this.#expect(groupId, memberId, sessionMs);
    }
  }

  close(): void {
    this.#tenure++;
    for (const deadlines of this.#deadlines.values()) deadlines.close();
    this.#deadlines.clear();
  }

  has(groupId: string): boolean {
    return this.#state.shareGroups.has(groupId) || this.#joining.has(groupId);
  }

  isPaused(groupId: string): boolean {
    return this.#configsOf(groupId)['share.delivery.paused'];
  }

  /** An unknown group is empty. */
  stateOf(groupId: string): ShareGroupState {
    return this.#state.shareGroups.get(groupId) ?? NO_SHARE_GROUP;
  }

  list(): GroupSummary[] {
    return Array.from(this.#state.shareGroups, ([groupId, group]) => {
      return {
        groupId,
        type: 'share',
        protocolType: 'share',
        state: nameOfState(group),
        memberCount: group.members.length,
      };
    });
  }

  /** NONE if what is read next is current. */
  confirm(): Promise<ErrorCode> {
    return new Promise((resolve) => this.#log.confirmed(resolve));
  }

  async describe(groupId: string): Promise<DescribedShareGroup | ErrorCode> {
    const errorCode = await this.confirm();
    const group = this.#state.shareGroups.get(groupId);
    if (errorCode !== ErrorCode.NONE || group === undefined) return errorCode || ErrorCode.GROUP_ID_NOT_FOUND;
    const { epoch } = group;
    const members = group.members.map((member) => {
      return { ...member, memberEpoch: epoch, assignment: { topicPartitions: this.#assignmentOf(group, member) } };
    });
    return {
      errorCode,
      groupId,
      groupState: nameOfState(group),
      groupEpoch: epoch,
      assignmentEpoch: epoch,
      assignorName: 'simple',
      members,
    };
  }

  async heartbeat(request: ShareHeartbeat): Promise<ShareGroupHeartbeatResponse> {
    const { groupId, memberId, memberEpoch } = request;
    if (this.#availability(groupId) === ErrorCode.NONE && this.#hasRecreatedTopic(groupId))
      await this.#forgetDeletedTopics(groupId);
    const unavailable = this.#availability(groupId);
    if (unavailable !== ErrorCode.NONE) return { errorCode: unavailable };
    const refusal = this.#refuse(request);
    if (refusal !== undefined) {
      const deposed = await this.confirm();
      return deposed === ErrorCode.NONE ? refusal : { errorCode: deposed };
    }
    if (memberEpoch === LEAVE_EPOCH)
      return { errorCode: await this.#remove(groupId, [memberId]), memberId, memberEpoch };

    const configs = this.#configsOf(groupId);
    const sessionMs = configs['share.session.timeout.ms'];
    if (memberEpoch > 0) this.#expect(groupId, memberId, sessionMs);
    const errorCode = (await this.#update(request)) || this.#log.availability();
    const member = this.#memberOf(request);
    if (errorCode !== ErrorCode.NONE || member === undefined)
      return { errorCode: errorCode || ErrorCode.UNKNOWN_MEMBER_ID };
    this.#expect(groupId, memberId, sessionMs);
    void this.#forgetDeletedTopics(groupId);
    const group = this.stateOf(groupId);
    const isInformed = memberEpoch === group.epoch && request.subscribedTopicNames === null;
    return {
      errorCode,
      memberId,
      memberEpoch: group.epoch,
      heartbeatIntervalMs: heartbeatWithin(sessionMs, configs['share.heartbeat.interval.ms']),
      assignment: isInformed ? null : { topicPartitions: this.#assignmentOf(group, member) },
    };
  }

  /** Records a leader's proposal unless there is an earlier one. Undefined while no member reads the topic. */
  async start(groupId: string, topicId: string, proposed: PartitionStart): Promise<PartitionStart | undefined> {
    const find = (): SharedTopic | undefined => this.stateOf(groupId).topics.find((each) => each.topicId === topicId);
    const topic = find();
    if (
      this.#availability(groupId) !== ErrorCode.NONE ||
      this.stateOf(groupId).members.length === 0 ||
      topic === undefined
    )
      return undefined;
    const offset = proposed.partition < topic.firstPartitionCount ? proposed.offset : 0;
    const errorCode = await this.change(groupId, { topics: [{ ...topic, starts: [{ ...proposed, offset }] }] });
    return errorCode === ErrorCode.NONE
      ? find()?.starts.find(({ partition }) => partition === proposed.partition)
      : undefined;
  }

  /** Runs `work` if the group is empty or unknown, and keeps members out meanwhile. */
  async whileEmpty<Result>(groupId: string, work: () => Promise<Result>): Promise<Result | ErrorCode> {
    if (!(await this.#host.refreshTopics())) return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    const errorCode = (await this.confirm()) || this.#availability(groupId);
    if (errorCode !== ErrorCode.NONE) return errorCode;
    if (this.#host.isConsumerGroup(groupId)) return ErrorCode.GROUP_ID_NOT_FOUND;
    if (this.#sizeOf(groupId) > 0) return ErrorCode.NON_EMPTY_GROUP;
    this.#administered.add(groupId);
    return work().finally(() => this.#administered.delete(groupId));
  }

  change(groupId: string, change: Partial<ShareGroupChange>): Promise<ErrorCode> {
    return this.#propose({ kind: 'changeShareGroup', groupId, ...NO_CHANGE, ...change });
  }

  storeLedger(groupId: string, ledger: StoredLedger | null): Promise<ErrorCode> {
    return this.#propose({ kind: 'storeLedger', groupId, ledger });
  }

  /** Only the coordinator's part of the group. */
  delete(groupId: string): Promise<ErrorCode> {
    return this.#propose({ kind: 'deleteGroup', groupId });
  }

  /** A group's progress never expires, so only groups without members and topics do. */
  expire(): void {
    for (const groupId of this.withoutMembers())
      void (this.stateOf(groupId).topics.length === 0 ? this.delete(groupId) : this.#forgetDeletedTopics(groupId));
  }

  /** It leaves out those that cannot be changed now. */
  withoutMembers(): string[] {
    return [...this.#state.shareGroups.keys()].filter(
      (groupId) => this.#availability(groupId) === ErrorCode.NONE && this.#sizeOf(groupId) === 0,
    );
  }

  #propose(command: GroupCommand): Promise<ErrorCode> {
    return new Promise((resolve) => this.#log.propose(encodeGroupCommand(command), ErrorCode.INVALID_REQUEST, resolve));
  }

  #availability(groupId: string): ErrorCode {
    return (
      this.#log.availability() ||
      (this.#administered.has(groupId) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NONE)
    );
  }

  #refuse(request: ShareHeartbeat): ShareGroupHeartbeatResponse | undefined {
    const { groupId, memberEpoch } = request;
    const membersMax = this.#host.config.shareProperties['group.share.max.size'];
    if (this.#host.isConsumerGroup(groupId)) {
      return {
        errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
        errorMessage: `Group ${groupId} is a consumer group. Give the share group another id`,
      };
    }
    if (this.#memberOf(request) !== undefined) {
      return memberEpoch > this.stateOf(groupId).epoch ? { errorCode: ErrorCode.FENCED_MEMBER_EPOCH } : undefined;
    }
    if (memberEpoch !== 0) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
    if (this.#sizeOf(groupId) < membersMax) return undefined;
    return {
      errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED,
      errorMessage: `The group has reached group.share.max.size=${membersMax}`,
    };
  }

  /** Stores the member and its topics, if they are new or have changed. */
  async #update(request: ShareHeartbeat): Promise<ErrorCode> {
    const { groupId, memberId, clientId, clientHost } = request;
    const known = this.#memberOf(request);
    const subscribedTopicNames = [...new Set(request.subscribedTopicNames ?? known?.subscribedTopicNames)].sort();
    const shared = this.stateOf(groupId).topics;
    const counts = new Map(shared.map((each) => [each.topicId, each.partitionCount]));
    const names = new Set(shared.map(({ name }) => name));
    const topics = subscribedTopicNames
      .flatMap((name) => this.#host.image().topics.get(name) ?? [])
      // librdkafka drops all its partitions for good if an assignment has two ids for one name.
      .filter(({ topicId, name }) => counts.has(topicId) || !names.has(name))
      .filter(({ topicId, partitions }) => partitions.length > (counts.get(topicId) ?? 0))
      .map(sharedTopic);
    if (known?.subscribedTopicNames.join() === subscribedTopicNames.join()) {
      return topics.length === 0 ? ErrorCode.NONE : this.change(groupId, { topics });
    }
    const member = {
      memberId,
      rackId: request.rackId ?? known?.rackId ?? null,
      clientId,
      clientHost,
      subscribedTopicNames,
    };
    this.#countJoining(groupId, 1);
    return this.change(groupId, { members: [member], topics }).finally(() => this.#countJoining(groupId, -1));
  }

  #countJoining(groupId: string, by: number): void {
    const count = (this.#joining.get(groupId) ?? 0) + by;
    if (count === 0) this.#joining.delete(groupId);
    else this.#joining.set(groupId, count);
  }

  #hasRecreatedTopic(groupId: string): boolean {
    const { topics } = this.#host.image();
    return this.stateOf(groupId).topics.some(({ name, topicId }) => (topics.get(name)?.topicId ?? topicId) !== topicId);
  }

  async #forgetDeletedTopics(groupId: string): Promise<void> {
    const isMissing = (topicId: string): boolean => this.#host.image().topicById(topicId) === undefined;
    const missing = this.stateOf(groupId)
      .topics.map(({ topicId }) => topicId)
      .filter(isMissing);
    // An earlier coordinator may have had newer metadata.
    if (missing.length === 0 || !(await this.#host.refreshTopics()) || !missing.every(isMissing)) return;
    await this.change(groupId, { removedTopicIds: missing });
  }

  #expect(groupId: string, memberId: string, withinMs: number): void {
    const deadlines: MemberDeadlines =
      this.#deadlines.get(groupId) ??
      new MemberDeadlines(this.#host, () => {
        const overdue = [...deadlines.takeOverdue().keys()];
        if (overdue.length > 0) void this.#remove(groupId, overdue);
      });
    this.#deadlines.set(groupId, deadlines);
    deadlines.restart('session', memberId, withinMs);
  }

  async #remove(groupId: string, removedMemberIds: readonly string[]): Promise<ErrorCode> {
    const errorCode = await this.change(groupId, { removedMemberIds });
    const deadlines = this.#deadlines.get(groupId);
    for (const memberId of removedMemberIds) {
      if (this.#memberOf({ groupId, memberId }) === undefined) deadlines?.cancel('session', memberId);
      else deadlines?.start('session', memberId, RETRY_MS);
    }
    if (this.stateOf(groupId).members.length === 0) {
      deadlines?.close();
      this.#deadlines.delete(groupId);
    }
    return errorCode;
  }

  #memberOf({ groupId, memberId }: Pick<ShareHeartbeat, 'groupId' | 'memberId'>): ShareMember | undefined {
    return this.stateOf(groupId).members.find((member) => member.memberId === memberId);
  }

  #sizeOf(groupId: string): number {
    return this.stateOf(groupId).members.length + (this.#joining.get(groupId) ?? 0);
  }

  #configsOf(groupId: string): ShareConfigs {
    return this.#resolveConfigs(this.#host.image().groupConfigs.get(groupId));
  }

  #assignmentOf(group: ShareGroupState, member: ShareMember): AssignedTopic[] {
    const assignment = this.#assignments.get(group) ?? assignSimple(group);
    this.#assignments.set(group, assignment);
    return assignment[group.members.indexOf(member)]!;
  }
}

export function sharedTopic({ topicId, name, partitions }: TopicImage): SharedTopic {
  return { topicId, name, partitionCount: partitions.length, firstPartitionCount: partitions.length, starts: [] };
}

function nameOfState({ members }: ShareGroupState): 'Empty' | 'Stable' {
  return members.length === 0 ? 'Empty' : 'Stable';
}
