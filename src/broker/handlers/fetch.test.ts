import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import { PersistentMap } from '../cluster/metadata/persistent-map.ts';
import { MemoryBudget } from '../network/memory-budget.ts';
import { aclKey } from '../security/acl.ts';
import { AclAuthorizer } from '../security/authorizer.ts';
import { fetchHandler } from './fetch.ts';

interface Wanted {
  topic?: string;
  topicId?: string;
  partition?: number;
  fetchOffset?: number;
  partitionMaxBytes?: number;
  currentLeaderEpoch?: number;
  lastFetchedEpoch?: number;
}

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
  broker.addTopic('t', [1, 1, 1]);
});

const request = (wanted: Wanted[], more: object = {}) => ({
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 1_000_000,
  isolationLevel: 0,
  sessionId: 0,
  sessionEpoch: -1,
  topics: wanted.map((one) => ({
    topic: one.topic ?? 't',
    topicId: one.topicId ?? '',
    partitions: [
      {
        partition: one.partition ?? 0,
        currentLeaderEpoch: one.currentLeaderEpoch ?? -1,
        fetchOffset: one.fetchOffset ?? 0,
        lastFetchedEpoch: one.lastFetchedEpoch ?? -1,
        partitionMaxBytes: one.partitionMaxBytes ?? 1_000_000,
      },
    ],
  })),
  ...more,
});

function start(wanted: Wanted[], more: object = {}, version = 12, handler = fetchHandler(broker.services)) {
  const context = broker.context(version);
  const state: { response?: FetchResponse | undefined; settled: boolean } = { settled: false };
  void Promise.resolve(handler.handle(request(wanted, more), context)).then((response) => {
    state.response = response as FetchResponse | undefined;
    state.settled = true;
  });
  return { context, state };
}

async function fetch(wanted: Wanted[], more: object = {}, version = 12, handler = fetchHandler(broker.services)) {
  const { state } = start(wanted, { maxWaitMs: 0, ...more }, version, handler);
  await broker.time.runFor(1_000);
  expect(state.settled).toBe(true);
  return state.response!;
}
const partitionsOf = (response: FetchResponse) => response.responses.map(({ partitions }) => partitions[0]!);
const sizes = (response: FetchResponse) =>
  partitionsOf(response).map(({ records }) => (records as Uint8Array[]).reduce((sum, piece) => sum + piece.length, 0));
const error = async (wanted: Wanted, version = 12) => partitionsOf(await fetch([wanted], {}, version))[0]!.errorCode;

