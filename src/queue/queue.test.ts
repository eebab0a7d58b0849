import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, type TestContext, test, vi } from 'vitest';
import { kafkaOf, PATIENT, startCluster } from '../../test/support/testing-package.ts';
import { until } from '../../test/support/until.ts';
import { createClient, parseEndpoints } from '../cli/connection-options.ts';
import { alterConfigs, describeConfigs, ownConfigs } from '../client/configs.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { deleteTopics, setPartitionCount } from '../client/topics.ts';
import { connectSocket } from '../node/net/node-network.ts';
import { nodeRandom } from '../node/node-random.ts';
import { nodeClock, nodeTimers } from '../node/node-time.ts';
import type { Socket } from '../std/network.ts';
import { sleep } from '../std/sleep.ts';
import type { Cluster, NewRecord } from '../testing/testing.d.cts';
import type { Handler, Job, JobTrace, Worker, WorkerOptions } from './queue.d.cts';
import { RejectJobError, RetryJobError, startWorker } from './queue.ts';
import { QueueWorker } from './queue-worker.ts';

const PATIENTLY = { timeout: '30s' } as const;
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

/** The group has the name of its topic. */
async function work(t: TestContext, topic: string, options: Partial<WorkerOptions> = {}, handler: Handler = () => {}) {
  const jobs: Job[] = [];
  const errors: string[] = [];
  const onError = ({ message }: Error) => errors.push(message);
  const worker = await startWorker({ brokers: cluster.brokers, topic, group: topic, onError, ...options }, (job) => {
    jobs.push(job);
    return handler(job);
  });
  const { stop } = worker;
  t.onTestFinished(stop);
  return { worker, jobs, errors, stop, tried: () => jobs.map(({ value, attempt }) => `${value} ${attempt}`) };
}

function startThrough(topic: string, handler: Handler, wrap: (socket: Socket) => Promise<Socket>): Promise<Worker> {
  return QueueWorker.start({ brokers: cluster.brokers, topic, group: topic }, handler, {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    connect: (endpoint, timeoutMs) => connectSocket(endpoint, timeoutMs).then(wrap),
  });
}

async function fill(topic: string, records: readonly NewRecord[], partitions = 1): Promise<void> {
  await cluster.createTopic(topic, partitions);
  await cluster.produce(topic, records);
}

const many = (length: number, partition = 0) => Array.from({ length }, (_, at) => ({ value: `${at}`, partition }));
const setConfig = (group: string, name: string, value: string) =>
  alterConfigs(client, { kind: 'group', name: group }, [{ name, value }]);

