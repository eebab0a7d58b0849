import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../../test/fakes/fake-broker.ts';
import { FakeConsumer } from '../../../../test/fakes/fake-consumer.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId, groupId, offset } from '../../../std/brands.ts';
import { FLOOR_LEVEL } from '../../../std/feature-level.ts';
import { RACK_AWARE_SELECTOR } from '../../config/fetch-properties.ts';
import { parseBrokerConfig } from '../../config/parse-broker-config.ts';
import { Redirects } from './redirects.ts';

const ENABLED = `replica.selector.class=${RACK_AWARE_SELECTOR}`;
const NOT_LEADER = ErrorCode.NOT_LEADER_OR_FOLLOWER;

/** This is broker 1, in rack a. Brokers 2 and 3 are in racks b and c, and the announced ISR is 1 and 2. */
function setUp(leader: number, properties = ENABLED) {
  const broker = new FakeBroker(properties);
  for (const [id, known] of broker.brokers) broker.brokers.set(id, { ...known, rack: ' abc'[id]! });
  broker.addTopic('t', [leader]);
  const log = broker.partition('t');
  log.append(10);
  const group = Object.assign(log.group, { isInSyncFollower: leader !== 1, isKeepingUp: (): boolean => true });
  const raft = Object.assign(broker.services.raft, {
    featureLevelOf: (): number | undefined => FLOOR_LEVEL,
    isBrokerLive: (id: number) => broker.live.has(id),
  });
  const fetch = async (rack: string, wanted = {}) => (await new FakeConsumer(broker, rack).next([wanted]))[0]!;
  return { broker, log, group, raft, fetch };
}

describe('A leader', () => {
  const SERVED = { errorCode: 0, records: [{ length: 10 }] };

  test("sends a consumer to the follower in the consumer's rack, at once and without records", async () => {
    const { broker, log } = setUp(1);
    const consumer = new FakeConsumer(broker, 'b');
    consumer.send([{ fetchOffset: 1 }], { maxWaitMs: 500 });
    await broker.time.runFor(0);
    expect(consumer.answers).toMatchObject([{ errorCode: 0, preferredReadReplica: 2, highWatermark: 1, records: [] }]);
    expect([log.isReadOnFollowers, broker.services.records.redirects]).toEqual([true, 1]);
  });

  test('serves the consumer itself if no follower is suitable', async () => {
    const { group, raft, broker, fetch } = setUp(1);
    for (const rack of ['', 'a', 'c', 'unknown']) expect(await fetch(rack), rack).toMatchObject(SERVED);
    group.isKeepingUp = () => false;
    expect(await fetch('b'), 'lagging').toMatchObject(SERVED);
    group.isKeepingUp = () => true;
    raft.featureLevelOf = () => undefined;
    expect(await fetch('b'), 'without a link').toMatchObject(SERVED);
    raft.featureLevelOf = () => FLOOR_LEVEL;
    broker.services.cluster.addressOf = () => undefined;
    expect(await fetch('b'), 'without the listener').toMatchObject(SERVED);
    expect(await setUp(1, '').fetch('b'), 'without the selector').toMatchObject(SERVED);
  });

  test('decides itself that an offset is out of range or has diverged', async () => {
    const { fetch } = setUp(1);
    const outOfRange = await fetch('b', { fetchOffset: 2 });
    expect([outOfRange.errorCode, outOfRange.preferredReadReplica]).toEqual([ErrorCode.OFFSET_OUT_OF_RANGE, undefined]);
    expect(await fetch('b', { fetchOffset: 2, lastFetchedEpoch: 4 })).toMatchObject({ divergingEpoch: { epoch: 4 } });
  });

  test('warns about a selector that it does not have, and starts', () => {
    const text =
      'node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/d\nreplica.selector.class=my.Selector';
    expect(parseBrokerConfig(text).warnings.join()).toMatch(/replica\.selector\.class.*only selector is/);
  });
});

