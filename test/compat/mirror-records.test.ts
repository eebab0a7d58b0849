/** What a mirror copies, and when it stops. */

import { CompressionTypes } from 'kafkajs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { TIMED_OUT } from '../../src/client/connection.ts';
import type { Fetched } from '../../src/client/consumer/fetched-pieces.ts';
import { readFetched, readPartitions } from '../../src/client/consumer/read-partitions.ts';
import { requireOffsets } from '../../src/client/list-offsets.ts';
import { partitionsOf } from '../../src/client/topic-partition.ts';
import { MirrorPair, type Side, SOON } from '../support/mirror-pair.ts';
import { startMailer } from '../support/queue-workers.ts';
import { connected } from '../support/testing-package.ts';

let pair: MirrorPair;
let source: Side;
let target: Side;

beforeAll(async () => {
  pair = await MirrorPair.start(3, { 'log.retention.hours': 5 });
  ({ source, target } = pair);
});
afterAll(() => pair.close());

async function boundsOf(side: Side, topic: string) {
  const client = side.client();
  const partitions = await partitionsOf(client, topic);
  return [await requireOffsets(client, partitions, 'earliest'), await requireOffsets(client, partitions, 'latest')];
}

const problemOf = async (topic: string) => (await pair.topicStatus(topic))?.problem?.cause;

test('committed records keep their offsets, beside aborted, deleted and expired ones, with two mirrors', async () => {
  await source.flotilla('topics create orders --partitions 3');
  const producer = await connected(source.kafka.producer({ transactionalId: 'shop', maxInFlightRequests: 1 }));
  const transact = async (value: string, end: 'commit' | 'abort') => {
    const transaction = await producer.transaction();
    const messages = [1, 2].map((at) => ({ partition: 0, value: `${value} ${at}`, timestamp: `${at * 1000}` }));
    await transaction.send({ topic: 'orders', messages, compression: CompressionTypes.GZIP });
    await transaction[end]();
  };
  await transact('first', 'commit');
  await transact('withdrawn', 'abort');
  await source.send('orders', ['a', 'b', 'k=c'], 1);
  await source.send('orders', ['x', 'y'], 2);
  await source.flotilla('topics trim orders --partition 1 --before-offset 2');
  await source.flotilla('topics trim orders --partition 2 --all');
  pair.mirror('orders');
  pair.mirror('orders');
  await transact('second', 'commit');
  await transact('last', 'abort');
  await expect
    .poll(() => boundsOf(target, 'orders'), SOON)
    .toEqual([
      [0, 2, 2],
      [12, 3, 2],
    ]);
  await pair.untilCopied('orders');
  const { seen } = await target.consume('orders', 'readers');
  await expect.poll(() => seen.toSorted(), SOON).toEqual(['c', 'first 1', 'first 2', 'second 1', 'second 2']);
  await expect
    .poll(() => pair.topicStatus('orders'), SOON)
    .toMatchObject({ state: 'following', lag: 0, problem: null });
  await expect(target.send('orders', ['own'])).rejects.toThrow(/policy/i);
  await expect(target.flotilla(`produce orders ${import.meta.filename}`)).rejects.toThrow(
    'flotilla mirror promote orders',
  );
});

test("it follows new topics, partitions and the source's effective configs, through a failover", async () => {
  pair.mirror('fresh');
  await source.flotilla(
    'topics create fresh --config message.timestamp.type=LogAppendTime --config compression.type=gzip',
  );
  await source.send('fresh', ['a']);
  await pair.untilCopied('fresh');
  expect(await target.flotilla('topics describe fresh')).toMatch(/LogAppendTime.*retention.ms\W+18000000/s);
  await source.flotilla('topics alter fresh --partitions 3 retention.bytes=5000000');
  await target.cluster.stopBroker(2);
  for (const partition of [0, 1, 2]) await source.send('fresh', ['b'], partition);
  await pair.untilCopied('fresh');
  await target.cluster.startBroker(2);
  expect(await target.flotilla('topics describe fresh')).toMatch(/retention.bytes\W+5000000/);
});

test('a compacted topic keeps its gaps, and stops once tombstones may be missing', async () => {
  const eager = '--config cleanup.policy=compact --config segment.ms=1 --config max.compaction.lag.ms=1';
  await source.flotilla(`topics create users ${eager}`);
  const named = async (side: Side) => (await side.records('users')).filter(({ key }) => key !== 'tick');
  const untilCompacted = (count: number) =>
    expect.poll(() => source.send('users', ['tick=1']).then(() => named(source)), SOON).toHaveLength(count);
  await source.send('users', ['ada=1', 'bob=1', 'ada=2', 'eve=1', 'eve=2']);
  await untilCompacted(3);
  const stop = pair.mirror('users');
  await expect.poll(() => named(target), SOON).toEqual(await named(source));
  await stop();
  await source.flotilla('topics alter users delete.retention.ms=0');
  await source.send('users', ['bob=']);
  await untilCompacted(2);
  pair.mirror('users');
  await expect.poll(() => problemOf('users'), SOON).toContain('beyond delete.retention.ms=0');
});

