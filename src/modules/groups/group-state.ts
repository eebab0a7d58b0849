/**
 * The applied state of one `__consumer_offsets` partition: groups of all types with their assignments, and committed
 * offsets. Joins in progress and session timers exist only on the leader.
 *
 * `apply` is deterministic: the leader puts times and topic ids into the command. A commit is checked again here,
 * against the generation and members at its position in the log. A transaction's offsets are pending until it ends.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { assert } from '../../std/assert.ts';
import { checkMemberCommit } from './consumer/check-member-commit.ts';
import {
  type AppliedConsumerState,
  applyConsumerChange,
  type ConsumerState,
  wholeChange,
} from './consumer/consumer-state.ts';
import { CONSUMER_PROTOCOL_TYPE } from './consumer-subscription.ts';
import type {
  CommittedOffset,
  DurableGroup,
  DurableMember,
  GroupCommand,
  GroupSnapshot,
  OffsetCommit,
} from './group-command.ts';
import { COMMITTED_ANY_TIME, type PendingOffset } from './group-command.ts';
import { GroupSizes, type ShardSizes } from './group-sizes.ts';
import { PENDING_OFFSETS_MAX, PendingOffsets } from './pending-offsets.ts';
import { changeShareGroup, NO_SHARE_GROUP, type ShareGroupState } from './share/share-group-state.ts';
import type { StoredLedger } from './share/stored-ledger.ts';

/** A change to append to the partition's log for Kafka's tools (group-records.ts). */
export type GroupRecord =
  | { kind: 'offset'; groupId: string; topic: string; partition: number; value: CommittedOffset | null }
  | { kind: 'group'; groupId: string; value: DurableGroup | null };

export interface GroupApplyResult {
  /** For the request that proposed the command. */
  readonly errorCode: ErrorCode;
  readonly records: readonly GroupRecord[];
}

/** A command's log index, and its producer if it is part of a transaction. */
export interface GroupCommandPlace {
  readonly index: number;
  readonly producerId: number | undefined;
}

interface MutableGroup extends DurableGroup {
  readonly offsets: Map<string, Map<number, CommittedOffset>>;
  readonly consumers?: AppliedConsumerState | undefined;
}

const REFUSED = (errorCode: ErrorCode): GroupApplyResult => ({ errorCode, records: [] });

export class GroupState {
  readonly #groups = new Map<string, MutableGroup>();
  readonly #shareGroups = new Map<string, ShareGroupState>();
  readonly #ledgers = new Map<string, StoredLedger>();
  readonly #pending = new PendingOffsets();
  #sizes: GroupSizes = new GroupSizes(this);

  sizes(): ShardSizes {
    return this.#sizes.current();
  }

  get pendingCount(): number {
    return this.#pending.count;
  }

  /** The other methods know only consumer groups. An id belongs to one of the two kinds. */
  get shareGroups(): ReadonlyMap<string, ShareGroupState> {
    return this.#shareGroups;
  }

  /** Those of the share groups with limits. */
  get ledgers(): ReadonlyMap<string, StoredLedger> {
    return this.#ledgers;
  }

  groups(): IterableIterator<DurableGroup> {
    return this.#groups.values();
  }

  group(groupId: string): DurableGroup | undefined {
    return this.#groups.get(groupId);
  }

  /** Undefined unless the group is a KIP-848 group. */
  consumerState(groupId: string): ConsumerState | undefined {
    return this.#groups.get(groupId)?.consumers;
  }

  hasMembers(groupId: string): boolean {
    const group = this.#groups.get(groupId);
    return group !== undefined && (group.consumers?.members.size ?? group.members.length) > 0;
  }

  /** By topic and partition. Empty for an unknown group. */
  offsets(groupId: string): ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>> {
    return this.#groups.get(groupId)?.offsets ?? new Map();
  }

  /** The group's offsets in open transactions. */
  pending(groupId: string): readonly PendingOffset[] {
    return this.#pending.ofGroup(groupId);
  }

  apply(command: GroupCommand, place: GroupCommandPlace): GroupApplyResult {
    const { groupId } = command.kind === 'writeGroup' ? command.group : command;
    const result = this.#applyTo(groupId, command, place);
    this.#sizes.changed(groupId);
    return result;
  }

