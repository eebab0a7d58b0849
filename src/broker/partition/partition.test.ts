import { beforeEach, describe, expect, it } from 'vitest';
import { FakeRaftGroup } from '../../../test/support/fake-raft-group.ts';
import { openTestPartition } from '../../../test/support/open-test-partition.ts';
import { batchesCommand, PartitionFixture, splitBatches, testBatch } from '../../../test/support/partition-fixture.ts';
import { Codec } from '../../kafka-protocol/compression.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { iterateBatches, RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { brokerId, logIndex, offset, term } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import type { TopicSettings } from '../config/topic-settings.ts';
import type { Partition } from './partition.ts';
import type { ProduceOptions, ProduceResult, ReadResult } from './partition-log.ts';
import type { RestoredRecords } from './restored-records.ts';
import { RetentionHold } from './retention-hold.ts';
import { encodeTransactionalHeader } from './transactions/transaction-command.ts';

const SETTINGS: TopicSettings = {
  cleanupPolicy: 'delete',
  compaction: { dirtyShareMin: 0.5, deleteRetentionMs: 86_400_000, lagMinMs: 0, lagMaxMs: Number.MAX_SAFE_INTEGER },
  retentionMs: 1_000,
  retentionBytes: -1,
  segmentBytes: 1 << 30,
  segmentMs: 10_000,
  indexIntervalBytes: 4_096,
  maxMessageBytes: 10_000,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  timestampAfterMaxMs: Number.MAX_SAFE_INTEGER,
  minInsyncReplicas: 1,
  remoteStorage: {
    isEnabled: false,
    isCopyDisabled: false,
    isDeletedOnDisable: false,
    localRetentionMs: -2,
    localRetentionBytes: -2,
  },
  isExported: false,
  icebergExport: { mode: 'raw', partitionSpec: 'day', commitIntervalMs: 10_000, isPaused: false },
};

let fixture: PartitionFixture;
let group: FakeRaftGroup;
let partition: Partition;
let settings: TopicSettings;
let hold: RetentionHold;

beforeEach(async () => {
  settings = SETTINGS;
  fixture = new PartitionFixture();
  await fixture.start();
  group = new FakeRaftGroup(fixture.stateMachine);
  hold = new RetentionHold({ bytesMax: 1_000_000, isSpaceShort: () => false });
  partition = openPartition();
});

function openPartition(restored?: RestoredRecords): Partition {
  return openTestPartition(fixture, {
    hold,
    restored,
    group,
    settings: () => settings,
    producerIdExpirationMs: 5_000,
  });
}

/** `result` is set when the response arrives. */
function produce(records: Uint8Array, options: Partial<ProduceOptions> = {}): { result: ProduceResult | undefined } {
  const answer: { result: ProduceResult | undefined } = { result: undefined };
  partition.produce(records, { acks: -1, timeoutMs: 30_000, apiVersion: 9, ...options }, (result) => {
    expect(answer.result).toBeUndefined();
    answer.result = result;
  });
  return answer;
}

const turn = (): Promise<void> => fixture.time.runFor(0);

async function read(fetchOffset: number, maxBytes = 1_000_000): Promise<ReadResult> {
  const result = partition.read(fetchOffset, maxBytes, true);
  return result instanceof Promise ? await fixture.time.settle(result) : result;
}