test("it stops when the source's retention has overtaken it, until the loss is accepted", async () => {
  await source.flotilla('topics create logs');
  await source.send('logs', ['a']);
  let stop = pair.mirror('logs');
  await pair.untilCopied('logs');
  await stop();
  await source.send('logs', ['b', 'c']);
  await source.send('logs', ['d']);
  await source.flotilla('topics trim logs --partition 0 --before-offset 3');
  stop = pair.mirror('logs');
  await expect.poll(() => problemOf('logs'), SOON).toContain('deleted offsets 1 to 2 of logs-0');
  expect(await target.flotilla('doctor --json')).toMatch(/mirror-stopped.*--accept-loss logs/s);
  await expect(target.flotilla('mirror promote logs')).rejects.toThrow('before they were copied');
  await stop();
  pair.mirror('logs', true);
  await pair.untilCopied('logs');
});

test('it copies neither into a topic with other records, nor from one that was created again', async () => {
  for (const topic of ['odd-own', 'odd-again']) await source.send(topic, ['a']);
  await target.send('odd-own', ['mine']);
  pair.mirror('odd');
  await pair.untilCopied('odd-again');
  await source.flotilla('topics delete odd-again --yes');
  await source.send('odd-again', ['x']);
  await source.send('odd-again', ['y']);
  await expect.poll(() => problemOf('odd-again'), SOON).toMatch(/created again/);
  expect(await pair.topicStatus('odd-own')).toMatchObject({
    state: 'rejected',
    problem: { cause: expect.stringContaining('other records') },
  });
  expect(await target.flotilla('consume odd-again')).toBe('a\n');
  await target.send('odd-own', ['still mine']);
});

test('it stops if its last records differ from those of the source', async () => {
  await source.send('forks', ['a', 'b']);
  await source.send('forks', ['c']);
  await target.send('forks', ['a', 'other']);
  const { topicId } = (await source.client().metadata(['forks'])).topics[0]!;
  await target.flotilla(`topics alter forks mirror.source.topic.id=${topicId}`);
  pair.mirror('forks');
  await expect.poll(() => problemOf('forks'), SOON).toContain('another record at offset 0');
  expect(await target.flotilla('consume forks')).toBe('a\nother\n');
});

test('a mirrored topic keeps what the source keeps, and what its workers need', async () => {
  await source.flotilla('topics create kept --config retention.ms=-1');
  await source.send('kept', ['a', 'b']);
  const stop = pair.mirror('kept');
  await pair.untilCopied('kept');
  const ran: string[] = [];
  const end = Promise.withResolvers<void>();
  await startMailer({ brokers: target.cluster.bootstrap }, { topic: 'kept', group: 'workers' }, async ({ value }) => {
    ran.push(`${value}`);
    if (`${value}` === 'b') await end.promise;
  });
  await expect.poll(() => ran, SOON).toEqual(['a', 'b']);
  await source.flotilla('topics trim kept --partition 0 --all');
  await expect.poll(() => boundsOf(target, 'kept'), SOON).toEqual([[1], [2]]);
  end.resolve();
  await expect.poll(() => boundsOf(target, 'kept'), SOON).toEqual([[2], [2]]);
  await stop();
});

test('a link that is too slow for large responses still delivers', async () => {
  await source.send('far', ['a']);
  const client = source.client();
  const fetcher = source.client();
  const askOnce = fetcher.askOnce.bind(fetcher);
  vi.spyOn(client, 'fork').mockReturnValue(fetcher);
  vi.spyOn(fetcher, 'askOnce').mockImplementation((endpoint, question, timeoutMs) => {
    const { maxBytes = 0 } = question.body as { maxBytes?: number };
    return maxBytes > 200_000 ? Promise.reject(TIMED_OUT) : askOnce(endpoint, question, timeoutMs);
  });
  const { value } = await readPartitions(client, [{ topic: 'far', partition: 0, from: 0, to: 1 }]).next();
  expect(value).toMatchObject({ records: [{ offset: 0 }] });
});

test('timestamps in nanoseconds and batches that are too large to decode are copied and promoted', async () => {
  await source.flotilla('topics create strange --config message.timestamp.after.max.ms=9223372036854775807');
  const producer = await connected(source.kafka.producer());
  await producer.send({ topic: 'strange', messages: [{ partition: 0, value: 'a', timestamp: `${2n ** 60n}` }] });
  const messages = [{ partition: 0, value: Buffer.alloc(2 ** 26 + 1) }];
  await producer.send({ topic: 'strange', messages, compression: CompressionTypes.GZIP });
  pair.mirror('strange');
  await expect.poll(() => target.flotilla('mirror promote strange').catch(String), SOON).toContain('is promoted');
  const range = { topic: 'strange', partition: 0, from: 0, to: 1 };
  const baseTime = ({ records }: Fetched) => [{ next: 1, baseTime: Buffer.from(records!).readBigInt64BE(27) }];
  const { value } = await readFetched(target.client(), [range], {}, baseTime).next();
  expect(value).toMatchObject({ baseTime: 2n ** 60n });
  expect(await boundsOf(target, 'strange')).toEqual(await boundsOf(source, 'strange'));
});