describe('Fetch', () => {
  test('returns whole records with the log start offset and high watermark', async () => {
    broker.partition('t').append(10);
    broker.partition('t').append(20);
    const [answer] = partitionsOf(await fetch([{ fetchOffset: 1 }]));
    expect(answer).toMatchObject({
      errorCode: 0,
      highWatermark: 2,
      lastStableOffset: 2,
      logStartOffset: 0,
      abortedTransactions: null,
    });
    expect((answer!.records as Uint8Array[]).map((piece) => piece.length)).toEqual([20]);
    expect(broker.services.records.recordBytesOut).toBe(20);
    expect(partitionsOf(await fetch([{}], { isolationLevel: 1 }))[0]!.abortedTransactions).toEqual([]);
  });

  test('read_committed returns records before the first open transaction, and waits for it to end', async () => {
    const log = broker.partition('t');
    for (const sizeBytes of [10, 20, 30]) log.append(sizeBytes);
    log.openFrom = 1;
    const facts = { errorCode: 0, highWatermark: 3, lastStableOffset: 1 };
    const committed = await fetch([{}], { isolationLevel: 1 });
    expect([sizes(committed), partitionsOf(committed)[0]]).toMatchObject([[10], facts]);
    expect(sizes(await fetch([{}]))).toEqual([60]);
    const { state } = start([{ fetchOffset: 1 }], { isolationLevel: 1 });
    await broker.time.runFor(100);
    expect(state.settled).toBe(false);
    log.openFrom = 3;
    log.changed();
    await broker.time.runFor(0);
    expect(sizes(state.response!)).toEqual([50]);
  });

  test('returns a separate result for each partition', async () => {
    broker.addTopic('elsewhere', [2]);
    expect(await error({ topic: 'missing' })).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect(await error({ partition: 9 })).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect(await error({ topic: 'elsewhere' })).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await error({ fetchOffset: 1 })).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
    expect(await error({ currentLeaderEpoch: 4 })).toBe(ErrorCode.FENCED_LEADER_EPOCH);
    expect(await error({ currentLeaderEpoch: 6 })).toBe(ErrorCode.UNKNOWN_LEADER_EPOCH);
    expect(await error({ topicId: Buffer.alloc(16, 9).toString('base64url') }, 13)).toBe(ErrorCode.UNKNOWN_TOPIC_ID);
    const failed = partitionsOf(await fetch([{ fetchOffset: 1 }]))[0];
    expect(failed).toMatchObject({ highWatermark: -1, lastStableOffset: -1, logStartOffset: -1, records: [] });
  });

  test('finds topics by id from version 13 on, and names the new leader in 16', async () => {
    const { topicId } = broker.addTopic('moved', [2]);
    const response = await fetch([{ topicId }], {}, 16);
    expect(partitionsOf(response)[0]).toMatchObject({ errorCode: 6, currentLeader: { leaderId: 2, leaderEpoch: 5 } });
    expect(response.nodeEndpoints).toEqual([{ nodeId: 2, host: 'host2', port: 9002, rack: null }]);
    expect(partitionsOf(await fetch([{ topicId }], {}, 15))[0]!.currentLeader).toBeUndefined();
    broker.live.delete(2);
    expect(partitionsOf(await fetch([{ topicId }], {}, 16))[0]!.currentLeader).toBeUndefined();
  });

  test('tells a diverged consumer where the logs diverge', async () => {
    broker.partition('t').append(10);
    const [answer] = partitionsOf(await fetch([{ fetchOffset: 2, lastFetchedEpoch: 9 }]));
    expect(answer).toMatchObject({ errorCode: 0, divergingEpoch: { epoch: 5, endOffset: 1 }, records: [] });
  });

  test('does not treat an epoch without records as a divergence', async () => {
    broker.partition('t').append(10);
    for (const fetchOffset of [0, 1]) {
      const [answer] = partitionsOf(await fetch([{ fetchOffset, lastFetchedEpoch: 9 }]));
      expect(answer).toMatchObject({ errorCode: 0, highWatermark: 1 });
      expect(answer!.divergingEpoch).toBeUndefined();
    }
  });

  test('returns OFFSET_OUT_OF_RANGE only after a quorum confirms the leader', async () => {
    broker.partition('t').append(10);
    expect(await error({ fetchOffset: 2 })).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
    broker.partition('t').confirms = false;
    expect(await error({ fetchOffset: 2 })).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await error({ fetchOffset: 2, lastFetchedEpoch: 5 })).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await error({ fetchOffset: 1 })).toBe(ErrorCode.NONE);
  });

  test('declines sessions to the requests of a gateway', async () => {
    const full = await fetch([{}], { sessionEpoch: 0 });
    expect([full.errorCode, full.sessionId]).toEqual([0, 0]);
    for (const sessionId of [7, 0]) {
      const { errorCode } = await fetch([], { sessionId, sessionEpoch: 3 });
      expect(errorCode).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    }
  });
});

describe('Fetch limits', () => {
  test('respects max bytes, but always returns at least one record', async () => {
    for (const partition of [0, 1])
      for (let record = 0; record < 3; record++) broker.partition('t', partition).append(100);
    const handler = fetchHandler(broker.services);
    const both = [{ partition: 0 }, { partition: 1 }];
    expect((await fetch(both, { maxBytes: 1 }, 12, handler).then(sizes)).sort()).toEqual([0, 100]);
    expect((await fetch(both, { maxBytes: 350 }, 12, handler).then(sizes)).sort()).toEqual([0, 300]);
    expect(await fetch([{ partitionMaxBytes: 250 }, both[1]!], {}, 12, handler).then(sizes)).toEqual([200, 300]);
  });

  test('serves every partition in turn when a response has room for one', async () => {
    for (const partition of [0, 1, 2]) broker.partition('t', partition).append(100);
    const handler = fetchHandler(broker.services);
    const served = new Set<number>();
    for (let round = 0; round < 3; round++) {
      const wanted = [0, 1, 2].map((partition) => ({ partition }));
      served.add(sizes(await fetch(wanted, { maxBytes: 100 }, 12, handler)).indexOf(100));
    }
    expect(served).toEqual(new Set([0, 1, 2]));
  });

  test('returns only one record while response memory is exhausted', async () => {
    for (let record = 0; record < 3; record++) broker.partition('t').append(100);
    broker.services.responseMemory.take(1_000_000);
    expect(sizes(await fetch([{}]))).toEqual([100]);
  });
});