describe('produce', () => {
  it('combines the batches of one event loop turn into one entry, and responds in order after apply', async () => {
    const answers = [produce(testBatch({ records: 2 })), produce(testBatch()), produce(testBatch(), { acks: 1 })];
    expect(group.proposals).toHaveLength(0);
    await turn();
    expect(group.proposals).toHaveLength(1);
    expect(answers.every(({ result }) => result === undefined)).toBe(true);
    group.commit();
    expect(answers.map(({ result }) => [result!.errorCode, result!.baseOffset])).toEqual([
      [0, 0],
      [0, 2],
      [0, 3],
    ]);
    expect(partition.highWatermark).toBe(4);
    expect(partition.metrics).toMatchObject({ recordsIn: 4, batchesIn: 3, batchesRejected: 0 });
  });

  it("stores a batch with the topic's codec, and stamps it afterwards", async () => {
    settings = { ...SETTINGS, timestampType: 'LogAppendTime', compression: { type: 'gzip', level: 1 } };
    produce(testBatch());
    await fixture.time.runUntilTrue(() => group.proposals.length > 0, 1_000);
    group.commit();
    const stored = [...iterateBatches(Buffer.concat((await read(0)).records))];
    expect(stored.map((batch) => [batch.codec, batch.isLogAppendTime, batch.isCrcValid()])).toEqual([
      [Codec.gzip, true, true],
    ]);
  });

  it('gives each batch of an entry its own result', async () => {
    const sequenced = (baseSequence: number) =>
      testBatch({ options: { producerId: 4, producerEpoch: 0, baseSequence } });
    const answers = [produce(sequenced(0)), produce(sequenced(5)), produce(sequenced(0)), produce(sequenced(1))];
    await turn();
    group.commit();
    expect(answers.map(({ result }) => [result!.errorCode, result!.baseOffset])).toEqual([
      [0, 0],
      [45, -1],
      [0, 0],
      [0, 1],
    ]);
    expect(partition.metrics).toMatchObject({ recordsIn: 2, batchesDuplicate: 1, batchesRejected: 1 });
  });

  it('rejects what Kafka rejects, before proposing', async () => {
    settings = { ...SETTINGS, timestampAfterMaxMs: 1_000 };
    const late = testBatch({ timestampMs: fixture.time.wallMs() + 5_000 });
    const corrupt = Buffer.from(testBatch());
    corrupt[70]! ^= 1;
    const cases: [Uint8Array, number][] = [
      [testBatch({ valueBytes: 20_000 }), ErrorCode.MESSAGE_TOO_LARGE],
      [Buffer.concat([testBatch(), testBatch()]), ErrorCode.INVALID_RECORD],
      [new Uint8Array(0), ErrorCode.INVALID_RECORD],
      [corrupt, ErrorCode.CORRUPT_MESSAGE],
      [late, ErrorCode.INVALID_TIMESTAMP],
      [testBatch({ options: { isControl: true } }), ErrorCode.INVALID_RECORD],
      [
        testBatch({ options: { isTransactional: true, producerId: 1, producerEpoch: 0, baseSequence: 0 } }),
        ErrorCode.INVALID_TXN_STATE,
      ],
    ];
    for (const [records, errorCode] of cases) {
      expect(produce(records).result).toMatchObject({ errorCode, baseOffset: -1 });
    }
    const zstd = produce(testBatch({ options: { compression: { codec: 4, compress: (bytes) => bytes } } }), {
      apiVersion: 6,
    });
    await fixture.time.runUntilTrue(() => zstd.result !== undefined, 1_000);
    expect(zstd.result).toMatchObject({ errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE });
    expect(group.proposals).toEqual([]);
  });

  it('rejects with NOT_LEADER_OR_FOLLOWER on a follower', () => {
    group.become('follower', false);
    expect(produce(testBatch()).result).toMatchObject({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
  });

  it('stamps the log append time and keeps the checksum valid', async () => {
    settings = { ...SETTINGS, timestampType: 'LogAppendTime' };
    fixture.stampMs = () => 123_456;
    const answer = produce(testBatch({ records: 2 }));
    await turn();
    group.commit();
    expect(answer.result).toMatchObject({ errorCode: 0, logAppendTimeMs: 123_456 });
    const [stored] = splitBatches((await read(0)).records);
    const batch = RecordBatch.at(stored!.bytes)!;
    expect([batch.isLogAppendTime, batch.maxTimestamp, batch.isCrcValid()]).toEqual([true, 123_456, true]);
    const retry = produce(testBatch({ records: 2 }));
    expect(retry.result).toBeUndefined();
  });

  it('never stamps an earlier time than before, even after a leader with a fast clock', async () => {
    settings = { ...SETTINGS, timestampType: 'LogAppendTime' };
    const stamps: number[] = [];
    const append = async (clockMs: number): Promise<void> => {
      fixture.stampMs = () => clockMs;
      const answer = produce(testBatch());
      await turn();
      group.commit();
      stamps.push(answer.result!.logAppendTimeMs);
    };
    for (const clockMs of [1_000, 1_001, 990]) await append(clockMs);
    group.propose([batchesCommand([testBatch()], 5_000)], () => undefined);
    group.commit();
    for (const clockMs of [4_999, 5_001]) await append(clockMs);
    expect(stamps).toEqual([1_000, 1_001, 1_001, 5_000, 5_001]);
  });

  it('stores nanosecond timestamps unchanged, and finds them by time', async () => {
    const bytes = Buffer.from(testBatch());
    for (const at of [27, 35]) bytes.writeBigInt64BE(1_700_000_000_000_000_123n, at);
    bytes.writeUInt32BE(crc32c(bytes.subarray(21)), 17);
    produce(testBatch());
    const answer = produce(bytes);
    await turn();
    group.commit();
    expect(answer.result).toMatchObject({ errorCode: 0, baseOffset: 1 });
    const stored = Buffer.from(splitBatches((await read(1)).records)[0]!.bytes);
    expect(stored.readBigInt64BE(27)).toBe(1_700_000_000_000_000_123n);
    expect(RecordBatch.at(stored)!.isCrcValid()).toBe(true);
    const found = await partition.findByTimestamp(Number.MAX_SAFE_INTEGER);
    expect(found).toMatchObject({ offset: 1 });
    // A checkpoint holds the highest time of each segment.
    await fixture.checkpoint();
  });

  it('waits while the time is uncertain, and keeps the order', async () => {
    fixture.stampMs = () => undefined;
    const answers = [produce(testBatch()), produce(testBatch())];
    await fixture.time.runFor(500);
    expect(group.proposals).toHaveLength(0);
    fixture.stampMs = () => 7;
    answers.push(produce(testBatch()));
    await fixture.time.runFor(50);
    group.commit();
    expect(answers.map(({ result }) => result!.baseOffset)).toEqual([0, 1, 2]);
  });

  it('responds once with REQUEST_TIMED_OUT when the commit comes too late', async () => {
    const slow = produce(testBatch(), { timeoutMs: 1_000 });
    const slower = produce(testBatch(), { timeoutMs: 3_000 });
    await fixture.time.runFor(1_500);
    expect(slow.result).toMatchObject({ errorCode: ErrorCode.REQUEST_TIMED_OUT, baseOffset: -1 });
    expect(slower.result).toBeUndefined();
    group.commit();
    expect(slower.result).toMatchObject({ errorCode: 0, baseOffset: 1 });
    expect(partition.metrics).toMatchObject({ recordsIn: 2, batchesUnknown: 1 });
  });

  it('responds with NOT_LEADER_OR_FOLLOWER when leadership is lost before the commit', async () => {
    const answer = produce(testBatch());
    await turn();
    group.become('follower', false);
    group.end({ kind: 'unknown' });
    expect(answer.result).toMatchObject({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
  });

  it('maps Raft rejections to retriable codes, except for an oversized batch', async () => {
    for (const [reason, errorCode] of [
      ['overloaded', 19],
      ['tooLarge', 10],
      ['diskFull', 56],
      ['notLeader', 6],
    ] as const) {
      const answer = produce(testBatch());
      await turn();
      group.end({ kind: 'refused', reason });
      expect(answer.result).toMatchObject({ errorCode });
    }
  });

  it('queues batches in order while the WAL or disk lags, until they time out', async () => {
    group.hasRoom = false;
    const answers = [produce(testBatch({ records: 2 })), produce(testBatch(), { timeoutMs: 1_000 })];
    await fixture.time.runFor(900);
    answers.push(produce(testBatch()));
    await fixture.time.runFor(600);
    expect(group.proposals).toEqual([]);
    expect(answers.map(({ result }) => result?.errorCode)).toEqual([undefined, ErrorCode.REQUEST_TIMED_OUT, undefined]);
    group.makeRoom();
    await turn();
    group.commit();
    expect(answers.map(({ result }) => result!.baseOffset)).toEqual([0, -1, 2]);
    expect(partition.pendingBytes).toBe(0);
  });

  it('rejects a batch only when a large backlog is stuck', async () => {
    group.hasRoom = false;
    const large = testBatch({ valueBytes: 1_000_000 });
    settings = { ...SETTINGS, maxMessageBytes: 2_000_000 };
    const answers = Array.from({ length: 20 }, () => produce(large, { timeoutMs: 60_000 }));
    await fixture.time.runFor(1_900);
    expect(answers.every(({ result }) => result === undefined)).toBe(true);
    await fixture.time.runFor(200);
    expect(produce(large).result).toMatchObject({ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS });
    for (group.makeRoom(); partition.pendingBytes > 0; group.commit()) await turn();
    expect(answers.every(({ result }) => result?.errorCode === 0)).toBe(true);
  });

  it('rejects acks=all with NOT_ENOUGH_REPLICAS before the append while the ISR is too small', async () => {
    settings = { ...SETTINGS, minInsyncReplicas: 2 };
    group.inSyncBrokers = [brokerId(1)];
    expect(produce(testBatch()).result).toMatchObject({ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS });
    const one = produce(testBatch(), { acks: 1 });
    await turn();
    group.commit();
    expect(one.result).toMatchObject({ errorCode: 0 });
  });

  it('waits for a min.insync.replicas above the majority, and times out with NOT_ENOUGH_REPLICAS_AFTER_APPEND', async () => {
    settings = { ...SETTINGS, minInsyncReplicas: 3 };
    const all = produce(testBatch(), { timeoutMs: 100 });
    const one = produce(testBatch(), { acks: 1 });
    await turn();
    expect(group.proposals.map(({ options }) => options)).toMatchObject([
      { requiredFlushes: 3, isRefusedOnFullDisk: true },
      { requiredFlushes: 0, isRefusedOnFullDisk: true },
    ]);
    await fixture.time.runFor(300);
    expect(all.result).toMatchObject({ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND });
    expect(one.result).toBeUndefined();
  });

  it('caps min.insync.replicas at the replication factor', async () => {
    settings = { ...SETTINGS, minInsyncReplicas: 5 };
    const answer = produce(testBatch());
    await turn();
    expect(group.proposals[0]!.options).toMatchObject({ requiredFlushes: 3 });
    group.commit();
    expect(answer.result).toMatchObject({ errorCode: 0 });
    group.inSyncBrokers = [brokerId(1), brokerId(2)];
    expect(produce(testBatch()).result).toMatchObject({ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS });
  });

  it.each([0, 1] as const)('does not time out with acks=%i', async (acks) => {
    const answer = produce(testBatch(), { acks, timeoutMs: 1 });
    await fixture.time.runFor(60_000);
    expect(answer.result).toBeUndefined();
    group.commit();
    expect(answer.result).toMatchObject({ errorCode: 0, baseOffset: 0 });
  });

  it('reports exactly the records whose timestamps are out of range', () => {
    const nowMs = fixture.time.wallMs();
    settings = { ...SETTINGS, timestampBeforeMaxMs: 1_000, timestampAfterMaxMs: 1_000 };
    const times = [nowMs, nowMs - 1_001, -1, nowMs + 1_001, nowMs + 1_000];
    const batch = encodeRecordBatch(times.map((timestamp) => ({ timestamp, value: Buffer.from('x') })));
    const { result } = produce(batch);
    expect(result!.errorCode).toBe(ErrorCode.INVALID_TIMESTAMP);
    expect(result!.badRecords!.map(({ index }) => index)).toEqual([1, 3]);
    expect(result!.errorMessage).toMatch(/2 of 5 records/);
  });
});

describe('a producer that the partition does not know', () => {
  const sequenced = (baseSequence: number, producerId = 4) =>
    testBatch({ options: { producerId, producerEpoch: 0, baseSequence } });
  const outcomeOf = async (...batches: Uint8Array[]): Promise<(readonly [number, number])[]> => {
    const answers = batches.map((batch) => produce(batch));
    await turn();
    while (group.proposals.length > 0) group.commit();
    return answers.map(({ result }) => [result!.errorCode, result!.baseOffset] as const);
  };

  it('resumes its sequence under the first leader, in order and without duplicates', async () => {
    await fixture.time.runFor(1_000);
    expect(await outcomeOf(sequenced(7), sequenced(8), testBatch(), sequenced(0, 5))).toEqual([
      [0, 0],
      [0, 1],
      [0, 2],
      [0, 3],
    ]);
    expect(await outcomeOf(sequenced(7), sequenced(10), sequenced(9))).toEqual([
      [0, 0],
      [45, -1],
      [0, 4],
    ]);
  });

  it('must retry while an earlier batch may be in flight', async () => {
    expect(await outcomeOf(sequenced(8))).toEqual([[19, -1]]);
    await fixture.time.runFor(1_000);
    expect(await outcomeOf(sequenced(7), sequenced(8))).toEqual([
      [0, 0],
      [0, 1],
    ]);
    await fixture.time.runFor(10);
    group.currentTerm = term(2);
    group.become('leader', true);
    expect(await outcomeOf(sequenced(3, 9), sequenced(4, 9))).toEqual([
      [19, -1],
      [19, -1],
    ]);
    expect(await outcomeOf(sequenced(0, 9), sequenced(1, 9))).toEqual([
      [0, 2],
      [0, 3],
    ]);
  });

  it('cannot start with a batch that follows a permanently rejected one', async () => {
    await fixture.time.runFor(1_000);
    const options = { producerId: 4, producerEpoch: 0, baseSequence: 7 };
    const [tooLarge, next] = await outcomeOf(testBatch({ valueBytes: 20_000, options }), sequenced(8));
    expect([tooLarge, next]).toEqual([
      [ErrorCode.MESSAGE_TOO_LARGE, -1],
      [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
    ]);
    expect(await outcomeOf(sequenced(7), sequenced(8))).toEqual([
      [0, 0],
      [0, 1],
    ]);
  });
});

describe('a leader that is not ready', () => {
  beforeEach(() => group.become('leader', false));

  it('parks requests and proposes them in arrival order once it is ready', async () => {
    const parked = [produce(testBatch({ records: 2 })), produce(testBatch())];
    await fixture.time.runFor(300);
    expect(group.proposals).toHaveLength(0);
    group.become('leader', true);
    const later = produce(testBatch());
    await turn();
    group.commit();
    expect([...parked, later].map(({ result }) => result!.baseOffset)).toEqual([0, 2, 3]);
    await fixture.time.runFor(1_000);
  });

  it('rejects all parked requests after 500 ms', async () => {
    const parked = [produce(testBatch())];
    await fixture.time.runFor(400);
    parked.push(produce(testBatch()));
    await fixture.time.runFor(101);
    expect(parked.map(({ result }) => result!.errorCode)).toEqual([6, 6]);
    group.become('leader', true);
    await turn();
    expect(group.proposals).toHaveLength(0);
  });

  it('rejects all parked requests when it steps down or too many bytes are parked', () => {
    const parked = produce(testBatch());
    group.become('follower', false);
    expect(parked.result).toMatchObject({ errorCode: 6 });
    group.become('leader', false);
    settings = { ...SETTINGS, maxMessageBytes: 5_000_000 };
    const large = Array.from({ length: 3 }, () => produce(testBatch({ valueBytes: 4_000_000 })));
    expect(large.map(({ result }) => result?.errorCode)).toEqual([6, 6, 6]);
  });
});

describe('bytes in flight', () => {
  it('are limited: the excess waits in order, then is rejected with a retriable code', async () => {
    settings = { ...SETTINGS, maxMessageBytes: 5_000_000 };
    const offer = () => produce(testBatch({ valueBytes: 2_000_000 }));
    const answers = Array.from({ length: 8 }, offer);
    await fixture.time.runFor(2_100);
    expect(group.proposals).toHaveLength(5);
    answers.push(...Array.from({ length: 8 }, offer));
    expect(answers.map(({ result }) => result?.errorCode)).toEqual([
      ...Array.from({ length: 13 }, () => undefined),
      ...Array.from({ length: 3 }, () => ErrorCode.NOT_ENOUGH_REPLICAS),
    ]);
    const small = produce(testBatch());
    for (; partition.pendingBytes > 0; await turn()) group.commit();
    expect(answers.slice(0, 13).map(({ result }) => result?.baseOffset)).toEqual(
      Array.from({ length: 13 }, (_, i) => i),
    );
    expect(small.result).toMatchObject({ baseOffset: 13 });
  });
});

describe('read', () => {
  beforeEach(async () => {
    for (let i = 0; i < 5; i++) produce(testBatch({ records: 3 }));
    await turn();
    group.commit();
  });

  it('returns whole batches from the one containing the offset, and at least one', async () => {
    const size = splitBatches((await read(0)).records)[0]!.bytes.length;
    const inside = await read(4, size * 2 + 10);
    expect(splitBatches(inside.records).map(({ baseOffset }) => baseOffset)).toEqual([3, 6]);
    expect(inside).toMatchObject({ errorCode: 0, highWatermark: 15, logStartOffset: 0, sizeBytes: size * 2 });
    expect(splitBatches((await read(4, 1)).records)).toHaveLength(1);
    expect(partition.read(4, 1, false)).toMatchObject({ errorCode: 0, records: [] });
    expect(await read(15)).toMatchObject({ errorCode: 0, records: [], highWatermark: 15 });
  });

  it('returns OFFSET_OUT_OF_RANGE only when it is certain', async () => {
    expect(await read(16)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, highWatermark: -1, records: [] });
    group.become('follower', false);
    expect(await read(16)).toMatchObject({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
    expect(await read(-1)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  });

  it('reads from files after a restart, and reports corruption instead of serving it', async () => {
    const checkpoint = await fixture.checkpoint();
    const expected = Buffer.concat((await read(0)).records);
    fixture.platter.kill(fixture.platter.random);
    await fixture.start(checkpoint);
    group = new FakeRaftGroup(fixture.stateMachine);
    partition = openTestPartition(fixture, {
      group,
      settings: () => settings,
    });
    expect(Buffer.concat((await read(0)).records).equals(expected)).toBe(true);
    fixture.platter.flipBit(fixture.platter.paths()[0]!, expected.length / 5 + 100, 2);
    expect(splitBatches((await read(0)).records).map(({ nextOffset }) => nextOffset)).toEqual([3]);
    expect(await read(4)).toMatchObject({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR, records: [] });
    expect(fixture.damages.map(({ path }) => path)).toEqual([fixture.platter.paths()[0]]);
  });

  it('counts the bytes that a fetch would find', () => {
    const size = partition.sizeBytes / 5;
    expect(partition.bytesAvailable(15, 1_000)).toBe(0);
    expect(partition.bytesAvailable(12, 100_000)).toBe(size);
    expect(partition.bytesAvailable(7, 100_000)).toBe(size * 3);
    expect(partition.bytesAvailable(0, 10)).toBe(10);
  });

  it('notifies listeners once per event loop turn', async () => {
    let calls = 0;
    const unsubscribe = partition.onChange(() => calls++);
    produce(testBatch());
    produce(testBatch());
    await turn();
    group.commit();
    group.become('follower', false);
    expect(calls).toBe(0);
    await turn();
    expect(calls).toBe(1);
    unsubscribe();
    group.become('leader', true);
    await turn();
    expect(calls).toBe(1);
  });

  it('returns epoch end offsets, including for its own epoch without records', async () => {
    expect(partition.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 15 });
    group.currentTerm = term(4);
    expect(partition.endOffsetForEpoch(4)).toEqual({ leaderEpoch: 4, endOffset: 15 });
    expect(partition.endOffsetForEpoch(3)).toEqual({ leaderEpoch: 1, endOffset: 15 });
    expect(partition.endOffsetForEpoch(5)).toEqual({ leaderEpoch: -1, endOffset: -1 });
    produce(testBatch());
    await turn();
    group.commit();
    expect(partition.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 15 });
    expect(partition.endOffsetForEpoch(4)).toEqual({ leaderEpoch: 4, endOffset: 16 });
  });
});

describe('the log start', () => {
  it('moves by a committed command, for DeleteRecords and for retention on cluster time', async () => {
    for (let i = 0; i < 3; i++) produce(testBatch({ records: 2, timestampMs: 50_000 }));
    await turn();
    group.commit();
    const answers: ErrorCode[] = [];
    partition.moveLogStart(offset(3), (errorCode) => answers.push(errorCode));
    expect(partition.logStartOffset).toBe(0);
    group.commit();
    await turn();
    partition.moveLogStart(offset(7), (errorCode) => answers.push(errorCode));
    expect(answers).toEqual([0, ErrorCode.OFFSET_OUT_OF_RANGE]);
    expect(partition.logStartOffset).toBe(3);
    expect(await read(2)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });

    partition.maintain(undefined);
    partition.maintain(51_001);
    expect(group.proposals).toHaveLength(0);
    partition.maintain(51_002);
    group.commit();
    expect([partition.logStartOffset, partition.highWatermark]).toEqual([6, 6]);
  });

  it('does not count the time between a backup and its restore', async () => {
    produce(testBatch({ records: 2, timestampMs: 50_000 }));
    await turn();
    group.commit();
    group.currentTerm = term(9);
    partition = openPartition({ index: logIndex(0), term: term(8), pauseMs: 7_000 });
    partition.maintain(58_001);
    expect(group.proposals).toHaveLength(0);
    partition.maintain(58_002);
    expect(group.proposals).toHaveLength(1);
  });

  it('waits for the Iceberg export, whose progress survives a checkpoint', async () => {
    settings = { ...SETTINGS, isExported: true };
    produce(testBatch({ records: 2, timestampMs: 50_000 }));
    await turn();
    group.commit();
    partition.maintain(60_000);
    expect(group.proposals).toHaveLength(0);
    expect(hold.heldBytes).toBeGreaterThan(0);

    partition.noteExported(2);
    group.commit();
    const checkpoint = await fixture.checkpoint();
    const platter = fixture.platter.clone();
    platter.crash(new SeededRandom(1), 'lose');
    const again = new PartitionFixture({ platter, time: fixture.time });
    await again.start(checkpoint);
    expect(again.stateMachine.exportedOffset).toBe(2);
    partition.maintain(60_000);
    group.commit();
    expect([partition.logStartOffset, hold.heldBytes]).toEqual([2, 0]);
  });

  it('passes an open transaction for DeleteRecords, but not for retention', async () => {
    const identity = { producerId: 1, producerEpoch: 0 };
    const open = testBatch({ timestampMs: 50_000, options: { ...identity, baseSequence: 0, isTransactional: true } });
    group.propose([encodeTransactionalHeader(50_000, [1], false), open], () => undefined);
    produce(testBatch({ timestampMs: 50_000 }));
    await turn();
    group.commit();
    partition.maintain(60_000);
    expect(group.proposals).toHaveLength(0);
    partition.endTransactions([{ ...identity, number: 1, isCommitted: true, coordinatorTerm: 1 }], () => undefined);
    group.commit();
    partition.maintain(fixture.time.wallMs() + 60_000);
    group.commit();
    expect(partition.logStartOffset).toBe(3);
  });

  it('is never moved by a follower', () => {
    group.become('follower', false);
    const answers: ErrorCode[] = [];
    partition.moveLogStart(offset(0), (errorCode) => answers.push(errorCode));
    partition.maintain(1e9);
    expect(answers).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    expect(group.proposals).toEqual([]);
  });
});

describe('a restored partition', () => {
  it('gives consumers beyond its log end time to refetch their committed offsets', async () => {
    partition = openPartition({ index: logIndex(0), term: term(0), pauseMs: 0 });
    expect(await read(100)).toMatchObject({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
    await fixture.time.runFor(10 * 60_000);
    expect(await read(100)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  });
});

describe('producers', () => {
  it('are expired by a command after being idle too long in cluster time', async () => {
    settings = { ...SETTINGS, retentionMs: -1 };
    fixture.stampMs = () => 1_000;
    produce(testBatch({ options: { producerId: 1, producerEpoch: 0, baseSequence: 0 } }));
    await turn();
    group.commit();
    // Producers cannot write without a leader, so each new leader grants them a grace period.
    for (const leader of [1, 2]) {
      group.currentTerm = term(leader);
      partition.maintain(9_000);
      await fixture.time.runFor(4_999);
      partition.maintain(9_000);
    }
    await fixture.time.runFor(1);
    partition.maintain(6_000);
    partition.maintain(undefined);
    expect(group.proposals).toHaveLength(0);
    partition.maintain(6_001);
    group.commit();
    expect(partition.producerCount).toBe(0);
  });
});

describe('a deleted partition', () => {
  it('fails waiting requests and reads with UNKNOWN_TOPIC_OR_PARTITION', async () => {
    group.become('leader', false);
    const parked = produce(testBatch());
    await fixture.time.settle(fixture.stateMachine.destroy());
    expect(parked.result).toMatchObject({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
    expect(await read(0)).toMatchObject({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
    expect(partition.isLeader).toBe(false);
  });
});
