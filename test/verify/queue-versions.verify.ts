/** The worker of the first release with queues on today's brokers, and today's worker on that release's brokers. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type * as Queue from '../../src/queue/queue.d.cts';
import type * as Testing from '../../src/testing/testing.d.cts';
import { build, ROOT } from '../support/build.ts';

const ROOTS = { released: mkdtempSync(join(tmpdir(), 'flotilla-released-')), current: ROOT };
const PATIENTLY = { timeout: '60s' } as const;
const load = (version: keyof typeof ROOTS, name: string) => createRequire(join(ROOTS[version], 'package.json'))(name);

beforeAll(() => {
  build();
  const tarball = execFileSync('release-7f6b73d3', { encoding: 'utf8' }).trim();
  execFileSync('tar', ['-xzf', tarball, '-C', ROOTS.released, '--strip-components=1']);
});
afterAll(() => rmSync(ROOTS.released, { recursive: true }));

test.each([
  ['released', 'current', { deadLetterTopic: 'dlq.workers' }],
  ['current', 'released', {}],
] as const)('the %s worker runs on %s brokers, and outlasts the loss of one', async (worker, brokers, options) => {
  const { startWorker, RejectJobError }: typeof Queue = load(worker, 'flotilla/queue');
  const { startCluster }: typeof Testing = load(brokers, 'flotilla/testing');
  const cluster = await startCluster({
    topics: { jobs: 3 },
    properties: { 'group.share.record.lock.duration.ms': 4000 },
  });
  onTestFinished(cluster.stop);
  const tried: string[] = [];
  const problems: string[] = [];
  const onError = ({ message }: Error, job?: Queue.Job) => job ?? problems.push(message);
  const { stop } = await startWorker(
    {
      brokers: cluster.brokers,
      topic: 'jobs',
      group: 'workers',
      concurrency: 2,
      attempts: 2,
      backoffMs: 10,
      onError,
      ...options,
    },
    async ({ value, attempt }) => {
      tried.push(`${value} ${attempt}`);
      if (`${value}` === 'long') await sleep(5000);
      if (`${value}` === 'bad') throw new Error('It failed');
      if (`${value}` === 'invalid') throw new RejectJobError();
    },
  );
  onTestFinished(stop);
  const values = ['long', 'bad', 'invalid', ...Array(50).keys()];
  await cluster.produce(
    'jobs',
    values.map((value, at) => ({ value: `${value}`, partition: at % 3 })),
  );
  await cluster.waitForLag('workers', 0, PATIENTLY);
  expect(tried.sort()).toEqual([...values.map((value) => `${value} 1`), 'bad 2'].sort());
  expect(problems).toEqual([]);
  expect(await cluster.records('dlq.workers')).toHaveLength(2);

  await cluster.kill(await cluster.leader('jobs'));
  await cluster.produce('jobs', [{ value: 'last', partition: 0 }]);
  await cluster.waitForLag('workers', 0, PATIENTLY);
  expect(tried).toContain('last 1');
});

test('on released brokers, a queue takes immediate jobs, and delays and order by key are errors', async () => {
  const { openQueue, startWorker }: typeof Queue = load('current', 'flotilla/queue');
  const { startBroker }: typeof Testing = load('released', 'flotilla/testing');
  const { brokers, stop } = await startBroker();
  onTestFinished(stop);
  const { add, close } = await openQueue({ brokers, topic: 'jobs' });
  onTestFinished(close);
  await expect(add({ value: 'later', delayMs: 1000 })).rejects.toThrow('needs Flotilla at feature level 16');
  expect(await add({ value: 'now' })).toMatchObject({ offset: 0 });
  const start = (orderByKey: boolean) => startWorker({ brokers, topic: 'jobs', group: 'all', orderByKey }, () => {});
  await expect(start(true)).rejects.toThrow('option orderByKey');
  await (await start(false)).stop();
});
