/**
 * The group coordinator's replicated commands and their encoding.
 *
 *     command = version int8 (0) | kind int8 | body of the kind
 */

import { snapshotPieces } from '../../broker/coordinator/snapshot-pieces.ts';
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import {
  array,
  bool,
  bytes,
  type Fields,
  int8,
  int32,
  int64,
  nullableStruct,
  string,
  struct,
  uuid,
} from '../../kafka-protocol/schema.ts';
import { assert } from '../../std/assert.ts';
import { consumerChangeFields, fromStoredChange, toStoredChange } from './consumer/consumer-change-codec.ts';
import type { ConsumerChange } from './consumer/consumer-state.ts';
import {
  type ShareGroupChange,
  type ShareGroupState,
  shareChangeFields,
  shareGroupFields,
} from './share/share-group-state.ts';
import { ledgerFields, type StoredLedger } from './share/stored-ledger.ts';

export interface CommittedOffset {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Keeps a recreated topic from inheriting the offset. */
  readonly topicId: string;
  readonly commitTimestampMs: number;
}

export interface DurableMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

/** A generation with its assignment. A KIP-848 group has its epoch as the generation, and no members here. */
export interface DurableGroup {
  readonly groupId: string;
  readonly protocolType: string;
  readonly generation: number;
  readonly protocol: string | null;
  readonly leader: string | null;
  /** When the group entered its current state. An empty group's retention counts from here. */
  readonly stateTimestampMs: number;
  readonly members: readonly DurableMember[];
}

export interface OffsetCommit {
  readonly groupId: string;
  readonly generation: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly timestampMs: number;
  readonly offsets: readonly {
    topic: string;
    topicId: string;
    partition: number;
    offset: number;
    leaderEpoch: number;
    metadata: string;
  }[];
}

export type GroupCommand =
  | { readonly kind: 'writeGroup'; readonly group: DurableGroup }
  | {
      readonly kind: 'removeMembers';
      readonly groupId: string;
      readonly memberIds: readonly string[];
      readonly timestampMs: number;
    }
  | ({ readonly kind: 'commitOffsets' } & OffsetCommit)
  /** These offsets take effect when their transaction commits. */
  | ({ readonly kind: 'commitPending' } & OffsetCommit)
  | ({ readonly kind: 'changeShareGroup'; readonly groupId: string } & ShareGroupChange)
  /** Replaces the ledger of a share group. Null deletes it. */
  | { readonly kind: 'storeLedger'; readonly groupId: string; readonly ledger: StoredLedger | null }
  | { readonly kind: 'deleteGroup'; readonly groupId: string }
  | {
      readonly kind: 'changeConsumerGroup';
      readonly groupId: string;
      readonly timestampMs: number;
      readonly change: ConsumerChange;
    }
  | {
      readonly kind: 'deleteOffsets';
      readonly groupId: string;
      readonly partitions: readonly { topic: string; partition: number }[];
      /** Only offsets committed at or before this time; {@link COMMITTED_ANY_TIME} for all. */
      readonly committedBeforeMs: number;
      readonly dropGroupIfEmpty: boolean;
    };

export const COMMITTED_ANY_TIME = Number.MAX_SAFE_INTEGER;

const VERSION = 0;
const VERSIONS = { min: 0, max: 0 };

const committedOffset = {
  topic: string('0+'),
  topicId: uuid('0+'),
  partition: int32('0+'),
  offset: int64('0+'),
  leaderEpoch: int32('0+'),
  metadata: string('0+'),
} satisfies Fields;

const durableGroup = {
  groupId: string('0+'),
  protocolType: string('0+'),
  generation: int32('0+'),
  protocol: string('0+', { nullable: '0+' }),
  leader: string('0+', { nullable: '0+' }),
  stateTimestampMs: int64('0+'),
  members: array('0+', {
    memberId: string('0+'),
    groupInstanceId: string('0+', { nullable: '0+' }),
    clientId: string('0+'),
    clientHost: string('0+'),
    rebalanceTimeoutMs: int32('0+'),
    sessionTimeoutMs: int32('0+'),
    subscription: bytes('0+'),
    assignment: bytes('0+'),
  }),
} satisfies Fields;

const define = <const F extends Fields>(name: string, fields: F) => new Message(name, VERSIONS, VERSIONS, fields);

