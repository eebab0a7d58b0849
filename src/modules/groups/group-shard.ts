/**
 * All groups of one `__consumer_offsets` partition: the durable state that every replica applies, and the running
 * groups on the leader.
 *
 * Requests are served only once the leader has applied an entry of its own term, and durable changes are acknowledged
 * after apply. On loss of leadership, parked requests fail with NOT_COORDINATOR and the running groups are dropped.
 */

import { CoordinatorLog, type ReplicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { assert } from '../../std/assert.ts';
import type { Environment } from '../../std/environment.ts';
import { ClassicGroup, type GroupHost } from './classic/classic-group.ts';
import { CONSUMER_PROTOCOL_TYPE, subscribedTopics } from './consumer-subscription.ts';
import { joinError, syncError } from './group-answers.ts';
import { COMMITTED_ANY_TIME, type CommittedOffset, encodeGroupCommand, type GroupCommand } from './group-command.ts';
import type { GroupConfig } from './group-config.ts';
import { COMMIT_BYTES_MAX, offsetRecordBytes } from './group-records.ts';
import type {
  CommitRequest,
  GroupDescription,
  JoinRequest,
  JoinResult,
  MemberIdentity,
  SyncRequest,
  SyncResult,
  TransactionalCommitRequest,
} from './group-requests.ts';
import type { GroupState } from './group-state.ts';
import type { GroupTransactions } from './group-transactions.ts';

export interface ShardOptions {
  readonly log: ReplicatedLog;
  readonly transactions: Pick<GroupTransactions, 'write'>;
  readonly state: GroupState;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly config: GroupConfig;
  /** Called once per expiry round. If it returns undefined, nothing expires. */
  readonly deletionTimeMs: () => number | undefined;
  /** An integer timestamp for commits and group states. */
  readonly stampMs: () => number;
  readonly topicIdOf: (topic: string) => string | undefined;
  /** Brings {@link topicIdOf} up to date with the controller. Returns false on timeout. */
  readonly refreshTopics: () => Promise<boolean>;
}

export interface OffsetAnswer {
  /** An open transaction is about to replace it. */
  readonly isUnstable: boolean;
  readonly topic: string;
  readonly partition: number;
  readonly value: CommittedOffset | undefined;
}

const FORGET_IDLE_AT_SIZE_MIN = 64;
/** A client id may have the protocol's maximum string length, so it is truncated to fit in a member id. */
const MEMBER_ID_PREFIX_MAX = 249;
const NO_TOPICS: ReadonlySet<string> = new Set();

export class GroupShard {
  readonly #log: CoordinatorLog;
  readonly #state: GroupState;
  readonly #options: ShardOptions;
  readonly #groups = new Map<string, ClassicGroup>();
  readonly #host: GroupHost;
  #forgetIdleAtSize = FORGET_IDLE_AT_SIZE_MIN;

  constructor(options: ShardOptions) {
    const { environment, config } = options;
    this.#options = options;
    this.#log = new CoordinatorLog(options.log);
    this.#state = options.state;
    this.#host = {
      config,
      nowMs: () => environment.clock.monotonicMs(),
      after: (delayMs, callback) => environment.timers.after(delayMs, callback),
      newMemberId: (prefix) => `${prefixOf(prefix)}-${uuidOf(environment.random.bytes(16))}`,
      timestampMs: () => this.#options.stampMs(),
      persist: (group, done) => this.#propose({ kind: 'writeGroup', group }, done, ErrorCode.GROUP_MAX_SIZE_REACHED),
    };
  }

  /** To be called on every change of leadership or readiness of the partition. */
  leadershipChanged(): void {
    this.#log.leadershipChanged(
      () => {
        // Start the members' sessions now.
        for (const { groupId, members } of this.#state.groups()) if (members.length > 0) this.#run(groupId);
      },
      () => {
        const groups = [...this.#groups.values()];
        this.#groups.clear();
        for (const group of groups) group.close(ErrorCode.NOT_COORDINATOR);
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
    const group = this.#find(request.groupId);
    if (group !== undefined) return group.join(request, done);
    if (request.memberId !== '') return done(joinError(ErrorCode.UNKNOWN_MEMBER_ID, request.memberId));
    this.#run(request.groupId).join(request, done);
  }

  sync(request: SyncRequest, done: (result: SyncResult) => void): void {
    const unavailable = this.availability();
    // The join was lost with the previous coordinator, so the member must rejoin. The Java client throws on
    // LOAD_IN_PROGRESS here.
    if (unavailable === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
      return done(syncError(ErrorCode.REBALANCE_IN_PROGRESS));
    }
    if (unavailable !== ErrorCode.NONE) return done(syncError(unavailable));
    const group = this.#find(request.groupId);
    if (group === undefined) return done(syncError(ErrorCode.UNKNOWN_MEMBER_ID));
    group.sync(request, done);
  }

  heartbeat(groupId: string, identity: MemberIdentity, generation: number): ErrorCode {
    const unavailable = this.availability();
    if (unavailable === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
      // Some clients treat this code as fatal, so accept the heartbeat; the session restarts after loading. But the
      // applied state is committed: a later generation in it has reassigned the member's partitions.
      const known = this.#state.group(groupId)?.generation ?? generation;
      return known > generation ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.NONE;
    }
    if (unavailable !== ErrorCode.NONE) return unavailable;
    return this.#find(groupId)?.heartbeat(identity, generation) ?? ErrorCode.UNKNOWN_MEMBER_ID;
  }

  /** Returns one code per identity once the removals are durable, or a request-level error. */
  leave(
    groupId: string,
    identities: readonly MemberIdentity[],
    done: (errorCode: ErrorCode, members: readonly ErrorCode[]) => void,
  ): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable, []);
    const group = this.#find(groupId);
    if (group === undefined)
      return done(
        ErrorCode.NONE,
        identities.map(() => ErrorCode.UNKNOWN_MEMBER_ID),
      );
    const results = group.leave(identities);
    const codes = results.map(({ errorCode }) => errorCode);
    const memberIds = results.flatMap(({ removedMemberId }) =>
      removedMemberId === undefined ? [] : [removedMemberId],
    );
    if (memberIds.length === 0) return done(ErrorCode.NONE, codes);
    this.#propose({ kind: 'removeMembers', groupId, memberIds, timestampMs: this.#options.stampMs() }, (errorCode) =>
      done(errorCode, codes),
    );
  }

  rebalance(groupId: string): void {
    this.#find(groupId)?.rebalance();
  }

  commit(request: CommitRequest, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    if (isTooLarge(request)) return done(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
    const group = this.#find(request.groupId);
    if (group === undefined) {
      if (request.generation >= 0) return done(request.unknownGroupError);
    } else {
      const refusal = group.checkCommit(request, request.generation);
      if (refusal !== ErrorCode.NONE) return done(refusal);
    }
    const { groupId, generation, memberId, groupInstanceId, offsets } = request;
    const timestampMs = this.#commitStampMs(request.retentionMs);
    this.#propose(
      { kind: 'commitOffsets', groupId, generation, memberId, groupInstanceId, timestampMs, offsets },
      done,
    );
  }

  /** Stores offsets that take effect when the transaction commits. */
  commitInTransaction(request: TransactionalCommitRequest, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    if (isTooLarge(request)) return done(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
    const { groupId, generation, memberId, groupInstanceId, offsets } = request;
    // Without these fields, only the producer epoch fences the commit.
    const isMember = generation >= 0 || memberId !== '' || groupInstanceId !== null;
    const group = isMember ? this.#find(groupId) : undefined;
    if (isMember) {
      const refusal = group?.checkCommit(request, generation) ?? ErrorCode.ILLEGAL_GENERATION;
      // The Java producer treats REBALANCE_IN_PROGRESS as fatal.
      if (refusal === ErrorCode.REBALANCE_IN_PROGRESS) return done(ErrorCode.ILLEGAL_GENERATION);
      if (refusal !== ErrorCode.NONE) return done(refusal);
    }
    const timestampMs = this.#commitStampMs();
    const commit = { groupId, generation, memberId, groupInstanceId, timestampMs, offsets };
    this.#options.transactions.write(request, encodeGroupCommand({ kind: 'commitPending', ...commit }), done);
  }

  /** The replicated state has no expiry time, so a custom retention shifts the commit timestamp instead. */
  #commitStampMs(retentionMs = this.#options.config.offsetsRetentionMs): number {
    const stampMs = this.#options.stampMs() + retentionMs - this.#options.config.offsetsRetentionMs;
    return Math.min(Math.max(0, stampMs), Number.MAX_SAFE_INTEGER);
  }

  /** A linearizable read of the `wanted` offsets, or of all. Offsets of deleted topics count as absent. */
  fetchOffsets(
    groupId: string,
    wanted: readonly { topic: string; partition: number }[] | undefined,
    done: (errorCode: ErrorCode, offsets: readonly OffsetAnswer[]) => void,
  ): void {
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done(unavailable, []);
      const committed = this.#state.offsets(groupId);
      const keys =
        wanted ??
        [...committed].flatMap(([topic, partitions]) =>
          [...partitions.keys()].map((partition) => ({ topic, partition })),
        );
      const pending = new Set(this.#state.pending(groupId).map(({ topic, partition }) => `${partition}/${topic}`));
      const found = keys.map((key) => ({
        ...key,
        value: committed.get(key.topic)?.get(key.partition),
        isUnstable: pending.has(`${key.partition}/${key.topic}`),
      }));
      const isCurrent = ({ topic, value }: OffsetAnswer): boolean =>
        value === undefined || value.topicId === this.#options.topicIdOf(topic);
      const answer = (): void => {
        const answers = found.map((each) => (isCurrent(each) ? each : { ...each, value: undefined }));
        done(ErrorCode.NONE, wanted === undefined ? answers.filter(({ value }) => value !== undefined) : answers);
      };
      if (found.every(isCurrent)) return answer();
      // The topic was deleted, or this broker does not know it yet. A wrong "no offset" would reset the consumer.
      void this.#options.refreshTopics().then((isFresh) => {
        if (isFresh) answer();
        else done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, []);
      });
    });
  }

  /** Undefined for a group that does not exist. */
  describe(groupId: string, done: (errorCode: ErrorCode, group: GroupDescription | undefined) => void): void {
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done(unavailable, undefined);
      const group = this.#find(groupId);
      // An expired or never joined group can stay in memory for a while.
      const exists = group?.isIdle === false || this.#state.group(groupId) !== undefined;
      done(ErrorCode.NONE, exists ? group?.describe() : undefined);
    });
  }

  /** Includes offsets of deleted topics. */
  *committedOffsets(): Generator<{ groupId: string; topic: string; partition: number; value: CommittedOffset }> {
    for (const { groupId } of this.#state.groups()) {
      for (const [topic, partitions] of this.#state.offsets(groupId)) {
        for (const [partition, value] of partitions) yield { groupId, topic, partition, value };
      }
    }
  }

  /** Both running and durable groups. */
  list(): GroupDescription[] {
    const groups = [...this.#groups.values()].filter((group) => !group.isIdle).map((group) => group.describe());
    const running = new Set(groups.map(({ groupId }) => groupId));
    for (const { groupId, protocolType } of this.#state.groups()) {
      if (running.has(groupId)) continue;
      groups.push({ groupId, state: 'Empty', protocolType, protocol: '', members: [] });
    }
    return groups;
  }

  deleteGroup(groupId: string, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    const group = this.#groups.get(groupId);
    if (group !== undefined && !group.isIdle) return done(ErrorCode.NON_EMPTY_GROUP);
    this.#propose({ kind: 'deleteGroup', groupId }, (errorCode) => {
      if (errorCode === ErrorCode.NONE && group?.isIdle) this.#groups.delete(groupId);
      done(errorCode);
    });
  }

  /** Returns `unknown` if a member's metadata cannot be parsed, in which case any topic may be subscribed. */
  subscribedTopics(groupId: string): ReadonlySet<string> | 'unknown' {
    const group = this.#groups.get(groupId);
    const topics = new Set<string>();
    for (const metadata of group?.memberMetadata() ?? []) {
      const subscribed = group!.protocolType === CONSUMER_PROTOCOL_TYPE ? subscribedTopics(metadata) : undefined;
      if (subscribed === undefined) return 'unknown';
      for (const topic of subscribed) topics.add(topic);
    }
    return topics;
  }

  deleteOffsets(
    groupId: string,
    partitions: readonly { topic: string; partition: number }[],
    done: (errorCode: ErrorCode) => void,
  ): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    this.#propose(
      { kind: 'deleteOffsets', groupId, partitions, committedBeforeMs: COMMITTED_ANY_TIME, dropGroupIfEmpty: false },
      done,
    );
  }

  /**
   * Proposes the removal of offsets older than offsets.retention.minutes. In an empty group, age counts from the commit
   * or from when the group became empty, whichever is later. In a stable consumer group, only offsets of unsubscribed
   * topics expire, counted from the commit.
   */
  expireOffsets(nowMs = this.#options.deletionTimeMs()): void {
    if (nowMs === undefined || this.availability() !== ErrorCode.NONE) return;
    const expiredBeforeMs = nowMs - this.#options.config.offsetsRetentionMs;
    for (const { groupId, members, stateTimestampMs } of [...this.#state.groups()]) {
      if (this.#state.pending(groupId).length > 0) continue;
      const running = this.#groups.get(groupId);
      const hasMembers = members.length > 0 || (running !== undefined && !running.isIdle);
      if (hasMembers ? running?.state !== 'Stable' : stateTimestampMs > expiredBeforeMs) continue;
      const inUse = hasMembers ? this.subscribedTopics(groupId) : NO_TOPICS;
      if (inUse === 'unknown') continue;
      const expired: { topic: string; partition: number }[] = [];
      let kept = 0;
      for (const [topic, partitions] of this.#state.offsets(groupId)) {
        for (const [partition, { commitTimestampMs }] of partitions) {
          if (commitTimestampMs <= expiredBeforeMs && !inUse.has(topic)) expired.push({ topic, partition });
          else kept += 1;
        }
      }
      if (expired.length === 0 && (kept > 0 || hasMembers)) continue;
      this.#propose(
        {
          kind: 'deleteOffsets',
          groupId,
          partitions: expired,
          committedBeforeMs: expiredBeforeMs,
          dropGroupIfEmpty: !hasMembers,
        },
        () => {
          // After a failure, the next round proposes it again.
        },
      );
    }
  }

  #find(groupId: string): ClassicGroup | undefined {
    const running = this.#groups.get(groupId);
    if (running !== undefined) return running;
    return this.#state.group(groupId) === undefined ? undefined : this.#run(groupId);
  }

  #run(groupId: string): ClassicGroup {
    assert(!this.#groups.has(groupId), `Group ${groupId} is already running`);
    if (this.#groups.size >= this.#forgetIdleAtSize) this.#forgetIdle();
    const group = new ClassicGroup(groupId, this.#host, this.#state.group(groupId));
    this.#groups.set(groupId, group);
    return group;
  }

  /** Evicts groups that equal their durable state, so that joins with ever new group ids cannot fill the memory. */
  #forgetIdle(): void {
    for (const [groupId, group] of this.#groups) {
      if (!group.isIdle) continue;
      const durable = this.#state.group(groupId);
      if ((durable?.members.length ?? 0) > 0 || (durable?.generation ?? 0) < group.generation) continue;
      this.#groups.delete(groupId);
    }
    this.#forgetIdleAtSize = Math.max(FORGET_IDLE_AT_SIZE_MIN, 2 * this.#groups.size);
  }

  #propose(
    command: GroupCommand,
    done: (errorCode: ErrorCode) => void,
    tooLarge: ErrorCode = ErrorCode.INVALID_COMMIT_OFFSET_SIZE,
  ): void {
    this.#log.propose(encodeGroupCommand(command), tooLarge, done);
  }
}

function isTooLarge({ groupId, offsets }: Pick<CommitRequest, 'groupId' | 'offsets'>): boolean {
  return (
    offsets.reduce((sum, { topic, metadata }) => sum + offsetRecordBytes(groupId, topic, metadata), 0) >
    COMMIT_BYTES_MAX
  );
}

function prefixOf(name: string): string {
  // Do not split a surrogate pair, or the client would send back a different id.
  return name.slice(0, MEMBER_ID_PREFIX_MAX).replace(/[\ud800-\udbff]$/, '');
}

function uuidOf(random: Uint8Array): string {
  const hex = Buffer.from(random).toString('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}
