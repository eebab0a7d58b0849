import { describe, expect, it } from 'vitest';
import {
  decodeVersioned,
  groupMetadataKey,
  groupMetadataValue,
  offsetCommitKey,
  offsetCommitValue,
  versionOf,
} from '../../kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { iterateBatches } from '../../kafka-protocol/record-batch.ts';
import { readRecords } from '../../kafka-protocol/records.ts';
import { logIndex, term } from '../../std/brands.ts';
import { ConsumerOffsetsExtension } from './consumer-offsets-extension.ts';
import { encodeGroupCommand, type GroupCommand } from './group-command.ts';

const CONTEXT = { index: logIndex(1), term: term(1), nextOffset: 0, logStartOffset: 0, timeMs: 1_700_000_000_000 };
const COMMIT: Extract<GroupCommand, { kind: 'commitOffsets' }> = {
  kind: 'commitOffsets',
  groupId: 'g',
  generation: -1,
  memberId: '',
  groupInstanceId: null,
  timestampMs: 1_700_000_000_000,
  offsets: [
    { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partition: 3, offset: 42, leaderEpoch: 7, metadata: 'here' },
  ],
};

function recordsOf(extension: ConsumerOffsetsExtension, command: GroupCommand) {
  const { batches = [] } = extension.apply(encodeGroupCommand(command), CONTEXT);
  return batches.flatMap((batch) => [...iterateBatches(batch)].flatMap((parsed) => readRecords(parsed)));
}

describe('ConsumerOffsetsExtension', () => {
  it('logs a commit as the record that a reader of __consumer_offsets expects', () => {
    const [record] = recordsOf(new ConsumerOffsetsExtension(), COMMIT);
    expect(versionOf(record!.key!)).toBe(1);
    expect(decodeVersioned(offsetCommitKey, record!.key!)).toEqual({ group: 'g', topic: 't', partition: 3 });
    expect(decodeVersioned(offsetCommitValue, record!.value!)).toMatchObject({ offset: 42, metadata: 'here' });
  });

  it('logs only the newest changes if a batch of all would be too large to store', () => {
    const offsets = Array.from({ length: 9_000 }, (_, partition) => ({ ...COMMIT.offsets[0]!, partition }));
    const records = recordsOf(new ConsumerOffsetsExtension(), { ...COMMIT, groupId: 'g'.repeat(32_000), offsets });
    expect(records.length).toBeLessThan(600);
    expect(decodeVersioned(offsetCommitKey, records.at(-1)!.key!).partition).toBe(8_999);
  });

  it('logs a generation, and a deleted group as tombstones', () => {
    const extension = new ConsumerOffsetsExtension();
    const group = {
      groupId: 'g',
      protocolType: 'consumer',
      generation: 4,
      protocol: null,
      leader: null,
      stateTimestampMs: 5,
      members: [],
    };
    recordsOf(extension, COMMIT);
    const [written] = recordsOf(extension, { kind: 'writeGroup', group });
    expect(decodeVersioned(groupMetadataKey, written!.key!)).toEqual({ group: 'g' });
    expect(decodeVersioned(groupMetadataValue, written!.value!)).toMatchObject({ generation: 4 });
    const deleted = recordsOf(extension, { kind: 'deleteGroup', groupId: 'g' });
    expect(deleted.map(({ value }) => value)).toEqual([null, null]);
  });

  it('appends nothing for a rejected command', () => {
    const extension = new ConsumerOffsetsExtension();
    const refused = extension.apply(encodeGroupCommand({ ...COMMIT, generation: 3, memberId: 'm' }), CONTEXT);
    expect(refused).toEqual({ result: ErrorCode.UNKNOWN_MEMBER_ID, isRefused: true });
  });

  it('trims the log without losing state', () => {
    const extension = new ConsumerOffsetsExtension();
    let endOffset = 0;
    let logStartOffset = 0;
    for (let i = 0; i < 31_000; i++) {
      const context = { ...CONTEXT, nextOffset: endOffset, logStartOffset };
      const { moveLogStartTo } = extension.apply(encodeGroupCommand(COMMIT), context);
      endOffset += 1;
      logStartOffset = moveLogStartTo ?? logStartOffset;
      expect(endOffset - logStartOffset).toBeLessThanOrEqual(20_000);
    }
    expect(logStartOffset).toBeGreaterThan(20_000);
    const successor = new ConsumerOffsetsExtension();
    successor.restoreState(extension.encodeState());
    expect(successor.state.offsets('g').get('t')?.get(3)?.offset).toBe(42);
    successor.restoreState(new Uint8Array(0));
    expect([...successor.state.groups()]).toEqual([]);
  });

  it('is restored without members, and with offsets limited to the restored logs', () => {
    const extension = new ConsumerOffsetsExtension();
    const member = {
      memberId: 'm',
      groupInstanceId: null,
      clientId: 'c',
      clientHost: 'h',
      rebalanceTimeoutMs: 1,
      sessionTimeoutMs: 1,
      subscription: new Uint8Array(0),
      assignment: new Uint8Array(0),
    };
    const [offset] = COMMIT.kind === 'commitOffsets' ? COMMIT.offsets : [];
    const partitions = [2, 3, 4].map((partition) => ({ ...offset!, partition }));
    recordsOf(extension, { ...COMMIT, offsets: partitions } as GroupCommand);
    recordsOf(extension, {
      kind: 'writeGroup',
      group: {
        groupId: 'g',
        protocolType: 'consumer',
        generation: 4,
        protocol: 'range',
        leader: 'm',
        stateTimestampMs: 5,
        members: [member],
      },
    });
    const ends = new Map([
      [2, 42],
      [3, 41],
    ]);
    const logs = {
      timeMs: 99,
      forgetsProducers: false,
      committed: new Map(),
      endOf: (_: string, partition: number) => ends.get(partition),
    };
    const restored = new ConsumerOffsetsExtension();
    restored.restoreState(restored.restoredState(extension.encodeState(), logs, new Set()));
    expect(restored.state.group('g')).toMatchObject({
      generation: 5,
      members: [],
      leader: null,
      protocol: null,
      stateTimestampMs: 99,
    });
    const offsets = restored.state.offsets('g').get('t')!;
    expect([...offsets].map(([partition, value]) => [partition, value.offset, value.leaderEpoch])).toEqual([
      [2, 42, 7],
      [3, 41, -1],
    ]);
    expect(restored.restoredState(new Uint8Array(0), logs, new Set())).toHaveLength(0);
  });
});
