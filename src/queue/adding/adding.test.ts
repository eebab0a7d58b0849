import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, type TestContext, test, vi } from 'vitest';
import { ROOT } from '../../../test/support/build.ts';
import { kafkaOf, PATIENT, startCluster } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import { createClient, parseEndpoints } from '../../cli/connection-options.ts';
import { alterConfigs, ownConfigs } from '../../client/configs.ts';
import type { Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import { deleteTopics, setPartitionCount } from '../../client/topics.ts';
import { RUN_AT_HEADER } from '../../kafka-protocol/run-at-header.ts';
import { connectSocket } from '../../node/net/node-network.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { nodeTimers } from '../../node/node-time.ts';
import type { Socket } from '../../std/network.ts';
import type { Cluster } from '../../testing/testing.d.cts';
import type { Job, NewJob, QueueOptions } from '../queue.d.cts';
import { openQueue, startWorker } from '../queue.ts';
import { QueueWriter } from './queue-writer.ts';

let cluster: Cluster;
let client: KafkaClient;

beforeAll(async () => {
  cluster = await startCluster({ properties: PATIENT });
  client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 30 });
});
afterAll(() => {
  client.close();
  return cluster.stop();
});

/** The queue's wall clock stands still, and the test can move both clocks. */
async function open(t: TestContext, topic: string, options: Partial<QueueOptions> = {}, sockets: Socket[] = []) {
  const time = { wallMs: Date.now(), skippedMs: 0 };
  const clock = { wallMs: () => time.wallMs, monotonicMs: () => performance.now() + time.skippedMs };
  const connect = async (endpoint: Endpoint, timeoutMs: number) => {
    const socket = await connectSocket(endpoint, timeoutMs);
    sockets.push(socket);
    return socket;
  };
  const machine = { clock, timers: nodeTimers, random: nodeRandom, connect };
  const queue = await QueueWriter.open({ brokers: cluster.brokers, topic, ...options }, machine);
  t.onTestFinished(queue.close);
  return { ...queue, time };
}

const many = (length: number) => Array.from({ length }, (_, at) => ({ value: `${at}` }));
const valuesIn = async (topic: string, from = cluster) => (await from.records(topic)).map(({ value }) => value);

