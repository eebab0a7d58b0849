/**
 * Encodes the coordinator's changes as `__consumer_offsets` records in Kafka's format, for tools that read the topic.
 * State is never rebuilt from them, but from commands and checkpoints (group-state.ts).
 */
import {
  encodeVersioned,
  groupMetadataKey,
  groupMetadataValue,
  offsetCommitKey,
  offsetCommitValue,
} from '../../kafka-protocol/coordinator-records.ts';
import { encodeRecordBatch, type NewRecord } from '../../kafka-protocol/records.ts';
import { STORED_BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { GroupRecord } from './group-state.ts';

const OFFSET_KEY_VERSION = 1;
const GROUP_KEY_VERSION = 2;
/** The newest version that every released Kafka tool reads. */
const VALUE_VERSION = 3;
const OFFSET_RECORD_BYTES_MIN = 17;
/** Limits the total size of one commit's records. */
export const COMMIT_BYTES_MAX = 16 * 2 ** 20;

/** Encodes one batch. `records` must not be empty. The partition assigns the offsets and the epoch. */
export function encodeGroupRecords(records: readonly GroupRecord[], timestampMs: number): Uint8Array {
  return encodeRecordBatch(records.map((record) => toRecord(record, timestampMs)));
}

/** A slight underestimate. Each record repeats the group id, so a small command can produce a large batch. */
export function offsetRecordBytes(groupId: string, topic: string, metadata = ''): number {
  return OFFSET_RECORD_BYTES_MIN + Buffer.byteLength(groupId) + Buffer.byteLength(topic) + Buffer.byteLength(metadata);
}

/** Keeps only the newest records if the batch would be too large to store. Offsets accumulate over many commits. */
export function storableRecords(records: readonly GroupRecord[]): readonly GroupRecord[] {
  const sizes = records.map((each) =>
    each.kind === 'offset' ? offsetRecordBytes(each.groupId, each.topic, each.value?.metadata) : 0,
  );
  let sizeBytes = sizes.reduce((sum, size) => sum + size, 0);
  if (sizeBytes <= STORED_BATCH_BYTES_MAX) return records;
  let first = 0;
  while (sizeBytes > COMMIT_BYTES_MAX) sizeBytes -= sizes[first++]!;
  return records.slice(first);
}

function toRecord(record: GroupRecord, timestamp: number): NewRecord {
  if (record.kind === 'group') {
    const { value } = record;
    return {
      timestamp,
      key: encodeVersioned(groupMetadataKey, { group: record.groupId }, GROUP_KEY_VERSION),
      value:
        value === null
          ? null
          : encodeVersioned(
              groupMetadataValue,
              {
                protocolType: value.protocolType,
                generation: value.generation,
                protocol: value.protocol,
                leader: value.leader,
                currentStateTimestamp: value.stateTimestampMs,
                members: value.members.map(({ rebalanceTimeoutMs, sessionTimeoutMs, ...member }) => ({
                  ...member,
                  rebalanceTimeout: rebalanceTimeoutMs,
                  sessionTimeout: sessionTimeoutMs,
                })),
              },
              VALUE_VERSION,
            ),
    };
  }
  const { groupId: group, topic, partition, value } = record;
  return {
    timestamp,
    key: encodeVersioned(offsetCommitKey, { group, topic, partition }, OFFSET_KEY_VERSION),
    value:
      value === null
        ? null
        : encodeVersioned(
            offsetCommitValue,
            {
              offset: value.offset,
              leaderEpoch: value.leaderEpoch,
              metadata: value.metadata,
              commitTimestamp: value.commitTimestampMs,
            },
            VALUE_VERSION,
          ),
  };
}
