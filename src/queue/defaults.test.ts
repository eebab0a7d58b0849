import { describe, expect, type TestContext, test } from 'vitest';
import { clusterForTest, connected, kafkaOf, PATIENT, valuesIn } from '../../test/support/testing-package.ts';
import { until } from '../../test/support/until.ts';
import { createClient, parseEndpoints } from '../cli/connection-options.ts';
import { alterConfigs, ownConfigs } from '../client/configs.ts';
import type { Handler, WorkerOptions } from './queue.d.cts';
import { openQueue, RejectJobError, RetryJobError, startWorker } from './queue.ts';

const PATIENTLY = { timeout: '30s' } as const;

/** The topic is an ordinary one, as if the queue could not alter it. The worker has only the required options. */
async function shortestProgram(t: TestContext, configs = {}) {
  const cluster = await clusterForTest({
    brokers: 1,
    properties: PATIENT,
    topics: { emails: { partitions: 1, configs } },
  });
  const where = { brokers: cluster.brokers, topic: 'emails' };
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 30 });
  const queue = await openQueue(where);
  t.onTestFinished(() => Promise.all([queue.close(), client.close()]).then(() => {}));
  await alterConfigs(client, { kind: 'topic', name: 'emails' }, [{ name: 'retention.unfinished.ms', value: null }]);
  const work = async (handler: Handler, options: Partial<WorkerOptions> = {}) => {
    const worker = await startWorker({ ...where, group: 'mailer', onError() {}, ...options }, handler);
    t.onTestFinished(() => worker.stop({ timeoutMs: 0 }));
    return worker;
  };
  const untilCount = (name: 'retrying' | 'scheduled' | 'dead', count: number) =>
    until(async () => (await queue.counts('mailer'))[name] === count);
  return { cluster, client, queue, work, untilCount };
}

describe('with default settings', () => {
  test('a job outlasts an outage of eight minutes', async (t) => {
    const { cluster, queue, work, untilCount } = await shortestProgram(t);
    let attempts = 0;
    await work(({ attempt }) => {
      attempts = attempt;
      if (attempt < 10) throw new Error('The database is down');
    });
    await queue.add({ value: 'invoice' });
    for (let attempt = 1; attempt < 9; attempt++) {
      await until(
        async () => attempts > attempt || (attempts === attempt && (await queue.counts('mailer')).retrying === 1),
      );
      await cluster.advanceTime(1250 * 2 ** (attempt - 1));
    }
    await until(() => attempts === 9);
    await untilCount('retrying', 1);
    await cluster.advanceTime('3m');
    expect(await queue.counts('mailer')).toMatchObject({ retrying: 1, dead: 0 });
    await cluster.advanceTime('2m');
    await until(() => attempts === 10);
  });

  test('a postponed job, a delayed job and a dead letter outlast the retention', async (t) => {
    const { cluster, queue, work, untilCount } = await shortestProgram(t);
    const runs: string[] = [];
    await work(({ value }) => {
      if (runs.push(`${value}`) > 2) return;
      throw `${value}` === 'dead' ? new RejectJobError('No') : new RetryJobError('Later', { delayMs: 20 * 86_400_000 });
    });
    await queue.add([{ value: 'dead' }, { value: 'postponed' }, { value: 'delayed', delayMs: 25 * 86_400_000 }]);
    for (const name of ['dead', 'retrying', 'scheduled'] as const) await untilCount(name, 1);
    await cluster.advanceTime('19d');
    expect(runs).toEqual(['dead', 'postponed']);
    await cluster.advanceTime('60d');
    await until(() => runs.length === 4);
    expect(runs.slice(2).sort()).toEqual(['delayed', 'postponed']);
    expect((await cluster.records('dlq.mailer')).map(({ value }) => value)).toEqual(['dead']);
  });

  test('jobs outlast the retention before the first worker, unless the topic has its own', async (t) => {
    const topics = { emails: 1, brief: { partitions: 1, configs: { 'retention.ms': 86_400_000 } } };
    const cluster = await clusterForTest({ brokers: 1, properties: PATIENT, topics });
    for (const topic of Object.keys(topics)) {
      const queue = await openQueue({ brokers: cluster.brokers, topic });
      t.onTestFinished(() => queue.close());
      await queue.add({ value: 'invoice' });
    }
    await cluster.advanceTime('8d');
    expect([await valuesIn(cluster, 'emails'), await valuesIn(cluster, 'brief')]).toEqual([['invoice'], []]);
  });

  test('jobs outlast the retention in a partition that was added while the workers were down', async (t) => {
    const { cluster, queue, work } = await shortestProgram(t);
    const worker = await work(() => {});
    await queue.add({ value: 'first' });
    await cluster.waitForLag('mailer', 0, PATIENTLY);
    await worker.stop();
    const admin = await connected(kafkaOf(cluster).admin());
    await admin.createPartitions({ topicPartitions: [{ topic: 'emails', count: 2 }] });
    await cluster.produce('emails', [{ value: 'invoice', partition: 1 }]);
    await cluster.advanceTime('8d');
    expect(await valuesIn(cluster, 'emails')).toEqual(['invoice']);
  });

  test("a dead-letter topic that its reader has created is adopted, and stays out of the backup with the jobs' topic", async (t) => {
    const { cluster, client, queue, work } = await shortestProgram(t, { 'backup.enable': false });
    await cluster.createTopic('dlq.mailer', 1);
    await work(() => Promise.reject(new RejectJobError('No such mailbox')));
    await queue.add({ value: 'invoice' });
    expect(await cluster.waitForRecords('dlq.mailer', 1, PATIENTLY)).toMatchObject([{ value: 'invoice' }]);
    expect(await ownConfigs(client, 'dlq.mailer')).toMatchObject({ 'backup.enable': 'false' });
  });

  test('a worker does not start if its dead-letter topic serves another purpose', async (t) => {
    const { cluster, work } = await shortestProgram(t);
    await cluster.createTopic('dlq.mailer', 1);
    await cluster.produce('dlq.mailer', [{ value: 'foreign' }]);
    await expect(work(() => {})).rejects.toThrow(/topics alter dlq.mailer errors.*deadLetterTopic: false/);
    await work(() => {}, { deadLetterTopic: false });
  });

  test('the letters of a topic with its own retention get a month more', async (t) => {
    const { client, work } = await shortestProgram(t, { 'retention.ms': 86_400_000 });
    await work(() => {});
    expect(await ownConfigs(client, 'dlq.mailer')).toMatchObject({ 'retention.ms': `${31 * 86_400_000}` });
  });

  test('a pause rejects a name that is no group', async (t) => {
    const { queue, work } = await shortestProgram(t);
    await work(() => {});
    await expect(queue.pause('emails')).rejects.toThrow('There is no share group emails');
    await queue.pause('mailer');
    expect((await queue.counts('mailer')).isPaused).toBe(true);
  });
});