describe.concurrent('a queue', () => {
  test('creates its topic, also in a race, and a worker gets a delayed job when it is due', async (t) => {
    const [{ add, time }] = await Promise.all([open(t, 'new'), open(t, 'new'), open(t, 'new')]);
    const jobs: (Job & { atMs: number })[] = [];
    const options = { brokers: cluster.brokers, topic: 'new', group: 'new' };
    t.onTestFinished((await startWorker(options, (job) => jobs.push({ ...job, atMs: Date.now() }))).stop);
    time.wallMs = Date.now();
    const value = Buffer.from('kept');
    const added = add({ value, headers: { twice: ['a', value], none: undefined }, delayMs: 500 });
    value.fill(0);
    expect(await added).toEqual({ partition: 0, offset: 0 });
    await until(() => jobs.length === 1);
    expect(`${jobs[0]!.value} ${jobs[0]!.headers.twice}`).toBe('kept a,kept');
    expect(jobs[0]!.atMs).toBeGreaterThanOrEqual(time.wallMs + 500);
    expect(await ownConfigs(client, 'new')).toEqual({
      'delayed.delivery.enable': 'true',
      'retention.unfinished.ms': '2592000000',
    });
  });

  test('sends a time even if it has passed, and keeps the order when the clock steps back', async (t) => {
    const { add, time } = await open(t, 'times');
    const nowMs = time.wallMs;
    const header = (ms: number) => ({ headers: { [RUN_AT_HEADER]: `${nowMs + ms}` } });
    const due = [{ delayMs: -1 }, { ...header(9), delayMs: 0 }, { runAt: new Date(-5) }, header(-1)];
    const ahead = [{ delayMs: 0.1 }, { runAt: new Date(nowMs + 2) }, header(3), { ...header(9), delayMs: 4 }];
    await add([...due, ...ahead].map((job) => ({ ...job, value: null })));
    time.wallMs -= 1000;
    await add({ value: null, delayMs: 4 });
    const times = (await cluster.records('times')).map(({ headers }) => headers[RUN_AT_HEADER]);
    expect(times).toEqual([undefined, undefined, '0'.repeat(13), ...[-1, 1, 2, 3, 4, 4].map((ms) => `${nowMs + ms}`)]);
  });

  test('stores nothing of an array with a bad job', async (t) => {
    const { add } = await open(t, 'checked');
    for (const [fields, message] of [
      [{ delay: 5 }, 'index 1 is invalid. Unknown field delay'],
      [{ value: {} }, 'field value must be'],
      [{ key: 5 }, 'field key must be'],
      [{ headers: new Map() }, 'field headers must be'],
      [{ headers: { [RUN_AT_HEADER]: '5' } }, '13 decimal digits'],
      [{ delayMs: Number.NaN }, 'field delayMs must be'],
      [{ runAt: new Date('never') }, 'field runAt must be'],
      [{ runAt: new Date(), delayMs: 1 }, 'not both'],
      [{ delayMs: 31 * 86_400_000 }, "index 1 exceeds the topic's delayed.delivery.max.ms"],
      [{ value: 'x'.repeat(2e6) }, "index 1 exceeds the topic's max.message.bytes"],
    ] as const)
      await expect(add([{ value: 'good' }, { value: 'bad', ...fields } as NewJob])).rejects.toThrow(message);
    expect(await add({ value: null, delayMs: 30 * 86_400_000 })).toMatchObject({ offset: 0 });
  });

  test('fails only the calls whose jobs the broker rejects', async (t) => {
    await cluster.createTopic('strict', { configs: { 'max.message.bytes': 500, 'cleanup.policy': 'compact' } });
    const { add } = await open(t, 'strict');
    await add({ key: 'first', value: null });
    const good = many(20).map(({ value }) => ({ key: value, value }));
    const jobs = [...good.slice(0, 7), { key: 'large', value: 'x'.repeat(600) }, { value: 'no key' }, ...good.slice(7)];
    const results = await Promise.all(jobs.map((job) => add(job).catch(({ outcomes }) => outcomes[0])));
    expect(results.splice(7, 2)).toEqual(['not-stored', 'not-stored']);
    expect(results.map(({ offset }) => offset - 1)).toEqual([...good.keys()]);
    const outcomes = [{ offset: 21 }, 'not-stored', 'not-stored'];
    await expect(add([good[0]!, { value: 'no key' }, good[1]!])).rejects.toMatchObject({ mayBeStored: true, outcomes });
  });

  test('rejects a delay that the topic would ignore, until that is fixed or after it was recreated', async (t) => {
    const configs = { 'delayed.delivery.enable': false };
    await cluster.createTopic('plain', { partitions: 3, configs });
    const { add } = await open(t, 'plain');
    const delayed = () => add(many(3).map((job) => ({ ...job, delayMs: 60_000 })));
    await expect(Reflect.apply(add, undefined, [{ value: 'x' }, { delay: 1 }])).rejects.toThrow('one argument');
    const advice = 'Run flotilla topics alter plain delayed.delivery.enable=true';
    await expect(delayed()).rejects.toThrow(advice);
    await add({ value: 'overdue', runAt: new Date(Date.now() - 60_000) });
    await alterConfigs(client, { kind: 'topic', name: 'plain' }, [{ name: 'delayed.delivery.enable', value: 'true' }]);
    await until(() => delayed().then(Boolean, () => false));
    await deleteTopics(client, ['plain']);
    await cluster.createTopic('plain', { partitions: 1, configs });
    await Promise.all([expect(delayed()).rejects.toThrow(advice), add(many(3))]);
    expect(await valuesIn('plain')).toEqual(['0', '1', '2']);
  });

  test('places keys as kafkajs does, also in added partitions after a long pause, and spreads other jobs', async (t) => {
    await cluster.createTopic('keys', 2);
    const { add, time } = await open(t, 'keys');
    expect((await add(many(4))).map(({ partition }) => partition).sort()).toEqual([0, 0, 1, 1]);
    await setPartitionCount(client, 'keys', 5);
    const messages = many(30).map(({ value }, at) => ({ key: 'é-'.repeat(at), value }));
    const producer = kafkaOf(cluster).producer();
    await producer.connect();
    await producer.send({ topic: 'keys', messages }).finally(producer.disconnect);
    const theirs = new Map((await cluster.records('keys')).map(({ key, partition }) => [key, partition]));
    time.skippedMs = 86_400_000;
    expect((await add(messages)).map(({ partition }) => partition)).toEqual(messages.map(({ key }) => theirs.get(key)));
  });

  test('stores a job once although its response is lost, or its producer was forgotten', async (t) => {
    const { add } = await open(t, 'lossy');
    const match = { api: 'Produce', topic: 'lossy', times: 1 } as const;
    const lost = await cluster.loseAnswer(match);
    expect(await add({ value: 'first' })).toMatchObject({ offset: 0 });
    const forgotten = await cluster.fail(match, 'UNKNOWN_PRODUCER_ID');
    await add({ value: 'second' });
    expect([lost.hits, forgotten.hits, await valuesIn('lossy')]).toEqual([1, 1, ['first', 'second']]);
  });

  test('says when an outcome is unknown, and does not take the next job for a retry', async (t) => {
    await cluster.createTopic('doubt');
    const { add } = await open(t, 'doubt', { timeoutMs: 2000 });
    const fault = await cluster.loseAnswer({ api: 'Produce', topic: 'doubt', times: 1000 });
    const first = add({ value: 'first' }).catch((error) => error);
    await until(() => fault.hits > 0);
    await expect(add({ value: 'unsent' })).rejects.toMatchObject({ mayBeStored: false });
    expect(await first).toMatchObject({ mayBeStored: true, message: expect.stringContaining('It is unknown whether') });
    await fault.end();
    await add({ value: 'next' });
    expect(await valuesIn('doubt')).toEqual(['first', 'next']);
  });

  test('bounds its buffer, takes an array that is larger, and stores what it has taken when it is closed', async (t) => {
    const { add, close } = await open(t, 'full', { maxBufferBytes: 10_000 });
    const taken = [add(many(100)), add({ value: 'small' }), add(many(100))];
    await expect(add({ value: 'more' })).rejects.toThrow('buffer is full');
    await Promise.all(taken);
    void add({ value: 'last' });
    await close();
    await expect(add({ value: 'late' })).rejects.toThrow('The queue is closed');
    expect(await valuesIn('full')).toHaveLength(202);
  });

  test('does not trust its connections after a long pause', async (t) => {
    const sockets: Socket[] = [];
    const { add, time } = await open(t, 'thawed', {}, sockets);
    await add({ value: 'before' });
    let droppedWrites = 0;
    for (const socket of sockets) socket.write = () => void droppedWrites++;
    time.wallMs += 60_000;
    await add({ value: 'after' });
    expect(droppedWrites).toBe(0);
  });

  test('keeps its process alive only until the jobs are stored', async () => {
    const program = `import { openQueue } from 'flotilla/queue';
      (await openQueue({ brokers: process.argv.slice(1), topic: 'script' })).add({ value: 'unawaited' });`;
    const args = ['--input-type=module', '--eval', program, ...cluster.brokers];
    await promisify(execFile)(process.execPath, args, { cwd: ROOT, timeout: 30_000 });
    expect(await valuesIn('script')).toEqual(['unawaited']);
  });
});

test('100,000 concurrent calls are stored once and in order while leaders are frozen and killed', async (t) => {
  const own = await startCluster();
  t.onTestFinished(own.stop);
  const { add } = await open(t, 'jobs', { brokers: own.brokers });
  const added = many(100_000).map((job) => add({ ...job, delayMs: 60_000 }));
  await added[10_000];
  const frozen = await own.pause(await own.leader('jobs'));
  await added[50_000];
  await frozen.end();
  await own.kill(await own.leader('jobs'));
  expect((await Promise.all(added)).findIndex(({ offset }, at) => offset !== at)).toBe(-1);
});

test('fake timers affect neither a queue nor its delays', async (t) => {
  const beforeMs = Date.now();
  vi.useFakeTimers({ now: 0 });
  t.onTestFinished(() => void vi.useRealTimers());
  const queue = await openQueue({ brokers: cluster.brokers, topic: 'faked' });
  await queue.add({ value: null, delayMs: 1000 });
  await queue[Symbol.asyncDispose]();
  expect(Number((await cluster.records('faked'))[0]!.headers[RUN_AT_HEADER])).toBeGreaterThanOrEqual(beforeMs + 1000);
});
