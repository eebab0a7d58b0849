/** Commits, reads, deletes and expires the offsets of the groups on one `__consumer_offsets` partition. */

import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import type { CoordinatorLog } from '../../broker/coordinator/coordinator-log.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { listedPartitions } from '../../kafka-protocol/listed-partitions.ts';
import { COMMITTED_ANY_TIME, type CommittedOffset, encodeGroupCommand, type GroupCommand } from './group-command.ts';
import type { GroupConfig } from './group-config.ts';
import { COMMIT_BYTES_MAX, offsetRecordBytes } from './group-records.ts';
import type { CommitRequest, TransactionalCommitRequest } from './group-requests.ts';
import type { GroupState } from './group-state.ts';
import type { GroupTransactions } from './group-transactions.ts';
import { PENDING_OFFSETS_MAX } from './pending-offsets.ts';
import type { RunningGroups } from './running-groups.ts';

export interface OffsetsOptions {
  readonly transactions: Pick<GroupTransactions, 'write'>;
  readonly state: GroupState;
  readonly config: GroupConfig;
  /** Called once per expiry round. If it returns undefined, nothing expires. */
  readonly deletionTimeMs: () => number | undefined;
  /** An integer timestamp for commits and group states. */
  readonly stampMs: () => number;
  readonly image: () => MetadataImage;
  /** Brings {@link image} up to date with the controller. Returns false on timeout. */
  readonly refreshTopics: () => Promise<boolean>;
  readonly mayBeDeleted?: (partition: Pick<OffsetAnswer, 'topic' | 'partition'>) => boolean;
  readonly onTooManyPending?: (groupId: string) => void;
}

export interface OffsetQuery {
  readonly groupId: string;
  /** Undefined for all. */
  readonly wanted: readonly { topic: string; partition: number }[] | undefined;
  /** A KIP-848 member says who it is. */
  readonly member?: { readonly memberId: string; readonly epoch: number } | undefined;
}

export interface OffsetAnswer {
  /** An open transaction is about to replace it. */
  readonly isUnstable: boolean;
  readonly topic: string;
  readonly partition: number;
  readonly value: CommittedOffset | undefined;
}

const NO_TOPICS: ReadonlySet<string> = new Set();
/** Limits the burst of proposals in one round. */
const DROPPED_GROUPS_MAX = 200;
const MEMBERS_CHANGED: readonly ErrorCode[] = [
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.STALE_MEMBER_EPOCH,
];

export class GroupOffsets {
  readonly #log: CoordinatorLog;
  readonly #groups: RunningGroups;
  readonly #state: GroupState;
  readonly #options: OffsetsOptions;

  constructor(log: CoordinatorLog, groups: RunningGroups, options: OffsetsOptions) {
    this.#log = log;
    this.#groups = groups;
    this.#state = options.state;
    this.#options = options;
  }

  commit(request: CommitRequest, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.#log.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    if (isTooLarge(request)) return done(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
    if (this.#hasDoubtfulTopic(request.offsets)) return done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    const group = this.#groups.find(request.groupId);
    if (group === undefined && request.generation >= 0) {
      const unknown = request.knowsMemberEpochs ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION;
      // A deposed coordinator may never have heard of the group.
      return this.#log.confirmed((deposed) => done(deposed || unknown));
    }
    const member = this.#state.consumerState(request.groupId)?.members.get(request.memberId);
    if (member?.profile.classic === null && !request.knowsMemberEpochs) return done(ErrorCode.UNSUPPORTED_VERSION);
    const refusal = group?.checkCommit(request, request.generation) ?? ErrorCode.NONE;
    if (refusal !== ErrorCode.NONE) return done(refusal);
    const { groupId, generation, memberId, groupInstanceId, offsets } = request;
    const timestampMs = this.#commitStampMs(request.retentionMs);
    this.#propose(
      { kind: 'commitOffsets', groupId, generation, memberId, groupInstanceId, timestampMs, offsets },
      done,
    );
  }

