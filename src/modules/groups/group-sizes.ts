/** Estimates the memory of one shard's groups. It measures only groups that have changed, and only when asked. */
import { namePattern } from '../../broker/limits/holders.ts';
import type { ConsumerState } from './consumer/consumer-state.ts';
import type { CommittedOffset, DurableGroup } from './group-command.ts';
import type { ShareGroupState } from './share/share-group-state.ts';
import type { StoredLedger } from './share/stored-ledger.ts';

/** The heap that each takes besides its texts. */
const GROUP_BYTES = 1000;
const MEMBER_BYTES = 1000;
const TOPIC_BYTES = 250;
const OFFSET_BYTES = 200;
const LEDGER_ENTRY_BYTES = 100;

export interface GroupSize {
  readonly groupId: string;
  /** The pattern of its id. It stands for the program, because a group without members has no client. */
  readonly pattern: string;
  readonly bytes: number;
  /** The number of its offsets if it has no members, and otherwise 0. */
  readonly idleOffsets: number;
  readonly committedMs: number;
}

interface MeasuredState {
  readonly shareGroups: ReadonlyMap<string, ShareGroupState>;
  readonly ledgers: ReadonlyMap<string, StoredLedger>;
  group(groupId: string): DurableGroup | undefined;
  consumerState(groupId: string): ConsumerState | undefined;
  hasMembers(groupId: string): boolean;
  offsets(groupId: string): ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>>;
}

export interface ShardSizes {
  readonly groups: ReadonlyMap<string, GroupSize>;
  readonly bytesByPattern: ReadonlyMap<string, number>;
  readonly bytes: number;
  readonly idleOffsets: number;
}

export class GroupSizes {
  readonly #state: MeasuredState;
  readonly #changed = new Set<string>();
  readonly #sizes = {
    groups: new Map<string, GroupSize>(),
    bytesByPattern: new Map<string, number>(),
    bytes: 0,
    idleOffsets: 0,
  };

  constructor(state: MeasuredState) {
    this.#state = state;
  }

  /** To be called after a group was created, changed or deleted. */
  changed(groupId: string): void {
    if (this.#state.group(groupId) !== undefined || this.#state.shareGroups.has(groupId)) this.#changed.add(groupId);
    else this.#forget(groupId);
  }

  current(): ShardSizes {
    for (const groupId of this.#changed) {
      const size = this.#measure(groupId);
      this.#forget(groupId);
      this.#sizes.groups.set(groupId, size);
      this.#count(size, 1);
    }
    return this.#sizes;
  }

  #forget(groupId: string): void {
    const known = this.#sizes.groups.get(groupId);
    if (known !== undefined) this.#count(known, -1);
    this.#sizes.groups.delete(groupId);
    this.#changed.delete(groupId);
  }

  #count({ pattern, bytes, idleOffsets }: GroupSize, sign: 1 | -1): void {
    const sizes = this.#sizes;
    sizes.bytes += sign * bytes;
    sizes.idleOffsets += sign * idleOffsets;
    const ofPattern = (sizes.bytesByPattern.get(pattern) ?? 0) + sign * bytes;
    if (ofPattern === 0) sizes.bytesByPattern.delete(pattern);
    else sizes.bytesByPattern.set(pattern, ofPattern);
  }

  #measure(groupId: string): GroupSize {
    let bytes = GROUP_BYTES + groupId.length + this.#memberBytes(groupId);
    let offsets = 0;
    let committedMs = 0;
    for (const [topic, partitions] of this.#state.offsets(groupId)) {
      bytes += TOPIC_BYTES + topic.length;
      offsets += partitions.size;
      for (const { metadata, commitTimestampMs } of partitions.values()) {
        bytes += OFFSET_BYTES + metadata.length;
        committedMs = Math.max(committedMs, commitTimestampMs);
      }
    }
    for (const { name, starts } of this.#state.shareGroups.get(groupId)?.topics ?? []) {
      bytes += TOPIC_BYTES + name.length + starts.length * OFFSET_BYTES;
    }
    const ledger = this.#state.ledgers.get(groupId);
    if (ledger !== undefined) bytes += (ledger.starts.length + ledger.rows.length) * LEDGER_ENTRY_BYTES;
    const pattern = this.#sizes.groups.get(groupId)?.pattern ?? namePattern(groupId);
    return { groupId, pattern, bytes, idleOffsets: this.#state.hasMembers(groupId) ? 0 : offsets, committedMs };
  }

  #memberBytes(groupId: string): number {
    let bytes = 0;
    for (const { subscription, assignment } of this.#state.group(groupId)?.members ?? []) {
      bytes += MEMBER_BYTES + subscription.length + assignment.length;
    }
    for (const { profile } of this.#state.consumerState(groupId)?.members.values() ?? []) {
      bytes += MEMBER_BYTES + profile.topicNames.length * TOPIC_BYTES;
    }
    for (const { subscribedTopicNames } of this.#state.shareGroups.get(groupId)?.members ?? []) {
      bytes += MEMBER_BYTES + subscribedTopicNames.length * TOPIC_BYTES;
    }
    return bytes;
  }
}
