/**
 * All groups of one `__consumer_offsets` partition: the durable state that every replica applies, and the running
 * groups on the leader.
 *
 * Requests are served only once the leader has applied an entry of its own term, and durable changes are acknowledged
 * after apply. On loss of leadership, parked requests fail with NOT_COORDINATOR and the running groups are dropped.
 */

import type { ConsumerGroupTimes } from '../../broker/config/group-config.ts';
import { CoordinatorLog, type ReplicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { ConsumerGroup, type SlowMember } from './consumer/consumer-group.ts';
import {
  type ConsumerHeartbeat,
  type HeartbeatResult,
  heartbeatError,
  refused,
  unknownMember,
} from './consumer/consumer-protocol.ts';
import { type ConsumerGroupDescription, describeConsumerGroup } from './consumer/describe-consumer-group.ts';
import { readAssignment } from './consumer-subscription.ts';
import type { GroupClock, LeaveDone } from './group.ts';
import { joinError, syncError } from './group-answers.ts';
import { encodeGroupCommand, type GroupCommand } from './group-command.ts';
import { GroupOffsets, type OffsetsOptions } from './group-offsets.ts';
import type {
  GroupDescription,
  GroupSummary,
  JoinRequest,
  JoinResult,
  MemberIdentity,
  SyncRequest,
  SyncResult,
} from './group-requests.ts';
import type { GroupState } from './group-state.ts';
import { RunningGroups } from './running-groups.ts';
import { ShareGroups } from './share/share-groups.ts';
import { UnheardMembers } from './unheard-members.ts';

export interface ShardOptions extends OffsetsOptions {
  readonly log: ReplicatedLog;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly timesOf: (groupId: string) => ConsumerGroupTimes;
  readonly events: Log;
  readonly onMemberFound?: () => void;
}

/** A client id may have the protocol's maximum string length, so it is truncated to fit in a member id. */
const MEMBER_ID_PREFIX_MAX = 249;

export class GroupShard {
  readonly offsets: GroupOffsets;
  readonly shares: ShareGroups;
  readonly unheard: UnheardMembers;
  readonly #log: CoordinatorLog;
  readonly #state: GroupState;
  readonly #options: ShardOptions;
  readonly #groups: RunningGroups;

  constructor(options: ShardOptions) {
    const { environment, config, image, refreshTopics, timesOf } = options;
    const log = new CoordinatorLog(options.log);
    this.#options = options;
    this.#log = log;
    this.#state = options.state;
    this.unheard = new UnheardMembers(options.state, options.onMemberFound);
    const clock: GroupClock = {
      nowMs: () => environment.clock.monotonicMs(),
      after: (delayMs, callback) => environment.timers.after(delayMs, callback),
      soon: (callback) => environment.timers.soon(callback),
    };
    const isConsumerGroup = (groupId: string): boolean => this.#exists(groupId);
    this.shares = new ShareGroups(log, options.state, { ...clock, config, image, refreshTopics, isConsumerGroup });
    this.#groups = new RunningGroups(options.state, {
      config,
      image,
      refreshTopics,
      timesOf,
      log: options.events,
      ...clock,
      newMemberId: (prefix) => this.#newMemberId(prefix),
      timestampMs: options.stampMs,
      persist: (group, done) => this.#propose({ kind: 'writeGroup', group }, done, ErrorCode.GROUP_MAX_SIZE_REACHED),
      propose: (command, done) => this.#propose(command, done),
      confirm: (done) => log.confirmed(done),
    });
    this.offsets = new GroupOffsets(log, this.#groups, options);
  }

  get state(): GroupState {
    return this.#state;
  }

  /** To be called on every change of leadership or readiness of the partition. */
  leadershipChanged(): void {
    this.#log.leadershipChanged(
      () => {
        this.#groups.load();
        this.shares.load();
        this.unheard.load();
      },
      () => {
        this.#groups.close();
        this.shares.close();
      },
    );
  }

  /** NONE if this broker may serve the shard's groups. */
  availability(): ErrorCode {
    return this.#log.availability();
  }

  join(request: JoinRequest, done: (result: JoinResult) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(joinError(unavailable, request.memberId));
    if (this.shares.has(request.groupId))
      return done(joinError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, request.memberId));
    this.unheard.heard(request.groupId, request.memberId);
    const group = this.#groups.find(request.groupId);
    if (group !== undefined) return group.join(request, done);
    if (request.memberId !== '') return done(joinError(ErrorCode.UNKNOWN_MEMBER_ID, request.memberId));
    this.#groups.run(request.groupId).join(request, done);
  }

  consumerHeartbeat(request: ConsumerHeartbeat, done: (result: HeartbeatResult) => void): void {
    const { groupId, memberEpoch } = request;
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(heartbeatError(unavailable));
    const group = this.#groups.activeOne(groupId);
    if (memberEpoch !== 0) {
      if (group instanceof ConsumerGroup) return group.consumerHeartbeat(request, done);
      return this.#log.confirmed((deposed) =>
        done(deposed ? heartbeatError(deposed) : refused(unknownMember(request))),
      );
    }
    if (!(group instanceof ClassicGroup)) return this.#joinConsumer(request, done);
    // Classic members name their topics, and a topic that this broker does not know would seem to have no owner.
    void this.#options.refreshTopics().then((isFresh) => {
      const errorCode = isFresh ? this.availability() : ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
      if (errorCode === ErrorCode.NONE) this.#joinConsumer(request, done);
      else done(heartbeatError(errorCode));
    });
  }

  #joinConsumer(request: ConsumerHeartbeat, done: (result: HeartbeatResult) => void): void {
    if (this.shares.has(request.groupId)) {
      return done(
        heartbeatError(ErrorCode.GROUP_ID_NOT_FOUND, 'This is a share group. Give the consumer group another id'),
      );
    }
    const group = this.#groups.upgrade(request.groupId);
    if (typeof group !== 'string') {
      const memberId = request.memberId || this.#newMemberId(request.client.clientId);
      return group.consumerHeartbeat({ ...request, memberId }, done);
    }
    const message = `The group has classic members and cannot change its protocol: ${group}. Stop them first, or set group.protocol=classic`;
    done(heartbeatError(ErrorCode.GROUP_ID_NOT_FOUND, message));
  }

  sync(request: SyncRequest, done: (result: SyncResult) => void): void {
    const unavailable = this.availability();
    // The join was lost with the previous coordinator, so the member must rejoin. The Java client throws on
    // LOAD_IN_PROGRESS here.
    if (unavailable === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
      return done(syncError(ErrorCode.REBALANCE_IN_PROGRESS));
    }
    if (unavailable !== ErrorCode.NONE) return done(syncError(unavailable));
    const group = this.#groups.find(request.groupId);
    if (group === undefined) return done(syncError(ErrorCode.UNKNOWN_MEMBER_ID));
    group.sync(request, done);
  }

  heartbeat(groupId: string, identity: MemberIdentity, generation: number): ErrorCode {
    const unavailable = this.availability();
    if (unavailable === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
      // Some clients treat this code as fatal, so accept the heartbeat; the session restarts after loading. But the
      // applied state is committed: a later generation in it has reassigned the member's partitions.
      // Members of a KIP-848 group have epochs of their own.
      if (this.#state.consumerState(groupId) !== undefined) return ErrorCode.NONE;
      const known = this.#state.group(groupId)?.generation ?? generation;
      return known > generation ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.NONE;
    }
    if (unavailable !== ErrorCode.NONE) return unavailable;
    this.unheard.heard(groupId, identity.memberId);
    return this.#groups.find(groupId)?.heartbeat(identity, generation) ?? ErrorCode.UNKNOWN_MEMBER_ID;
  }

  leave(groupId: string, identities: readonly MemberIdentity[], done: LeaveDone): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable, []);
    const group = this.#groups.find(groupId);
    if (group !== undefined) return group.leave(identities, done);
    const codes = identities.map(() => ErrorCode.UNKNOWN_MEMBER_ID);
    done(ErrorCode.NONE, codes);
  }

  /** They rejoin, and continue at the committed offsets. KIP-848 needs none of this, because it assigns topics by id. */
  removeReadersOf(groupId: string, topic: string): Promise<ErrorCode> {
    const members = this.#state.consumerState(groupId) === undefined ? this.#state.group(groupId)?.members : undefined;
    const readers = (members ?? []).filter(({ assignment }) =>
      readAssignment(assignment)?.partitions.some((each) => each.topic === topic),
    );
    return new Promise((resolve) =>
      readers.length > 0 ? this.leave(groupId, readers, resolve) : resolve(ErrorCode.NONE),
    );
  }

  rebalance(groupId: string): void {
    this.#groups.find(groupId)?.rebalance();
  }

  /** In the classic form, whatever the type. Gives GROUP_ID_NOT_FOUND for a group that does not exist. */
  describe(groupId: string, done: (result: GroupDescription | ErrorCode) => void): void {
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done(unavailable);
      if (this.#exists(groupId)) this.#groups.run(groupId).describe(done);
      else done(ErrorCode.GROUP_ID_NOT_FOUND);
    });
  }

  /** Gives GROUP_ID_NOT_FOUND unless it is a KIP-848 group. */
  describeConsumers(groupId: string, done: (result: ConsumerGroupDescription | ErrorCode) => void): void {
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done(unavailable);
      const group = this.#groups.activeOne(groupId);
      if (group instanceof ConsumerGroup) return group.describeConsumers(done);
      const empty = group === undefined ? this.#state.consumerState(groupId) : undefined;
      done(empty ? describeConsumerGroup(groupId, empty, { nameOf: () => undefined }) : ErrorCode.GROUP_ID_NOT_FOUND);
    });
  }

  /** Whether this broker is the coordinator, and has no group of any type with this id. */
  isNew(groupId: string): boolean {
    return this.availability() === ErrorCode.NONE && !this.#exists(groupId) && !this.shares.has(groupId);
  }

  /** The consumer groups with current or pending members. */
  listActive(): GroupSummary[] {
    return this.#groups.active().map((group) => group.summary());
  }

  /** Both running and durable groups. */
  list(): GroupSummary[] {
    const groups = this.listActive();
    for (const { groupId, protocolType } of this.#state.groups()) {
      if (this.#groups.activeOne(groupId) !== undefined) continue;
      const type = this.#state.consumerState(groupId) === undefined ? 'classic' : 'consumer';
      groups.push({ groupId, type, protocolType, state: 'Empty', memberCount: 0 });
    }
    return [...groups, ...this.shares.list()];
  }

  slowMembers(): SlowMember[] {
    return this.#groups.active().flatMap((group) => (group instanceof ConsumerGroup ? [...group.slowMembers()] : []));
  }

  deleteGroup(groupId: string, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    if (this.#groups.activeOne(groupId) !== undefined) return done(ErrorCode.NON_EMPTY_GROUP);
    this.#propose({ kind: 'deleteGroup', groupId }, (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.#groups.forgetIfIdle(groupId);
      done(errorCode);
    });
  }

  /** An expired or never joined group can stay in memory for a while. */
  #exists(groupId: string): boolean {
    return (this.#groups.activeOne(groupId) ?? this.#state.group(groupId)) !== undefined;
  }

  #newMemberId(prefix: string): string {
    return `${prefixOf(prefix)}-${uuidOf(this.#options.environment.random.bytes(16))}`;
  }

  #propose(
    command: GroupCommand,
    done: (errorCode: ErrorCode) => void,
    tooLarge: ErrorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ): void {
    this.#log.propose(encodeGroupCommand(command), tooLarge, done);
  }
}

function prefixOf(name: string): string {
  // Do not split a surrogate pair, or the client would send back a different id.
  return name.slice(0, MEMBER_ID_PREFIX_MAX).replace(/[\ud800-\udbff]$/, '');
}

function uuidOf(random: Uint8Array): string {
  const hex = Buffer.from(random).toString('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}