const writeGroup = define('WriteGroup', durableGroup);
const removeMembers = define('RemoveMembers', {
  groupId: string('0+'),
  memberIds: array('0+', 'string'),
  timestampMs: int64('0+'),
});
const commitOffsets = define('CommitOffsets', {
  groupId: string('0+'),
  generation: int32('0+'),
  memberId: string('0+'),
  groupInstanceId: string('0+', { nullable: '0+' }),
  timestampMs: int64('0+'),
  offsets: array('0+', committedOffset),
});
const changeConsumerGroup = define('ChangeConsumerGroup', {
  groupId: string('0+'),
  timestampMs: int64('0+'),
  change: struct('0+', consumerChangeFields),
});
const changeShareGroup = define('ChangeShareGroup', { groupId: string('0+'), ...shareChangeFields });
const storeLedger = define('StoreLedger', { groupId: string('0+'), ledger: nullableStruct('0+', ledgerFields) });
const deleteGroup = define('DeleteGroup', { groupId: string('0+') });
const deleteOffsets = define('DeleteOffsets', {
  groupId: string('0+'),
  partitions: array('0+', { topic: string('0+'), partition: int32('0+') }),
  committedBeforeMs: int64('0+'),
  dropGroupIfEmpty: bool('0+'),
});
const snapshot = new Message('GroupSnapshot', { min: 0, max: 4 }, VERSIONS, {
  formatVersion: int8('0+'),
  groups: array('0+', {
    ...durableGroup,
    offsets: array('0+', { ...committedOffset, commitTimestampMs: int64('0+') }),
    pending: array('1+', {
      producerId: int64('1+'),
      index: int64('1+'),
      ...committedOffset,
      commitTimestampMs: int64('0+'),
    }),
    consumers: nullableStruct('2+', consumerChangeFields),
    share: nullableStruct('3+', shareGroupFields),
    ledger: nullableStruct('4+', ledgerFields),
  }),
});

/** Stored on disk. Never reuse a number. */
const KIND = {
  writeGroup: 1,
  removeMembers: 2,
  commitOffsets: 3,
  deleteGroup: 4,
  deleteOffsets: 5,
  commitPending: 6,
  changeConsumerGroup: 7,
  changeShareGroup: 8,
  storeLedger: 9,
} as const;

/** A group's full state, for checkpoints. */
export interface GroupSnapshot {
  readonly group: DurableGroup;
  readonly offsets: readonly { topic: string; partition: number; value: CommittedOffset }[];
  readonly pending: readonly PendingOffset[];
  /** The whole state of a KIP-848 group. */
  readonly consumers?: ConsumerChange | undefined;
  /** The whole state of a share group, for which `group` only has the id. */
  readonly share?: ShareGroupState | undefined;
  /** Only a share group with limits has one. */
  readonly ledger?: StoredLedger | undefined;
}

export interface PendingOffset {
  readonly producerId: number;
  /** The log index of the command. */
  readonly index: number;
  readonly topic: string;
  readonly partition: number;
  readonly value: CommittedOffset;
}

export function encodeGroupCommand(command: GroupCommand): Uint8Array {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writer.int8(KIND[command.kind]);
  switch (command.kind) {
    case 'writeGroup':
      writeGroup.write(writer, command.group, VERSION);
      break;
    case 'removeMembers':
      removeMembers.write(writer, command, VERSION);
      break;
    case 'commitOffsets':
    case 'commitPending':
      commitOffsets.write(writer, command, VERSION);
      break;
    case 'changeConsumerGroup':
      changeConsumerGroup.write(writer, { ...command, change: toStoredChange(command.change) }, VERSION);
      break;
    case 'changeShareGroup':
      changeShareGroup.write(writer, command, VERSION);
      break;
    case 'storeLedger':
      storeLedger.write(writer, command, VERSION);
      break;
    case 'deleteGroup':
      deleteGroup.write(writer, command, VERSION);
      break;
    case 'deleteOffsets':
      deleteOffsets.write(writer, command, VERSION);
      break;
  }
  return Buffer.concat(writer.finish());
}

