import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../../test/fakes/fake-broker.ts';
import { FakeConsumer } from '../../../../test/fakes/fake-consumer.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { offset } from '../../../std/brands.ts';
import { PersistentMap } from '../../cluster/metadata/persistent-map.ts';
import { aclKey } from '../../security/acl.ts';
import { AclAuthorizer } from '../../security/authorizer.ts';

const SLOTS = 'max.incremental.fetch.session.cache.slots';

function setUp(properties = '', partitions = 3) {
  const broker = new FakeBroker(properties);
  broker.addTopic('t', new Array(partitions).fill(1));
  /** A consumer that has asked for a session of the first partitions. */
  const open = async (count = partitions, more = {}): Promise<FakeConsumer> => {
    const consumer = new FakeConsumer(broker);
    await consumer.open(
      Array.from({ length: count }, (_, partition) => ({ partition })),
      more,
    );
    return consumer;
  };
  return { broker, open, sessions: broker.services.fetchSessions, log: (at: number) => broker.partition('t', at) };
}

describe('A fetch session', () => {
  test('lists every partition first, and then only those with news', async () => {
    const { open, log } = setUp();
    const consumer = await open();
    expect(consumer.listed).toEqual([0, 1, 2]);
    expect(await consumer.next()).toEqual([]);
    log(1).append(10);
    expect(await consumer.next()).toMatchObject([{ partitionIndex: 1, highWatermark: 1, records: [{ length: 10 }] }]);
    expect(await consumer.next(), 'the records are repeated').toHaveLength(1);
    expect(await consumer.next([{ partition: 1, fetchOffset: 1 }])).toEqual([]);
    log(1).logStartOffset = offset(1);
    log(1).changed();
    expect(await consumer.next()).toMatchObject([{ partitionIndex: 1, logStartOffset: 1, records: [] }]);
  });

  test('does not look at quiet partitions, and waits for any of them', async () => {
    const { broker, open, log } = setUp('', 1_000);
    const consumer = await open();
    const waiting = consumer.send([], { maxWaitMs: 500 });
    await broker.time.runFor(100);
    expect(waiting.response).toBeUndefined();
    log(777).append(10);
    await broker.time.runFor(0);
    expect(consumer.listed).toEqual([777]);
    const logs = [...broker.partitions.values()];
    expect(logs.filter(({ reads }) => reads > 1)).toEqual([log(777)]);
    expect(logs.every(({ listeners }) => listeners.size === 1)).toBe(true);
  });

  test('adds up min bytes over the partitions that change while it waits', async () => {
    const { broker, open, log } = setUp();
    const consumer = await open();
    const waiting = consumer.send([], { maxWaitMs: 500, minBytes: 25 });
    for (const at of [0, 2, 0]) {
      expect(waiting.response).toBeUndefined();
      log(at).append(10);
      await broker.time.runFor(1);
    }
    expect(consumer.listed).toEqual([0, 2]);
  });

  test('forgets partitions and takes them back', async () => {
    const { open, log, sessions } = setUp();
    const consumer = await open();
    log(0).append(10);
    expect(await consumer.next([], { forgottenTopicsData: [{ topic: 't', partitions: [0, 1, 9] }] })).toEqual([]);
    expect([sessions.partitionCount, log(0).listeners.size]).toEqual([1, 0]);
    await consumer.next([{ partition: 0 }, { partition: 1 }]);
    expect(consumer.listed).toEqual([0, 1]);
    await consumer.next([], { forgottenTopicsData: [{ topic: 't', partitions: [0, 1, 2] }] });
    expect(sessions.memory.usedBytes).toBe(0);
  });

  test('serves partitions in turn while responses are full', async () => {
    const { open, log } = setUp();
    const consumer = await open();
    for (const at of [0, 1, 2]) for (let record = 0; record < 5; record++) log(at).append(100);
    const served: number[] = [];
    for (let round = 0; round < 6; round++) {
      const last = served.at(-1);
      const moved = last === undefined ? [] : [{ partition: last, fetchOffset: Math.ceil(round / 3) }];
      const answers = await consumer.next(moved, { maxBytes: 100 });
      served.push(...answers.filter(({ records }) => records!.length > 0).map(({ partitionIndex }) => partitionIndex));
    }
    expect(served).toEqual([0, 1, 2, 0, 1, 2]);
  });

  test('with read_committed reports the last stable offset, and the records once it moves', async () => {
    const { open, log } = setUp();
    const committed = { isolationLevel: 1 };
    const consumer = await open(3, committed);
    log(0).openFrom = 0;
    log(0).append(10);
    expect(await consumer.next([], committed)).toMatchObject([{ highWatermark: 1, lastStableOffset: 0, records: [] }]);
    expect(await consumer.next([], committed)).toEqual([]);
    log(0).openFrom = 1;
    log(0).changed();
    expect(await consumer.next([], committed)).toMatchObject([{ lastStableOffset: 1, records: [{ length: 10 }] }]);
    log(1).openFrom = 0;
    log(1).append(20);
    await consumer.next([{ partition: 0, fetchOffset: 1 }], committed);
    expect(await consumer.next(), 'another isolation level').toMatchObject([{ records: [{ length: 20 }] }]);
  });

  test('asks the bucket again until the records arrive', async () => {
    const { open, log } = setUp();
    log(0).append(10);
    log(0).coldRecords = 1;
    log(0).isBucketAway = true;
    const consumer = await open();
    expect(await consumer.next()).toEqual([]);
    log(0).isBucketAway = false;
    expect(await consumer.next()).toMatchObject([{ partitionIndex: 0, records: [{ length: 10 }] }]);
  });

  test('repeats the news of a response that a quota withheld', async () => {
    const { open } = setUp();
    const consumer = await open();
    consumer.withheldResponses++;
    expect(await consumer.next()).toHaveLength(3);
    expect(await consumer.next()).toEqual([]);
  });

  test('follows ACLs that are revoked and granted again', async () => {
    const { broker, open, log } = setUp();
    const acl = {
      resourceType: 2,
      patternType: 3,
      name: 't',
      principal: 'User:*',
      host: '*',
      operation: 3,
      permission: 3,
    };
    const granted = PersistentMap.from([[aclKey(acl), acl]]);
    let acls = granted;
    const noExceptions = { superUsers: new Set<string>(), superUserListeners: undefined, allowsIfNoAcl: false };
    broker.authorizer = new AclAuthorizer({ acls: () => acls, ...noExceptions });
    const consumer = await open();
    const denied = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, records: [] };
    consumer.send([], { maxWaitMs: 500 });
    acls = acls.withChanges([], [aclKey(acl)]);
    log(0).append(10);
    await broker.time.runFor(0);
    expect(consumer.answers).toMatchObject([denied]);
    expect(await consumer.next()).toMatchObject([denied, denied, denied]);
    acls = granted;
    expect(await consumer.next()).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }, { errorCode: 0 }]);
  });

  test('rejects another epoch, another way to name topics, and another connection', async () => {
    const { broker, open } = setUp();
    const consumer = await open();
    const errorOf = async (sender: FakeConsumer, more: object, version?: number) => {
      const sent = sender.send([], { sessionId: consumer.sessionId, sessionEpoch: 1, ...more }, version);
      await broker.time.runFor(0);
      return sent.response!.errorCode;
    };
    const stranger = new FakeConsumer(broker);
    expect(await errorOf(consumer, { sessionEpoch: 2 })).toBe(ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    expect(await errorOf(consumer, {}, 13)).toBe(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
    expect(await errorOf(consumer, { sessionId: 99 })).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    expect(await errorOf(stranger, {})).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    await errorOf(stranger, { sessionEpoch: -1 });
    expect(await errorOf(consumer, {})).toBe(ErrorCode.NONE);
  });

  test('ends with epoch -1, with a new session, and with its connection', async () => {
    const { open, log, sessions } = setUp();
    const [closing, renewing, leaving] = [await open(), await open(), await open()];
    await closing.next([], { sessionEpoch: -1 });
    await renewing.open([{ partition: 1 }]);
    leaving.disconnect();
    expect([closing.sessionId, sessions.count, log(0).listeners.size]).toEqual([0, 1, 0]);
    renewing.disconnect();
    expect(sessions.memory.usedBytes).toBe(0);
  });
});