describe('Fetch from files', () => {
  test.each([
    [1_000_000, 8],
    [3_500, 3],
  ])('with room for %i bytes, reads %i partitions at the same time', async (maxBytes, count) => {
    broker.addTopic('wide', Array(12).fill(1));
    const logs = Array.from({ length: 12 }, (_, partition) => broker.partition('wide', partition));
    for (const log of logs) {
      log.append(1_000);
      log.files = new Promise(() => undefined);
    }
    start(
      logs.map((_, partition) => ({ topic: 'wide', partition, partitionMaxBytes: 1_000 })),
      { maxBytes },
    );
    await broker.time.runFor(0);
    expect(logs.filter(({ reads }) => reads > 0)).toHaveLength(count);
  });

  test('reads a large batch once', async () => {
    const services = { ...broker.services, responseMemory: new MemoryBudget(50e6) };
    const logs = [0, 1, 2].map((partition) => broker.partition('t', partition));
    for (const log of logs) {
      log.append(1_100_000);
      log.files = Promise.resolve();
    }
    const wanted = logs.map((_, partition) => ({ partition, partitionMaxBytes: 10e6 }));
    expect(sizes(await fetch(wanted, { maxBytes: 50e6 }, 12, fetchHandler(services)))).toEqual(
      Array(3).fill(1_100_000),
    );
    expect(logs.map(({ reads }) => reads)).toEqual([1, 1, 1]);
  });

  test('returns the same batches as from the cache, under any limits', async () => {
    const batches = fc.array(fc.integer({ min: 1, max: 300 }), { maxLength: 4 });
    const partition = fc.record({ batches, partitionMaxBytes: fc.nat(500), isInFile: fc.boolean() });
    const property = fc.property(fc.array(partition, { minLength: 2 }), fc.nat(2_000), async (all, maxBytes) => {
      broker = new FakeBroker();
      broker.addTopic('t', Array(all.length).fill(1));
      for (const [at, each] of all.entries()) for (const size of each.batches) broker.partition('t', at).append(size);
      const wanted = all.map(({ partitionMaxBytes }, at) => ({ partition: at, partitionMaxBytes }));
      const cached = sizes(await fetch(wanted, { maxBytes }));
      for (const [at, { isInFile }] of all.entries()) if (isInFile) broker.partition('t', at).files = Promise.resolve();
      expect(sizes(await fetch(wanted, { maxBytes }))).toEqual(cached);
    });
    await fc.assert(property, { numRuns: 300, seed: 1 });
  });

  test('reserves memory before reading, so that concurrent fetches share the limit', async () => {
    const log = broker.partition('t');
    for (let record = 0; record < 10; record++) log.append(100_000);
    let arrive = (): void => {};
    log.files = new Promise((resolve) => {
      arrive = resolve;
    });
    const first = start([{}], { maxWaitMs: 0 });
    await broker.time.runFor(0);
    expect(broker.services.responseMemory.usedBytes).toBe(1_000_000);
    const second = start([{}], { maxWaitMs: 0 });
    await broker.time.runFor(0);
    arrive();
    await broker.time.runFor(0);
    expect(sizes(first.state.response!)).toEqual([1_000_000]);
    expect(sizes(second.state.response!)).toEqual([100_000]);
    expect(broker.services.responseMemory.usedBytes).toBe(0);
  });
});