  #applyTo(groupId: string, command: GroupCommand, place: GroupCommandPlace): GroupApplyResult {
    if (command.kind === 'changeShareGroup' || command.kind === 'storeLedger' || this.#shareGroups.has(groupId)) {
      return { errorCode: this.#applyToShareGroup(groupId, command), records: [] };
    }
    switch (command.kind) {
      case 'writeGroup':
        return this.#writeGroup(command.group);
      case 'removeMembers':
        return this.#removeMembers(command.groupId, command.memberIds, command.timestampMs);
      case 'commitOffsets':
        return this.#commitOffsets(command, place.index);
      case 'commitPending':
        return this.#commitPending(command, place);
      case 'changeConsumerGroup':
        return this.#changeConsumerGroup(command);
      case 'deleteGroup':
        return this.#deleteGroup(command.groupId);
      case 'deleteOffsets':
        return this.#deleteOffsets(command);
    }
  }

  /** Applies or discards the producer's pending offsets. */
  endTransaction(producerId: number, isCommitted: boolean): GroupApplyResult {
    const records: GroupRecord[] = [];
    for (const [groupId, pending] of this.#pending.take(producerId)) {
      const group = this.#groups.get(groupId);
      if (!isCommitted || group === undefined) continue;
      for (const { topic, partition, value, index } of pending) {
        this.#pending.overtake(groupId, { topic, partition }, index);
        setOffset(group, topic, partition, value);
        records.push({ kind: 'offset', groupId, topic, partition, value });
      }
      this.#sizes.changed(groupId);
    }
    return { errorCode: ErrorCode.NONE, records };
  }

