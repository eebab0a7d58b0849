import { beforeEach, describe, expect, it } from 'vitest';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { COMMITTED_ANY_TIME, type GroupCommand, type OffsetCommit } from './group-command.ts';
import { GroupState } from './group-state.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
const NOBODY = { generation: -1, memberId: '', groupInstanceId: null };

let state: GroupState;
let index: number;

beforeEach(() => {
  state = new GroupState();
  index = 0;
});

function apply(command: GroupCommand, producerId?: number): ErrorCode {
  return state.apply(command, { index: ++index, producerId }).errorCode;
}

function commitOf(offset: number, member: Partial<OffsetCommit> = {}): OffsetCommit {
  const offsets = [{ topic: 't', topicId: TOPIC_ID, partition: 0, offset, leaderEpoch: 1, metadata: '' }];
  return { groupId: 'g', ...NOBODY, timestampMs: 5, offsets, ...member };
}

const commit = (offset: number) => apply({ kind: 'commitOffsets', ...commitOf(offset) });
const commitIn = (producerId: number, offset: number, member?: Partial<OffsetCommit>) =>
  apply({ kind: 'commitPending', ...commitOf(offset, member) }, producerId);
const committed = () => state.offsets('g').get('t')?.get(0)?.offset;

describe('GroupState', () => {
  it('applies and logs the offsets of a transaction when it commits', () => {
    commit(1);
    expect(commitIn(7, 2)).toBe(ErrorCode.NONE);
    expect(committed()).toBe(1);
    expect(state.pending('g')).toMatchObject([{ producerId: 7, topic: 't', partition: 0 }]);
    expect(state.endTransaction(7, true).records).toMatchObject([{ kind: 'offset', value: { offset: 2 } }]);
    expect(committed()).toBe(2);
    expect(state.pending('g')).toEqual([]);
  });

  it('drops the offsets of an aborted transaction', () => {
    commit(1);
    commitIn(7, 2);
    commitIn(8, 3);
    expect(state.endTransaction(7, false).records).toEqual([]);
    expect(committed()).toBe(1);
    expect(state.pending('g')).toMatchObject([{ producerId: 8 }]);
  });

  it('keeps the later offset commit, whichever transaction ends first', () => {
    commitIn(7, 2);
    commit(3);
    state.endTransaction(7, true);
    expect(committed()).toBe(3);

    commitIn(7, 4);
    commitIn(8, 5);
    state.endTransaction(8, true);
    state.endTransaction(7, true);
    expect(committed()).toBe(5);

    commitIn(7, 6);
    commitIn(8, 7);
    state.endTransaction(7, true);
    expect(committed()).toBe(6);
    state.endTransaction(8, true);
    expect(committed()).toBe(7);
  });

  it('checks the generation only if the producer identifies a member', () => {
    expect(commitIn(7, 1, { generation: 3, memberId: 'm' })).toBe(ErrorCode.ILLEGAL_GENERATION);
    const member = { memberId: 'm', groupInstanceId: null, clientId: '', clientHost: '' };
    const bytes = new Uint8Array(0);
    const sized = { rebalanceTimeoutMs: 1, sessionTimeoutMs: 1, subscription: bytes, assignment: bytes };
    const group = { groupId: 'g', protocolType: 'consumer', generation: 3, protocol: 'range', leader: 'm' };
    apply({ kind: 'writeGroup', group: { ...group, stateTimestampMs: 1, members: [{ ...member, ...sized }] } });
    expect(commitIn(7, 1, { generation: 2, memberId: 'm' })).toBe(ErrorCode.ILLEGAL_GENERATION);
    expect(commitIn(7, 1, { generation: 3, memberId: 'other' })).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(state.pending('g')).toEqual([]);
    expect(commitIn(7, 1, { generation: 3, memberId: 'm' })).toBe(ErrorCode.NONE);
    expect(commitIn(7, 2)).toBe(ErrorCode.NONE);
    expect(state.pending('g')).toMatchObject([{ value: { offset: 2 } }]);
  });

  it('drops pending offsets when the group or its offsets are deleted, but not on expiry', () => {
    commitIn(7, 1);
    const partitions = [{ topic: 't', partition: 0 }];
    const expiry = {
      kind: 'deleteOffsets',
      groupId: 'g',
      partitions,
      committedBeforeMs: 100,
      dropGroupIfEmpty: true,
    } as const;
    apply(expiry);
    expect(state.pending('g')).toHaveLength(1);
    apply({ ...expiry, committedBeforeMs: COMMITTED_ANY_TIME, dropGroupIfEmpty: false });
    expect(state.pending('g')).toEqual([]);
    commitIn(7, 1);
    apply({ kind: 'deleteGroup', groupId: 'g' });
    state.endTransaction(7, true);
    expect(state.group('g')).toBeUndefined();
  });
});