describe('A follower', () => {
  test('serves its own rack only, also without the selector', async () => {
    const { broker, fetch } = setUp(2, '');
    expect(await fetch('a', { currentLeaderEpoch: 5 })).toMatchObject({ errorCode: 0, records: [{ length: 10 }] });
    for (const rack of ['', 'c']) expect(await fetch(rack)).toMatchObject({ errorCode: NOT_LEADER });
    expect(broker.services.records.followerBytesOut).toBe(10);
  });

  test('checks the leader epoch, unless it is out of sync', async () => {
    const { group, fetch } = setUp(2);
    expect((await fetch('a', { currentLeaderEpoch: 4 })).errorCode).toBe(ErrorCode.FENCED_LEADER_EPOCH);
    expect((await fetch('a', { currentLeaderEpoch: 6 })).errorCode).toBe(ErrorCode.UNKNOWN_LEADER_EPOCH);
    group.isInSyncFollower = false;
    const answer = await fetch('a', { currentLeaderEpoch: 6 });
    expect(answer).toMatchObject({ errorCode: NOT_LEADER, preferredReadReplica: 2 });
  });

  test('waits half a second for an offset beyond its end, which is no divergence', async () => {
    const { broker, log } = setUp(2);
    const consumer = new FakeConsumer(broker, 'a');
    const ahead = [{ fetchOffset: 2, lastFetchedEpoch: 5 }];
    for (const maxWaitMs of [0, 10, 60_000]) {
      const sent = consumer.send(ahead, { maxWaitMs });
      await broker.time.runFor(499);
      expect(sent.response).toBeUndefined();
      await broker.time.runFor(1);
      expect(consumer.answers).toMatchObject([{ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE, preferredReadReplica: 2 }]);
    }
    consumer.send(ahead, { maxWaitMs: 500 });
    for (const sizeBytes of [20, 30]) log.append(sizeBytes);
    await broker.time.runFor(0);
    expect(consumer.answers).toMatchObject([{ errorCode: 0, records: [{ length: 30 }] }]);
  });

  test('leaves deleted records, and records in a bucket that it cannot reach, to the leader', async () => {
    const { log, fetch } = setUp(2);
    log.coldRecords = 1;
    expect(await fetch('a')).toMatchObject({ errorCode: 0, records: [{ length: 10 }] });
    log.isBucketAway = true;
    expect(await fetch('a')).toMatchObject({ errorCode: NOT_LEADER, preferredReadReplica: 2 });
    log.isBucketAway = false;
    log.logStartOffset = offset(1);
    expect(await fetch('a')).toMatchObject({ errorCode: NOT_LEADER, preferredReadReplica: 2 });
  });

  test('that knows no leader names a live broker of another rack', async () => {
    const { broker, group, fetch } = setUp(2);
    group.isInSyncFollower = false;
    broker.live.delete(brokerId(2));
    expect(await fetch('a')).toMatchObject({ errorCode: NOT_LEADER, preferredReadReplica: 3 });
    expect(await fetch('c'), 'which does not send it back').toMatchObject({ preferredReadReplica: -1 });
  });
});

test('redirects pause, for longer each time, while a consumer keeps returning at the same offset', () => {
  const redirects = new Redirects();
  const admits = (nowMs: number, offset = 7) => redirects.admit(groupId(1), offset, nowMs);
  expect([1, 2, 3, 4].map((offset) => admits(0, offset))).not.toContain(false);
  const attempts = (nowMs: number) => [admits(nowMs), admits(nowMs), admits(nowMs)];
  expect([attempts(0), admits(1_999, 8)]).toEqual([[true, true, false], false]);
  expect([attempts(2_000), admits(5_999)]).toEqual([[true, true, false], false]);
  expect([admits(6_000), admits(306_000), admits(606_000)], 'a lease that expires').not.toContain(false);
});