describe("A broker's fetch sessions", () => {
  test('make room for a larger one, and for any other once they are idle', async () => {
    const { broker, open, sessions } = setUp(`${SLOTS}=2`);
    const [large, small] = [await open(3), await open(1)];
    expect((await open(1)).sessionId).toBe(0);
    const waiting = small.send([], { maxWaitMs: 60_000 });
    const medium = await open(2);
    expect([medium.sessionId > 0, waiting.response?.errorCode]).toEqual([true, 0]);
    await small.next();
    expect(small.errorCode).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    medium.send([], { maxWaitMs: 600_000 });
    await broker.time.runFor(120_000);
    expect((await open(1)).sessionId).toBeGreaterThan(0);
    await large.next();
    expect(large.errorCode).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    expect([sessions.count, sessions.evictions, sessions.refusals]).toEqual([2, 2, 1]);
  });

  test('stay within their memory, also with long names and as they grow', async () => {
    const { broker, open, sessions } = setUp('fetch.session.cache.bytes=8200', 4);
    expect((await open(4)).sessionId, 'more than a quarter').toBe(0);
    await new FakeConsumer(broker).open([{ topic: 'x'.repeat(1_000) }]);
    expect(sessions.count).toBe(0);
    const consumers = [await open(3), await open(3), await open(3), await open(3), await open(3)];
    expect([sessions.count, sessions.memory.usedBytes]).toEqual([4, 8_200]);
    await consumers[0]!.next([{ partition: 3 }]);
    expect([consumers[0]!.errorCode, sessions.memory.usedBytes]).toEqual([ErrorCode.FETCH_SESSION_ID_NOT_FOUND, 6_150]);
  });

  test('are rarely given to a client that never continues them', async () => {
    const { broker } = setUp();
    const consumer = new FakeConsumer(broker);
    const gets = async (): Promise<boolean> => {
      await consumer.open([{}], { sessionId: 0 });
      return consumer.sessionId > 0;
    };
    expect([await gets(), await gets(), await gets(), await gets()]).toEqual([true, true, true, false]);
    await broker.time.runFor(10_000);
    expect([await gets(), await gets()]).toEqual([true, false]);
  });

  test('can be turned off', async () => {
    const { open, sessions } = setUp(`${SLOTS}=0`);
    expect([(await open()).sessionId, sessions.refusals]).toEqual([0, 0]);
  });
});