describe.concurrent('a worker', () => {
  test('waits for connections that take longer than a broker may be silent', async (t) => {
    await fill('distant', many(1));
    let [delayMs, done] = [0, 0];
    const { stop } = await startThrough(
      'distant',
      () => done++,
      (socket) => sleep(nodeTimers, delayMs).then(() => socket),
    );
    t.onTestFinished(stop);
    // A session opens two connections in turn.
    delayMs = 1800;
    await until(() => done === 1);
  });

  test('reconnects if its connections go silent right after they were opened', async (t) => {
    await fill('silenced', many(2));
    const sockets: Socket[] = [];
    let done = 0;
    const silence = () => done++ > 0 || sockets.map((socket) => Object.assign(socket, { write: () => true }));
    const { stop } = await startThrough('silenced', silence, async (socket) => {
      sockets.push(socket);
      return socket;
    });
    t.onTestFinished(stop);
    await until(() => done > 1, 20_000);
  });

  test('sums up the waits of jobs that keep their attempts, but passes each to onError', async (t) => {
    await fill('postponed', many(1));
    const postpone = (): Handler => {
      let left = 20;
      return () => left-- > 0 && Promise.reject(new RetryJobError('Later', { delayMs: 1, countsAsAttempt: false }));
    };
    const printed: string[] = [];
    const print = (line: string) => printed.push(line);
    const machine = { clock: nodeClock, timers: nodeTimers, random: nodeRandom, connect: connectSocket, print };
    const options = { brokers: cluster.brokers, topic: 'postponed', group: 'printing' };
    const { stop } = await QueueWorker.start(options, postpone(), machine);
    t.onTestFinished(stop);
    const { errors } = await work(t, 'postponed', {}, postpone());
    await Promise.all(['printing', 'postponed'].map((group) => cluster.waitForLag(group, 0, PATIENTLY)));
    await stop();
    const counts = printed.map((line) => Number(/postponed (\d+) time.*Later/.exec(line)?.[1]));
    expect([counts.length <= 2, counts.reduce((sum, each) => sum + each), errors.length]).toEqual([true, 20, 20]);
  });

  test('accepts, retries and rejects jobs, also when ten start at once', async (t) => {
    await fill(
      'mixed',
      ['good', 'bad', 'invalid'].map((value) => ({ key: 'k', value, headers: { trace: 't' } })),
    );
    const handler: Handler = ({ value }) => {
      if (`${value}` !== 'good') throw `${value}` === 'bad' ? 'down' : new RejectJobError('invalid');
    };
    const options = { attempts: 3, backoffMs: 10, deadLetterTopic: 'dlq.mixed' };
    const workers = await Promise.all(many(10).map(() => work(t, 'mixed', options, handler)));
    const letters = await cluster.waitForRecords('dlq.mixed', 2, PATIENTLY);
    await Promise.all(workers.map(({ stop }) => stop()));
    expect(letters.map(({ value }) => value).sort()).toEqual(['bad', 'invalid']);
    expect(workers.flatMap(({ tried }) => tried()).sort()).toEqual(['bad 1', 'bad 2', 'bad 3', 'good 1', 'invalid 1']);
    expect(workers.flatMap(({ errors }) => errors).sort()).toEqual(['down', 'down', 'down', 'invalid']);
    expect(workers.flatMap(({ jobs }) => jobs)[0]).toMatchObject({
      key: Buffer.from('k'),
      headers: { trace: Buffer.from('t') },
    });
  });

  test('makes one attempt at a large compressed job, and adopts an existing dead-letter topic', async (t) => {
    await Promise.all(['once', 'dlq.once'].map((topic) => cluster.createTopic(topic, 1)));
    const producer = kafkaOf(cluster).producer();
    await producer.connect();
    const messages = [{ value: 'x'.repeat(2e6) }, { value: 'small' }];
    await producer
      .send({ topic: 'once', messages, compression: kafkajs.CompressionTypes.GZIP })
      .finally(producer.disconnect);
    const fail = () => Promise.reject(new Error('broken'));
    const { jobs } = await work(t, 'once', { attempts: 1, deadLetterTopic: 'dlq.once', onError: fail }, fail);
    expect((await cluster.waitForRecords('dlq.once', 2, PATIENTLY)).map(({ value }) => value!.length)).toEqual([
      2e6, 5,
    ]);
    expect(jobs).toHaveLength(2);
  });

  test('fills all slots from one of three leaders, and leaves the other jobs to other workers', async (t) => {
    await fill('uneven', many(30, 1), 3);
    let isOver = false;
    const busy = await work(t, 'uneven', { concurrency: 10 }, () => until(() => isOver));
    await until(() => busy.jobs.length === 10);
    const other = await work(t, 'uneven', { concurrency: 10 });
    await until(() => other.jobs.length === 20);
    isOver = true;
    expect([...busy.jobs, ...other.jobs].map(({ attempt }) => attempt)).toEqual(Array(30).fill(1));
  });

  test('serves three leaders in turn with one slot', async (t) => {
    await fill(
      'fair',
      [0, 1, 2].flatMap((partition) => many(5000, partition)),
      3,
    );
    const { jobs } = await work(t, 'fair');
    await until(() => new Set(jobs.slice(-3).map(({ partition }) => partition)).size === 3);
  });

  test('renews the lock of a long job, and finishes it when stopped', async (t) => {
    await fill('long', many(2));
    await setConfig('long', 'share.record.lock.duration.ms', '2000');
    const first = await work(t, 'long', {}, () => sleep(nodeTimers, 2500));
    await until(() => first.jobs.length === 1);
    await Promise.all([first.stop(), first.stop()]);
    const second = await work(t, 'long');
    await until(() => second.jobs.length > 0);
    expect([first.tried(), second.tried(), first.errors]).toEqual([['0 1'], ['1 1'], []]);
  });

  test('waits for its topic, and follows it when it is recreated and grows', async (t) => {
    const { jobs, errors } = await work(t, 'late');
    expect(errors).toEqual(['Topic late does not exist. The worker waits for it']);
    await fill('late', many(1));
    await until(() => jobs.length === 1);
    await deleteTopics(client, ['late']);
    await fill('late', many(1));
    await until(() => jobs.length === 2);
    await setPartitionCount(client, 'late', 2);
    await cluster.produce('late', many(1, 1));
    await until(() => jobs.length === 3);
  });

  test('gets dead letters under a prefix that was set at run time', async (t) => {
    const own = await startCluster({ brokers: 1, topics: { jobs: 1 } });
    const admin = createClient({ bootstrapServer: parseEndpoints(own.bootstrapServers), timeout: 30 });
    const prefix = { name: 'errors.deadletterqueue.topic.name.prefix', value: 'dead.' };
    await alterConfigs(admin, { kind: 'broker', name: '' }, [prefix]).finally(() => admin.close());
    const worker = await startWorker({ brokers: own.brokers, topic: 'jobs', group: 'g', onError() {} }, () => {
      throw new RejectJobError('It fails');
    });
    t.onTestFinished(() => worker.stop().then(() => own.stop()));
    await own.produce('jobs', [{ value: 'bad' }]);
    expect((await own.waitForRecords('dead.g', 1, PATIENTLY)).map(({ value }) => value)).toEqual(['bad']);
  });

  test('sets up its group again in a cluster that has replaced its own', async (t) => {
    const first = await startCluster({ brokers: 1, topics: { jobs: 1 } });
    const tried: string[] = [];
    const options = { brokers: first.brokers, topic: 'jobs', group: 'g', attempts: 2, backoffMs: 0, onError() {} };
    const worker = await startWorker(options, ({ value }) => {
      tried.push(`${value}`);
      if (`${value}` === 'bad') throw new Error('It fails');
    });
    t.onTestFinished(() => worker.stop({ timeoutMs: 0 }));
    // The jobs then exist before the first fetch.
    worker.pause();
    await first.stop();
    const port = Number(first.brokers[0]!.split(':').at(-1));
    const second = await startCluster({ brokers: 1, port, topics: { jobs: 1 } });
    t.onTestFinished(() => second.stop());
    await second.produce('jobs', [{ value: 'early' }, { value: 'bad' }]);
    worker.resume();
    await until(() => tried.length === 3);
    expect(tried).toEqual(['early', 'bad', 'bad']);
    expect((await second.waitForRecords('dlq.g', 1, PATIENTLY)).map(({ value }) => value)).toEqual(['bad']);
  });

  test('hands back a job that arrives after the stop, at no cost', async (t) => {
    await fill('rest', [{ value: 'unstarted' }]);
    let stopped: Promise<void> | undefined;
    const worker = await startThrough(
      'rest',
      () => {},
      async (socket) =>
        new Proxy(socket, {
          get: (_, name: 'write' | 'destroy') => socket[name]?.bind(socket),
          set: (_, name, handlers: Socket['handlers']) =>
            Reflect.set(socket, name, {
              ...handlers,
              data(chunk: Uint8Array) {
                if (Buffer.from(chunk).includes('unstarted')) stopped = worker.stop();
                handlers!.data(chunk);
              },
            }),
        }),
    );
    await until(() => stopped !== undefined);
    await stopped;
    const { tried } = await work(t, 'rest');
    await until(() => tried().includes('unstarted 1'));
  });

  test('fails a hung attempt, and by default keeps a dead letter that says why', async (t) => {
    await fill('hung', many(2));
    const { jobs } = await work(
      t,
      'hung',
      { attempts: 2, timeoutMs: 20 },
      ({ offset }) => offset || new Promise(() => {}),
    );
    const [letter] = await cluster.waitForRecords('dlq.hung', 1, PATIENTLY);
    expect(letter).toMatchObject({
      value: '0',
      headers: { '__dlq.errors.reason': 'TimeoutError: The job did not finish within timeoutMs=20' },
    });
    const hung = jobs.filter(({ offset }) => offset === 0);
    expect(hung.map(({ isLastAttempt, signal }) => `${isLastAttempt} ${signal.aborted}`)).toEqual([
      'false true',
      'true true',
    ]);
    expect(Object.keys(await ownConfigs(client, 'dlq.hung'))).not.toContain('retention.ms');
  });

  test('retries at the time that the handler chooses, instead of after the backoff', async (t) => {
    await fill('later', many(1));
    const times: number[] = [];
    const { tried } = await work(t, 'later', { backoffMs: 600_000 }, () => {
      if (times.push(Date.now()) < 3)
        throw new RetryJobError('Busy', { delayMs: 300, countsAsAttempt: times.length === 2 });
    });
    await until(() => times.length === 3);
    expect(tried()).toEqual(['0 1', '0 1', '0 2']);
    expect(times[2]! - times[0]!).toBeGreaterThanOrEqual(600);
  });

  test('leaves jobs to others while it is paused, and hands its own back at the deadline of a stop', async (t) => {
    await cluster.createTopic('deployed', 1);
    const paused = await work(t, 'deployed', { backoffMs: 600_000 });
    paused.worker.pause();
    await cluster.produce('deployed', many(1));
    const { worker, jobs } = await work(t, 'deployed', {}, () => new Promise(() => {}));
    await until(() => jobs.length === 1);
    expect([paused.worker.state, worker.runningJobs]).toEqual(['paused', 1]);
    await worker.stop({ timeoutMs: 0 });
    expect([worker.state, jobs[0]!.signal.aborted]).toEqual(['stopped', true]);
    paused.worker.resume();
    await until(() => paused.jobs.length === 1);
    expect(paused.tried()).toEqual(['0 1']);
  });

  test('gives each job an async context and a trace of its own', async (t) => {
    await fill('traced', many(2));
    const storage = new AsyncLocalStorage();
    const results: unknown[] = [];
    subscribe('tracing:flotilla.queue.job:asyncEnd', (trace) => {
      if ((trace as JobTrace).group === 'traced') results.push((trace as JobTrace).result);
    });
    const handler = () => [storage.getStore() ?? 'empty', storage.enterWith('earlier job')][0];
    await storage.run('start', () => work(t, 'traced', { concurrency: 2 }, handler));
    await until(() => results.length === 2);
    expect(results).toEqual(['empty', 'empty']);
  });

  test('warns when its options also change another topic of its group', async (t) => {
    await Promise.all(['emails', 'images'].map((topic) => cluster.createTopic(topic, 1)));
    await work(t, 'emails', { group: 'shop', attempts: 10 });
    const { errors } = await work(t, 'images', { group: 'shop', attempts: 2 });
    expect(errors).toEqual([expect.stringMatching(/also reads emails, where the options for images now apply/)]);
  });

  test('runs new jobs while more than 10,000 are in a backoff', async (t) => {
    await fill('tenant', many(12_000));
    const error = new Error('503');
    const { jobs } = await work(t, 'tenant', { concurrency: 500, backoffMs: 600_000 }, () => Promise.reject(error));
    await until(() => jobs.length === 12_000, 60_000);
  });

  test('reads committed records, and keeps configs that the options do not name', async (t) => {
    await setConfig('kept', 'share.auto.offset.reset', 'latest');
    await setConfig('kept', 'share.delivery.count.limit', '7');
    await work(t, 'kept', { deadLetterTopic: false, attempts: 1, backoffMs: 0 });
    await work(t, 'kept', { deadLetterTopic: false });
    const own = async () =>
      (await describeConfigs(client, { kind: 'group', name: 'kept' })).filter(({ source }) => source === 'group');
    await until(async () => (await own()).length === 4);
    expect((await own()).map(({ value }) => value)).toEqual(['latest', '7', 'read_committed', '0']);
  });

  test('orders its group by key until a worker turns that off, and shows the time of a job', async (t) => {
    await fill('keyed', [{ value: 'due', headers: { 'flotilla-run-at': '1700000000000' } }, { value: 'plain' }]);
    const group = { kind: 'group', name: 'keyed' } as const;
    const becomes = (value: string) =>
      until(async () => (await describeConfigs(client, group, ['share.key.ordering.enable']))[0]!.value === value);
    const { jobs } = await work(t, 'keyed', { orderByKey: true });
    await until(() => jobs.length === 2);
    expect(jobs.map(({ runAt }) => runAt)).toEqual([new Date(1.7e12), undefined]);
    await work(t, 'keyed');
    await becomes('true');
    await work(t, 'keyed', { orderByKey: false });
    await becomes('false');
  });

  test.for([
    [{ groupId: 'a' }, 'Unknown option groupId'],
    [{ group: undefined }, 'option group must be'],
    [{ brokers: 'a:1' }, 'option brokers must be an array'],
    [{ concurrency: '5' }, 'option concurrency must be an integer'],
    [{ sasl: { mechanism: 'aws' } }, 'scram-sha-512'],
    [{ deadLetterTopic: 'bad' }, 'must differ from topic'],
    [{ deadLetterTopic: 'dead' }, 'must start with "dlq."'],
  ] as const)('names the problem with %j', ([options, message], t) =>
    expect(work(t, 'bad', options as object)).rejects.toThrow(message),
  );
});

test.concurrent('a job outlasts a frozen leader, and its worker stops while the cluster is down', async (t) => {
  const own = await startCluster({ topics: { jobs: 1 } });
  t.onTestFinished(own.stop);
  await own.produce('jobs', many(1));
  let isOver = false;
  const { jobs, errors, stop } = await work(t, 'jobs', { brokers: own.brokers, concurrency: 2 }, () =>
    until(() => isOver, 60_000),
  );
  await until(() => jobs.length > 0);
  await own.pause(await own.leader('jobs'));
  await own.produce('jobs', many(1));
  await until(() => jobs.length > 1);
  await own.stop();
  isOver = true;
  await stop();
  expect(jobs.map(({ offset, signal }) => [offset, signal.aborted])).toEqual([
    [0, false],
    [1, false],
  ]);
  expect(errors.join()).toContain('lost the lock of 2 jobs in jobs-0');
});

test('a worker runs under fake timers', async (t) => {
  await fill('faked', many(1));
  vi.useFakeTimers();
  t.onTestFinished(() => void vi.useRealTimers());
  const { tried } = await work(t, 'faked');
  await cluster.waitForLag('faked', 0, PATIENTLY);
  expect(tried()).toEqual(['0 1']);
});