describe('Fetch waits', () => {
  test('without counting the wait as fetch duration', async () => {
    const { fetchDurationMs } = broker.services.records;
    const log = broker.partition('t');
    let arrive = (): void => {};
    log.files = new Promise((resolve) => {
      arrive = resolve;
    });
    const { state } = start([{}]);
    await broker.time.runFor(300);
    log.append(100);
    await broker.time.runFor(20);
    arrive();
    await broker.time.runFor(1);
    expect(state.settled).toBe(true);
    expect(fetchDurationMs.counts.reduce((sum, count) => sum + count)).toBe(1);
    expect(fetchDurationMs.sum).toBe(20);
  });

  test('until enough bytes arrive, then unsubscribes', async () => {
    const { state } = start([{ partition: 0 }, { partition: 1 }], { minBytes: 150 });
    await broker.time.runFor(100);
    broker.partition('t', 0).append(100);
    await broker.time.runFor(100);
    expect(state.settled).toBe(false);
    broker.partition('t', 1).append(100);
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([100, 100]);
    for (const partition of [0, 1]) expect(broker.partition('t', partition).listeners.size).toBe(0);
  });

  test('no longer than max wait, then returns what is available', async () => {
    const { state } = start([{}], { minBytes: 150 });
    broker.partition('t').append(100);
    await broker.time.runFor(499);
    expect(state.settled).toBe(false);
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([100]);
  });

  test('only for max bytes if min bytes is larger', async () => {
    broker.partition('t').append(100);
    const { state } = start([{}], { minBytes: 1_000, maxBytes: 100 });
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([100]);
  });

  test('not for min bytes if a partition has more than its limit', async () => {
    broker.partition('t').append(100);
    const { state } = start([{ partitionMaxBytes: 100 }, { partition: 1 }], { minBytes: 1_000 });
    await broker.time.runFor(100);
    expect(state.settled).toBe(false);
    broker.partition('t').append(100);
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([100, 0]);
  });

  test('not at all if a partition has an error', async () => {
    const { state } = start([{}, { topic: 'missing' }]);
    await broker.time.runFor(0);
    expect(state.settled).toBe(true);
  });

  test('until the leadership moves', async () => {
    const { state } = start([{}]);
    await broker.time.runFor(100);
    const log = broker.partition('t');
    log.isLeader = false;
    log.isReady = false;
    log.changed();
    await broker.time.runFor(0);
    expect(partitionsOf(state.response!)[0]!.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  });

  test('for a leader that is about to be ready, up to half a second, even without max wait', async () => {
    const log = broker.partition('t');
    log.append(10);
    log.isReady = false;
    const { state } = start([{}], { maxWaitMs: 0 });
    await broker.time.runFor(400);
    expect(state.settled).toBe(false);
    log.isReady = true;
    log.changed();
    await broker.time.runFor(0);
    expect(sizes(state.response!)).toEqual([10]);
    log.isReady = false;
    const other = start([{}], { maxWaitMs: 60_000 });
    await broker.time.runFor(500);
    expect(partitionsOf(other.state.response!)[0]!.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  });

  test('until the client disconnects', async () => {
    const { state, context } = start([{}], { maxWaitMs: 60_000 });
    await broker.time.runFor(10);
    context.disconnect();
    await broker.time.runFor(0);
    expect(state).toEqual({ settled: true, response: undefined });
    expect(broker.partition('t').listeners.size).toBe(0);
  });
});

describe('Fetch of records that are only in the bucket', () => {
  /** Three partitions with a record each; those of the first two are in the bucket. */
  function coldBroker() {
    const partitions = [0, 1, 2].map((partition) => broker.partition('t', partition));
    for (const partition of partitions) partition.append(10);
    const [first, second] = partitions as [(typeof partitions)[0], (typeof partitions)[0]];
    const arrive = [first, second].map((partition) => {
      partition.coldRecords = 1;
      let resolve = (): void => undefined;
      partition.files = new Promise((settle) => {
        resolve = settle;
      });
      return () => resolve();
    });
    return { first, second, arrive };
  }

  test('starts all reads at once and responds when the first completes', async () => {
    const { first, second, arrive } = coldBroker();
    const { state } = start([{ partition: 0 }, { partition: 1 }]);
    await broker.time.runFor(100);
    expect([first.prepared.length > 0, second.prepared.length > 0, state.settled]).toEqual([true, true, false]);
    arrive[1]!();
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([0, 10]);
  });

  test('does not wait for them if local records are available', async () => {
    coldBroker();
    const { state } = start([{ partition: 0 }, { partition: 2 }]);
    await broker.time.runFor(1);
    expect(sizes(state.response!)).toEqual([0, 10]);
  });

  test('responds empty at the timeout, and no earlier if the bucket is unavailable', async () => {
    const { first } = coldBroker();
    for (const isIll of [false, true]) {
      if (isIll) first.files = Promise.resolve();
      first.isBucketAway = isIll;
      const { state } = start([{ partition: 0 }], { maxWaitMs: 0 });
      await broker.time.runFor(499);
      expect(state.settled).toBe(false);
      await broker.time.runFor(2);
      expect(partitionsOf(state.response!)[0]).toMatchObject({ errorCode: 0, highWatermark: 1, records: [] });
    }
  });

  test('reads only what fits in the response, and rotates the first partition', async () => {
    const { first, second, arrive } = coldBroker();
    for (const come of arrive) come();
    const handler = fetchHandler(broker.services);
    const ask = async () => sizes(await fetch([{ partition: 0 }, { partition: 1 }], { maxBytes: 10 }, 12, handler));
    const answers = [await ask(), await ask()];
    expect(answers.sort()).toEqual([
      [0, 10],
      [10, 0],
    ]);
    expect([first.reads, second.reads]).toEqual([1, 1]);
  });
});

describe('A client whose permission is revoked', () => {
  test('gets no records that arrived while its fetch was waiting', async () => {
    const acl = {
      resourceType: 2,
      patternType: 3,
      name: 't',
      principal: 'User:*',
      host: '*',
      operation: 3,
      permission: 3,
    };
    let acls = PersistentMap.from([[aclKey(acl), acl]]);
    broker.authorizer = new AclAuthorizer({
      acls: () => acls,
      superUsers: new Set(),
      superUserListeners: undefined,
      allowsIfNoAcl: false,
    });
    const { state } = start([{ partition: 0 }, { partition: 1 }]);
    await broker.time.runFor(100);
    expect(state.settled).toBe(false);
    acls = acls.withChanges([], [aclKey(acl)]);
    broker.partition('t').append(10);
    await broker.time.runFor(1);
    const partitions = state.response!.responses.flatMap((topic) => topic.partitions);
    expect(partitions.map(({ errorCode, records }) => [errorCode, records])).toEqual([
      [ErrorCode.TOPIC_AUTHORIZATION_FAILED, []],
      [ErrorCode.TOPIC_AUTHORIZATION_FAILED, []],
    ]);
  });
});