  /**
   * Commits those offsets of a restored topic that the group lacks, even if it has members. Apply takes such a group's
   * commits only from a member, so this one is in the name of the first.
   */
  restore(groupId: string, offsets: CommitRequest['offsets'], done: (errorCode: ErrorCode) => void): void {
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done(unavailable);
      const committed = this.#state.offsets(groupId);
      const missing = offsets.filter(
        (each) => committed.get(each.topic)?.get(each.partition)?.topicId !== each.topicId,
      );
      if (missing.length === 0) return done(ErrorCode.NONE);
      const commit = { groupId, ...this.#firstMemberOf(groupId), timestampMs: this.#commitStampMs(), offsets: missing };
      this.#propose({ kind: 'commitOffsets', ...commit, groupInstanceId: null }, (errorCode) =>
        done(MEMBERS_CHANGED.includes(errorCode) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : errorCode),
      );
    });
  }

  #firstMemberOf(groupId: string): { memberId: string; generation: number } {
    const [consumer] = this.#state.consumerState(groupId)?.members ?? [];
    if (consumer !== undefined) return { memberId: consumer[0], generation: consumer[1].current.epoch };
    const { members: [member] = [], generation = -1 } = this.#state.group(groupId) ?? {};
    return member === undefined ? { memberId: '', generation: -1 } : { memberId: member.memberId, generation };
  }

  /** Stores offsets that take effect when the transaction commits. */
  commitInTransaction(request: TransactionalCommitRequest, done: (errorCode: ErrorCode) => void): void {
    const unavailable = this.#log.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    if (isTooLarge(request)) return done(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
    if (this.#hasDoubtfulTopic(request.offsets)) return done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    const { groupId, generation, memberId, groupInstanceId, offsets } = request;
    // Without these fields, only the producer epoch fences the commit.
    const isMember = generation >= 0 || memberId !== '' || groupInstanceId !== null;
    const group = isMember ? this.#groups.find(groupId) : undefined;
    if (isMember) {
      const refusal = group?.checkCommit(request, generation) ?? ErrorCode.ILLEGAL_GENERATION;
      // The Java producer treats REBALANCE_IN_PROGRESS as fatal.
      if (refusal === ErrorCode.REBALANCE_IN_PROGRESS) return done(ErrorCode.ILLEGAL_GENERATION);
      if (refusal !== ErrorCode.NONE) return done(refusal);
    }
    if (this.#state.pendingCount + offsets.length > PENDING_OFFSETS_MAX) this.#options.onTooManyPending?.(groupId);
    const timestampMs = this.#commitStampMs();
    const commit = { groupId, generation, memberId, groupInstanceId, timestampMs, offsets };
    this.#options.transactions.write(request, encodeGroupCommand({ kind: 'commitPending', ...commit }), done);
  }

  /** With an outdated topic id, a new topic would inherit the old one's offsets and lose its own. */
  #hasDoubtfulTopic(partitions: NonNullable<OffsetQuery['wanted']>): boolean {
    return partitions.some((partition) => this.#options.mayBeDeleted?.(partition));
  }

  /** The replicated state has no expiry time, so a custom retention shifts the commit timestamp instead. */
  #commitStampMs(retentionMs = this.#options.config.offsetsRetentionMs): number {
    const stampMs = this.#options.stampMs() + retentionMs - this.#options.config.offsetsRetentionMs;
    return Math.min(Math.max(0, stampMs), Number.MAX_SAFE_INTEGER);
  }

  /** A linearizable read of the `wanted` offsets, or of all. Offsets of deleted topics count as absent. */
  fetch(
    { groupId, wanted, member }: OffsetQuery,
    done: (errorCode: ErrorCode, offsets: readonly OffsetAnswer[]) => void,
  ): void {
    this.#log.confirmed((unavailable) => {
      const refusal = unavailable || this.#checkReader(groupId, member);
      if (refusal !== ErrorCode.NONE) return done(refusal, []);
      const committed = this.#state.offsets(groupId);
      const keys =
        wanted ??
        [...committed].flatMap(([topic, partitions]) =>
          [...partitions.keys()].map((partition) => ({ topic, partition })),
        );
      if (this.#hasDoubtfulTopic(keys)) return done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, []);
      const pending = this.#state.pending(groupId).map(({ topic, partition }) => ({ topic, partitions: [partition] }));
      const isPending = listedPartitions(pending, ({ topic }) => topic);
      const found = keys.map((key) => ({
        ...key,
        value: committed.get(key.topic)?.get(key.partition),
        isUnstable: isPending(key.topic, key.partition),
      }));
      const isCurrent = ({ topic, value }: OffsetAnswer): boolean =>
        value === undefined || value.topicId === this.#options.image().topics.get(topic)?.topicId;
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

  /**
   * Unlike in Kafka, the previous epoch is enough. A read can race with the heartbeat that raises the epoch, and some
   * clients reset their position on this error.
   */
  #checkReader(groupId: string, reader: OffsetQuery['member']): ErrorCode {
    const members = this.#state.consumerState(groupId)?.members;
    if (members === undefined || reader === undefined || reader.epoch <= 0) return ErrorCode.NONE;
    const member = members.get(reader.memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    const { epoch, previousEpoch } = member.current;
    if (reader.epoch === epoch || reader.epoch === previousEpoch) return ErrorCode.NONE;
    return member.profile.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION;
  }

  /** Includes offsets of deleted topics. */
  *committed(
    skipped?: ReadonlySet<string>,
  ): Generator<{ groupId: string; topic: string; partition: number; value: CommittedOffset }> {
    for (const { groupId } of this.#state.groups()) {
      if (skipped?.has(groupId)) continue;
      for (const [topic, partitions] of this.#state.offsets(groupId)) {
        for (const [partition, value] of partitions) yield { groupId, topic, partition, value };
      }
    }
  }

  /** Returns `unknown` if any topic may be subscribed. */
  subscribedTopics(groupId: string): ReadonlySet<string> | 'unknown' {
    return this.#groups.activeOne(groupId)?.subscribedTopics() ?? NO_TOPICS;
  }

  delete(
    groupId: string,
    partitions: readonly { topic: string; partition: number }[],
    done: (errorCode: ErrorCode) => void,
  ): void {
    const unavailable = this.#log.availability();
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
  expire(nowMs = this.#options.deletionTimeMs()): void {
    if (nowMs === undefined || this.#log.availability() !== ErrorCode.NONE) return;
    const expiredBeforeMs = nowMs - this.#options.config.offsetsRetentionMs;
    for (const { groupId, stateTimestampMs } of [...this.#state.groups()]) {
      if (this.#state.pending(groupId).length > 0) continue;
      const running = this.#groups.activeOne(groupId);
      const hasMembers = running !== undefined || this.#state.hasMembers(groupId);
      if (hasMembers ? running?.summary().state !== 'Stable' : stateTimestampMs > expiredBeforeMs) continue;
      const inUse = this.subscribedTopics(groupId);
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
      this.#remove({ groupId, partitions: expired, committedBeforeMs: expiredBeforeMs, dropGroupIfEmpty: !hasMembers });
    }
  }

  /** Proposes the removal of groups without members and offsets, which loses nothing. Returns their number. */
  dropUnusedGroups(): number {
    if (this.#log.availability() !== ErrorCode.NONE) return 0;
    const unused = [...this.#state.groups()].filter(({ groupId }) => this.#isUnused(groupId));
    const dropped = unused.slice(0, DROPPED_GROUPS_MAX);
    for (const { groupId } of dropped) {
      this.#remove({ groupId, partitions: [], committedBeforeMs: 0, dropGroupIfEmpty: true });
    }
    return dropped.length;
  }

  #isUnused(groupId: string): boolean {
    const hasMembers = this.#groups.activeOne(groupId) !== undefined || this.#state.hasMembers(groupId);
    return !hasMembers && this.#state.offsets(groupId).size === 0 && this.#state.pending(groupId).length === 0;
  }

  /** After a failure, the next round proposes it again. */
  #remove(removal: Omit<Extract<GroupCommand, { kind: 'deleteOffsets' }>, 'kind'>): void {
    this.#propose({ kind: 'deleteOffsets', ...removal }, () => {
      if (this.#state.group(removal.groupId) === undefined) this.#groups.forgetIfIdle(removal.groupId);
    });
  }

  #propose(command: GroupCommand, done: (errorCode: ErrorCode) => void): void {
    this.#log.propose(encodeGroupCommand(command), ErrorCode.INVALID_COMMIT_OFFSET_SIZE, done);
  }
}

function isTooLarge({ groupId, offsets }: Pick<CommitRequest, 'groupId' | 'offsets'>): boolean {
  return (
    offsets.reduce((sum, { topic, metadata }) => sum + offsetRecordBytes(groupId, topic, metadata), 0) >
    COMMIT_BYTES_MAX
  );
}