  /** Sorted, so that replicas with equal state write identical checkpoints. */
  snapshot(): GroupSnapshot[] {
    const ofConsumers = Array.from(this.#groups.values(), (group) => ({
      group,
      offsets: sortedOffsets(group),
      pending: this.#pending.ofGroup(group.groupId),
      consumers: group.consumers && wholeChange(group.consumers),
    }));
    const shared = Array.from(this.#shareGroups, ([id, share]) => ({
      group: emptyGroup(id, 0),
      offsets: [],
      pending: [],
      share,
      ledger: this.#ledgers.get(id),
    }));
    return [...ofConsumers, ...shared].sort(byKey(({ group }) => group.groupId));
  }

  restore(snapshot: readonly GroupSnapshot[]): void {
    this.#groups.clear();
    this.#shareGroups.clear();
    this.#ledgers.clear();
    this.#pending.clear();
    for (const { group, offsets, pending, consumers, share, ledger } of snapshot) {
      if (share !== undefined) {
        this.#shareGroups.set(group.groupId, share);
        if (ledger !== undefined) this.#ledgers.set(group.groupId, ledger);
        continue;
      }
      this.#pending.add(group.groupId, pending);
      const restored: MutableGroup = {
        ...group,
        offsets: new Map(),
        consumers: consumers && applyConsumerChange(undefined, consumers),
      };
      for (const { topic, partition, value } of offsets) setOffset(restored, topic, partition, value);
      this.#groups.set(group.groupId, restored);
    }
    this.#sizes = new GroupSizes(this);
    for (const { group } of snapshot) this.#sizes.changed(group.groupId);
  }

  #applyToShareGroup(groupId: string, command: GroupCommand): ErrorCode {
    const known = this.#shareGroups.get(groupId);
    if (command.kind === 'deleteGroup') {
      if (known?.members.length) return ErrorCode.NON_EMPTY_GROUP;
      this.#shareGroups.delete(groupId);
      this.#ledgers.delete(groupId);
      return ErrorCode.NONE;
    }
    if (command.kind === 'storeLedger' && known !== undefined) {
      if (command.ledger === null) this.#ledgers.delete(groupId);
      else this.#ledgers.set(groupId, command.ledger);
      return ErrorCode.NONE;
    }
    if (command.kind !== 'changeShareGroup' || this.#groups.has(groupId)) return ErrorCode.GROUP_ID_NOT_FOUND;
    // A removal creates no group.
    if (known === undefined && command.members.length + command.topics.length === 0) return ErrorCode.NONE;
    this.#shareGroups.set(groupId, changeShareGroup(known ?? NO_SHARE_GROUP, command));
    return ErrorCode.NONE;
  }

  #writeGroup(group: DurableGroup): GroupApplyResult {
    this.#groups.set(group.groupId, { ...group, offsets: this.#groups.get(group.groupId)?.offsets ?? new Map() });
    return { errorCode: ErrorCode.NONE, records: [{ kind: 'group', groupId: group.groupId, value: group }] };
  }

  #changeConsumerGroup(command: Extract<GroupCommand, { kind: 'changeConsumerGroup' }>): GroupApplyResult {
    const { groupId, timestampMs, change } = command;
    const known = this.#groups.get(groupId);
    const consumers = applyConsumerChange(known?.consumers, change);
    if (consumers === undefined) return REFUSED(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    const offsets = known?.offsets ?? new Map();
    const group = {
      ...emptyGroup(groupId, timestampMs),
      protocolType: CONSUMER_PROTOCOL_TYPE,
      generation: change.epoch,
    };
    this.#groups.set(groupId, { ...group, offsets, consumers });
    const wasClassic = known !== undefined && known.consumers === undefined;
    return { errorCode: ErrorCode.NONE, records: wasClassic ? [{ kind: 'group', groupId, value: null }] : [] };
  }

  #removeMembers(groupId: string, memberIds: readonly string[], timestampMs: number): GroupApplyResult {
    const group = this.#groups.get(groupId);
    if (group === undefined) return REFUSED(ErrorCode.NONE);
    const members = group.members.filter(({ memberId }) => !memberIds.includes(memberId));
    if (members.length === group.members.length) return REFUSED(ErrorCode.NONE);
    const becameEmpty = members.length === 0;
    return this.#writeGroup({
      ...group,
      members,
      // The assignment is now incomplete. A null leader makes the next coordinator rebalance.
      leader: null,
      protocol: becameEmpty ? null : group.protocol,
      stateTimestampMs: becameEmpty ? timestampMs : group.stateTimestampMs,
    });
  }

  #commitOffsets(command: Extract<GroupCommand, { kind: 'commitOffsets' }>, index: number): GroupApplyResult {
    const known = this.#groups.get(command.groupId);
    const refusal = checkCommit(known, command);
    if (refusal !== ErrorCode.NONE) return REFUSED(refusal);
    const group = known ?? this.#addSimpleGroup(command.groupId, command.timestampMs);
    const records: GroupRecord[] = [];
    for (const { topic, topicId, partition, offset, leaderEpoch, metadata } of command.offsets) {
      const value = { offset, leaderEpoch, metadata, topicId, commitTimestampMs: command.timestampMs };
      setOffset(group, topic, partition, value);
      this.#pending.overtake(group.groupId, { topic, partition }, index);
      records.push({ kind: 'offset', groupId: group.groupId, topic, partition, value });
    }
    return { errorCode: ErrorCode.NONE, records };
  }

  #commitPending(
    command: Extract<GroupCommand, { kind: 'commitPending' }>,
    { index, producerId }: GroupCommandPlace,
  ): GroupApplyResult {
    assert(producerId !== undefined, 'Pending offsets must belong to a transaction');
    const known = this.#groups.get(command.groupId);
    const refusal = checkPendingCommit(known, command);
    if (refusal !== ErrorCode.NONE) return REFUSED(refusal);
    if (this.#pending.count + command.offsets.length > PENDING_OFFSETS_MAX) {
      return REFUSED(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    }
    const { groupId } = known ?? this.#addSimpleGroup(command.groupId, command.timestampMs);
    const commitTimestampMs = command.timestampMs;
    const added = command.offsets.map(({ topic, partition, ...offset }): PendingOffset => {
      return { producerId, index, topic, partition, value: { ...offset, commitTimestampMs } };
    });
    this.#pending.add(groupId, added);
    return { errorCode: ErrorCode.NONE, records: [] };
  }

  /** A group that only stores offsets (its consumer assigns partitions itself). */
  #addSimpleGroup(groupId: string, timestampMs: number): MutableGroup {
    const group: MutableGroup = { ...emptyGroup(groupId, timestampMs), offsets: new Map() };
    this.#groups.set(groupId, group);
    return group;
  }

  #deleteGroup(groupId: string): GroupApplyResult {
    const group = this.#groups.get(groupId);
    if (group === undefined) return REFUSED(ErrorCode.GROUP_ID_NOT_FOUND);
    if (this.hasMembers(groupId)) return REFUSED(ErrorCode.NON_EMPTY_GROUP);
    this.#groups.delete(groupId);
    this.#pending.drop(groupId);
    return { errorCode: ErrorCode.NONE, records: tombstones(group) };
  }

  #deleteOffsets(command: Extract<GroupCommand, { kind: 'deleteOffsets' }>): GroupApplyResult {
    const group = this.#groups.get(command.groupId);
    if (group === undefined) return REFUSED(ErrorCode.GROUP_ID_NOT_FOUND);
    const records: GroupRecord[] = [];
    for (const { topic, partition } of command.partitions) {
      // An explicit deletion, unlike expiry, also drops pending offsets.
      if (command.committedBeforeMs === COMMITTED_ANY_TIME) {
        this.#pending.overtake(group.groupId, { topic, partition }, Number.POSITIVE_INFINITY);
      }
      const committed = group.offsets.get(topic)?.get(partition);
      // Keep an offset that was committed again after the expiry was proposed.
      if (committed === undefined || committed.commitTimestampMs > command.committedBeforeMs) continue;
      removeOffset(group, topic, partition);
      records.push({ kind: 'offset', groupId: group.groupId, topic, partition, value: null });
    }
    const isEmpty =
      !this.hasMembers(group.groupId) && group.offsets.size === 0 && this.pending(group.groupId).length === 0;
    if (command.dropGroupIfEmpty && isEmpty) {
      this.#groups.delete(group.groupId);
      records.push({ kind: 'group', groupId: group.groupId, value: null });
    }
    return { errorCode: ErrorCode.NONE, records };
  }
}