/** Throws on an unknown version or kind: a replica must stop rather than skip a committed command. */
export function decodeGroupCommand(command: Uint8Array): GroupCommand {
  const reader = new ByteReader(command, 0, command.length, Number.POSITIVE_INFINITY);
  const version = reader.int8();
  assert(version === VERSION, `Unknown version ${version} of a group command`);
  const kind = reader.int8();
  switch (kind) {
    case KIND.writeGroup:
      return { kind: 'writeGroup', group: ownGroup(writeGroup.read(reader, VERSION)) };
    case KIND.removeMembers:
      return { kind: 'removeMembers', ...removeMembers.read(reader, VERSION) };
    case KIND.commitOffsets:
      return { kind: 'commitOffsets', ...commitOffsets.read(reader, VERSION) };
    case KIND.commitPending:
      return { kind: 'commitPending', ...commitOffsets.read(reader, VERSION) };
    case KIND.changeConsumerGroup: {
      const { change, ...fields } = changeConsumerGroup.read(reader, VERSION);
      return { kind: 'changeConsumerGroup', ...fields, change: fromStoredChange(change) };
    }
    case KIND.changeShareGroup:
      return { kind: 'changeShareGroup', ...changeShareGroup.read(reader, VERSION) };
    case KIND.storeLedger:
      return { kind: 'storeLedger', ...storeLedger.read(reader, VERSION) };
    case KIND.deleteGroup:
      return { kind: 'deleteGroup', ...deleteGroup.read(reader, VERSION) };
    case KIND.deleteOffsets:
      return { kind: 'deleteOffsets', ...deleteOffsets.read(reader, VERSION) };
    default:
      assert(false, `Unknown kind ${kind} of a group command`);
  }
}

const SNAPSHOT_FORMAT = 0;
/** Used only if there are pending offsets, because brokers without transactions cannot read it. */
const SNAPSHOT_FORMAT_PENDING = 1;
/** Likewise, used only if there is a KIP-848 group. */
const SNAPSHOT_FORMAT_CONSUMERS = 2;
const SNAPSHOT_FORMAT_SHARES = 3;
const SNAPSHOT_FORMAT_LEDGERS = 4;

function formatOf(groups: readonly GroupSnapshot[]): number {
  if (groups.some(({ ledger }) => ledger !== undefined)) return SNAPSHOT_FORMAT_LEDGERS;
  if (groups.some(({ share }) => share !== undefined)) return SNAPSHOT_FORMAT_SHARES;
  if (groups.some(({ consumers }) => consumers !== undefined)) return SNAPSHOT_FORMAT_CONSUMERS;
  return groups.some(({ pending }) => pending.length > 0) ? SNAPSHOT_FORMAT_PENDING : SNAPSHOT_FORMAT;
}

export function groupSnapshotPieces(groups: readonly GroupSnapshot[]): Iterable<Uint8Array> {
  const version = formatOf(groups);
  const encode = (some: readonly GroupSnapshot[]): Uint8Array => encodeGroupSnapshot(some, version);
  return snapshotPieces(groups, { version, isFlexible: snapshot.isFlexible(version), itemsPerPiece: 50, encode });
}

export function encodeGroupSnapshot(groups: readonly GroupSnapshot[], formatVersion = formatOf(groups)): Uint8Array {
  const flat = groups.map(({ group, offsets, pending, consumers, share, ledger }) => ({
    ...group,
    share,
    ledger,
    consumers: consumers && toStoredChange(consumers),
    // Spreading two objects takes several times as long, and there may be millions.
    offsets: offsets.map(({ topic, partition, value }) => {
      const { offset, leaderEpoch, metadata, topicId, commitTimestampMs } = value;
      return { topic, partition, offset, leaderEpoch, metadata, topicId, commitTimestampMs };
    }),
    pending: pending.map(({ value, ...place }) => ({ ...place, ...value })),
  }));
  return Buffer.concat(snapshot.encode({ formatVersion, groups: flat }, formatVersion));
}

export function decodeGroupSnapshot(encoded: Uint8Array): GroupSnapshot[] {
  const formatVersion = encoded[0] ?? SNAPSHOT_FORMAT;
  assert(formatVersion <= SNAPSHOT_FORMAT_LEDGERS, `Unknown format ${formatVersion} of a group snapshot`);
  const { groups } = snapshot.decodeOwn(encoded, formatVersion);
  return groups.map(({ offsets, pending, consumers, share, ledger, ...group }) => ({
    ...(share && { share }),
    ...(ledger && { ledger }),
    group: ownGroup(group),
    ...(consumers && { consumers: fromStoredChange(consumers) }),
    offsets: offsets.map(({ topic, partition, ...value }) => ({ topic, partition, value })),
    pending: pending.map(({ producerId, index, topic, partition, ...value }) => {
      return { producerId, index, topic, partition, value };
    }),
  }));
}

/** Copies the decoded bytes, which are views of the entry, so that they can be retained. */
function ownGroup(group: DurableGroup): DurableGroup {
  return {
    ...group,
    members: group.members.map((member) => ({
      ...member,
      subscription: Uint8Array.from(member.subscription),
      assignment: Uint8Array.from(member.assignment),
    })),
  };
}
