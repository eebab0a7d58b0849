import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import { PATIENT, startCluster } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import { createClient, parseEndpoints } from '../../cli/connection-options.ts';
import { alterConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { Cluster } from '../../testing/testing.d.cts';
import type { JobCounts, OpenQueue } from '../queue.d.cts';
import { openQueue, RejectJobError, startWorker } from '../queue.ts';

const NONE: JobCounts = { waiting: 0, running: 0, retrying: 0, scheduled: 0, dead: 0, isPaused: false };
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

async function open(t: TestContext, topic: string, partitions = 3): Promise<OpenQueue> {
  const queue = await openQueue({ brokers: cluster.brokers, topic, partitions });
  t.onTestFinished(queue.close);
  return queue;
}

describe.concurrent('a queue', () => {
  test('creates its topic with the given partitions, and leaves an existing one as it is', async (t) => {
    await open(t, 'wide', 4);
    await open(t, 'wide', 6);
    expect((await client.metadata(['wide'])).topics[0]!.partitions).toHaveLength(4);
  });

  test('counts its jobs before and after a worker has started, and only those of its topic', async (t) => {
    const { add, counts } = await open(t, 'counted');
    const other = await open(t, 'uncounted');
    expect(await counts('counter')).toEqual(NONE);
    await add(['good', 'failing', 'failing', 'rejected', 'hanging'].map((value) => ({ value })));
    await add([...Array(4).fill({ value: 'later', delayMs: 3_600_000 }), { value: 'good', runAt: new Date(1) }]);
    expect(await counts('counter')).toEqual({ ...NONE, waiting: 6, scheduled: 4 });

    const options = { brokers: cluster.brokers, topic: 'counted', group: 'counter', backoffMs: 3_600_000 };
    const worker = await startWorker({ ...options, concurrency: 5, onError() {} }, async ({ value }) => {
      if (`${value}` === 'failing') throw new Error('Not now');
      if (`${value}` === 'rejected') throw new RejectJobError('Never');
      if (`${value}` === 'hanging') await new Promise(() => {});
    });
    t.onTestFinished(() => worker.stop({ timeoutMs: 0 }));
    await t.expect
      .poll(() => counts('counter'), { timeout: 20_000 })
      .toEqual({ ...NONE, running: 1, retrying: 2, scheduled: 4, dead: 1 });
    expect(await other.counts('counter')).toEqual(NONE);
  });

  test.for([
    ['latest', 0],
    ['by_duration:PT1H', 1],
    ['earliest', 2],
  ] as const)('counts what a new group that starts at %s would get', async ([value, waiting], t) => {
    const name = `from-${waiting}`;
    await cluster.createTopic(name, { partitions: 1, configs: { 'delayed.delivery.enable': false } });
    await cluster.produce(name, [
      { value: 'old', timestamp: Date.now() - 7_200_000 },
      { value: 'undelayed', headers: { 'flotilla-run-at': `${Date.now() + 3_600_000}` } },
    ]);
    await alterConfigs(client, { kind: 'group', name }, [{ name: 'share.auto.offset.reset', value }]);
    expect(await (await open(t, name)).counts(name)).toEqual({ ...NONE, waiting });
  });

  test('pauses and resumes a group', async (t) => {
    const { add, counts, pause, resume } = await open(t, 'paused', 1);
    await pause('paused', { allowUnknownGroup: true });
    await add({ value: 'job' });
    expect(await counts('paused')).toEqual({ ...NONE, waiting: 1, isPaused: true });
    await resume('paused');
    let done = 0;
    const options = { brokers: cluster.brokers, topic: 'paused', group: 'paused' };
    t.onTestFinished((await startWorker(options, () => done++)).stop);
    await until(() => done === 1);
    expect((await counts('paused')).isPaused).toBe(false);
  });

  test('finishes its calls before it closes, and rejects later ones and those without a group', async (t) => {
    const { counts, pause, resume, close } = await open(t, 'closing', 1);
    for (const call of [counts, pause, resume]) await expect(call('')).rejects.toThrow(TypeError);
    expect(await Promise.all([counts('closing'), close()])).toEqual([NONE, undefined]);
    for (const call of [counts, pause, resume]) await expect(call('closing')).rejects.toThrow('The queue is closed');
  });
});