function emptyGroup(groupId: string, stateTimestampMs: number): DurableGroup {
  return { groupId, protocolType: '', generation: 0, protocol: null, leader: null, stateTimestampMs, members: [] };
}

/** A commit must come from a member of the current generation, or have no generation while the group is empty. */
function checkCommit(group: MutableGroup | undefined, commit: OffsetCommit): ErrorCode {
  if (group?.consumers !== undefined) return checkMemberCommit(group.consumers, commit);
  if (commit.generation < 0 && (group === undefined || group.members.length === 0)) return ErrorCode.NONE;
  if (group === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  const member = findDurableMember(group, commit);
  if (member === 'fenced') return ErrorCode.FENCED_INSTANCE_ID;
  if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  return commit.generation === group.generation ? ErrorCode.NONE : ErrorCode.ILLEGAL_GENERATION;
}

/** Like {@link checkCommit}, but a producer that identifies no member is fenced only by its epoch. */
function checkPendingCommit(group: MutableGroup | undefined, commit: OffsetCommit): ErrorCode {
  const isMember = commit.generation >= 0 || commit.memberId !== '' || commit.groupInstanceId !== null;
  if (!isMember) return ErrorCode.NONE;
  const errorCode = group === undefined ? ErrorCode.ILLEGAL_GENERATION : checkCommit(group, commit);
  // Producers do not know this code.
  return errorCode === ErrorCode.STALE_MEMBER_EPOCH ? ErrorCode.ILLEGAL_GENERATION : errorCode;
}

function findDurableMember(
  group: DurableGroup,
  { memberId, groupInstanceId }: { memberId: string; groupInstanceId: string | null },
): DurableMember | 'fenced' | undefined {
  if (groupInstanceId !== null) {
    const holder = group.members.find((member) => member.groupInstanceId === groupInstanceId);
    return holder !== undefined && holder.memberId !== memberId ? 'fenced' : holder;
  }
  return group.members.find((member) => member.memberId === memberId);
}

function tombstones(group: MutableGroup): GroupRecord[] {
  const { groupId } = group;
  const records: GroupRecord[] = [];
  for (const { topic, partition } of sortedOffsets(group)) {
    records.push({ kind: 'offset', groupId, topic, partition, value: null });
  }
  records.push({ kind: 'group', groupId, value: null });
  return records;
}

/** Map order depends on whether the replica restarted from a checkpoint, but all replicas must give the same output. */
function sortedOffsets(group: MutableGroup): { topic: string; partition: number; value: CommittedOffset }[] {
  const sorted: { topic: string; partition: number; value: CommittedOffset }[] = [];
  for (const topic of [...group.offsets.keys()].sort()) {
    const partitions = group.offsets.get(topic)!;
    for (const partition of [...partitions.keys()].sort((left, right) => left - right)) {
      sorted.push({ topic, partition, value: partitions.get(partition)! });
    }
  }
  return sorted;
}

function setOffset(group: MutableGroup, topic: string, partition: number, value: CommittedOffset): void {
  let partitions = group.offsets.get(topic);
  if (partitions === undefined) {
    partitions = new Map();
    group.offsets.set(topic, partitions);
  }
  partitions.set(partition, value);
}

function removeOffset(group: MutableGroup, topic: string, partition: number): void {
  const partitions = group.offsets.get(topic);
  partitions?.delete(partition);
  if (partitions?.size === 0) group.offsets.delete(topic);
}

function byKey<T>(key: (value: T) => string): (a: T, b: T) => number {
  return (a, b) => (key(a) < key(b) ? -1 : key(a) > key(b) ? 1 : 0);
}
