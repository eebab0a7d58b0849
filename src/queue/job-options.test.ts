import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { queueCluster } from '../../test/support/queue-cluster.ts';
import { until } from '../../test/support/until.ts';
import { runSchedule } from '../client/admin/schedules.ts';
import { createTopic } from '../client/topics.ts';
import type { Job } from './queue.d.cts';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
const { cluster, client, open, work } = queueCluster();

describe('behind a backlog beyond the read-ahead', () => {
  test.each([
    ['a queue', { orderByKey: false }],
    ['an ordered queue', { orderByKey: true }],
    ['a topic from another tool', { orderByKey: false }],
  ])('urgent and due jobs of %s start first, within the rate limit', async (kind, options) => {
    const topic = kind.replaceAll(' ', '-');
    if (kind.includes('tool')) await createTopic(client(), topic, { configs: [{ name: 'retention.ms', value: '-1' }] });
    const queue = await open(topic);
    await queue.add(Array.from({ length: 30_000 }, (_, at) => ({ key: `${at}`, value: 'bulk' })));
    const { values } = await work(topic, { ...options, rateLimit: { max: 50, perMs: 1_000 } });
    await queue.add([
      { value: 'urgent', priority: 'high' },
      { value: 'due', delayMs: 100 },
    ]);
    if (!options.orderByKey) await queue.setSchedule({ id: 'tick', value: 'tick', everyMs: 1_000 });
    const expected = options.orderByKey ? ['urgent', 'due'] : ['urgent', 'due', 'tick'];
    await until(() => expected.every((each) => values.includes(each)));
    const { waiting, running } = await queue.counts(topic);
    expect(waiting + running).toBeGreaterThan(28_000);
    expect(waiting + running).toBeLessThan(30_005);
  });

  test('a job without a priority passes low ones, which still get a share', async () => {
    const queue = await open('low');
    await queue.add(Array.from({ length: 30_000 }, () => ({ value: 'low', priority: 'low' as const })));
    await queue.add(Array.from({ length: 600 }, () => ({ value: 'normal' })));
    const { values, worker } = await work('low', { concurrency: 4 });
    await until(() => values.filter((each) => each === 'normal').length === 600);
    await worker.stop();
    const between = values.slice(values.indexOf('normal'), values.lastIndexOf('normal'));
    expect(between.filter((each) => each === 'low').length).toBeGreaterThan(35);
    expect(between.length).toBeLessThan(650);
  });
});

test('urgent jobs in one partition pass the low ones of all others, which still get a share', async () => {
  const queue = await open('spread', { partitions: 6 });
  await queue.add(Array.from({ length: 3_000 }, () => ({ value: 'low', priority: 'low' as const })));
  const { values } = await work('spread', {}, () => setImmediate());
  await until(() => values.length > 20);
  await queue.add(Array.from({ length: 100 }, () => ({ key: 'one', value: 'high', priority: 'high' as const })));
  await until(() => values.filter((each) => each === 'high').length === 100);
  const between = values.slice(values.indexOf('high'), values.lastIndexOf('high'));
  expect(between.filter((each) => each === 'low').length).toSatisfy((count: number) => count >= 5 && count <= 40);
});

test('an urgent job never passes an earlier one of its key', async () => {
  const queue = await open('keys');
  const jobs = [
    ['a', 'low'],
    ['b', 'normal'],
    ['a', 'high'],
    ['c', 'high'],
  ] as const;
  await queue.add(jobs.map(([key, priority]) => ({ key, priority, value: `${key} ${priority}` })));
  const { values } = await work('keys', { orderByKey: true });
  await cluster().waitForLag('keys');
  expect(values).toEqual(['c high', 'b normal', 'a low', 'a high']);
});

test('a job can have more or fewer attempts than its worker, and a backoff of its own', async () => {
  const queue = await open('attempts');
  const last: string[] = [];
  const { values } = await work('attempts', { attempts: 3, backoffMs: HOUR_MS }, ({ value, isLastAttempt }) => {
    if (isLastAttempt) last.push(`${value}`);
    throw new Error('It fails');
  });
  await queue.add([{ value: 'usual' }, { value: 'once', attempts: 1 }, { value: 'often', attempts: 5, backoffMs: 1 }]);
  await expect.poll(() => queue.counts('attempts'), { timeout: 10_000 }).toMatchObject({ dead: 2, retrying: 1 });
  expect([values.toSorted(), last]).toEqual([
    [...Array(5).fill('often'), 'once', 'usual'],
    ['once', 'often'],
  ]);
});

describe('data', () => {
  test('reaches the handler as it was, and a value that is not JSON becomes a dead letter', async () => {
    const queue = await open<{ to: string[] }>('data');
    const seen: unknown[] = [];
    await work('data', {}, (job) => seen.push(JSON.stringify(job) && job.data));
    await queue.add([{ data: { to: ['José'] } }, { value: 'text' }]);
    await expect.poll(() => queue.counts('data'), { timeout: 10_000 }).toMatchObject({ dead: 1 });
    expect(seen).toEqual([{ to: ['José'] }]);
  });

  test.each([
    [{ data: { seen: new Set([1]) } }, 'The Set in seen would be lost'],
    [{ data: [Number.NaN] }, 'The NaN in 0 would be lost'],
    [{ data: { query: new URLSearchParams('a=1') } }, 'The URLSearchParams in query would be lost'],
    [{ data: { at: new Date('never') } }, 'The invalid Date in at would be lost'],
    [{ data: 1n }, 'cannot be stored as JSON'],
    [{ data: () => {} }, 'cannot be stored as JSON'],
    [{ data: 1, value: '1' }, 'value or data, but not both'],
    [{ value: '', priority: 1 }, "must be 'high', 'normal' or 'low'"],
    [{ value: '', attempts: 0 }, 'The field attempts must be an integer'],
    [{ value: '', replace: true }, 'The field replace needs an id'],
  ])('and other fields are checked: %o', async (job, message) => {
    await expect((await open('checked')).add(job as never)).rejects.toThrow(message);
  });
});

test('maxDelayMs raises the limit on delays, and never lowers it', async () => {
  const job = { value: 'later', delayMs: 60 * DAY_MS };
  await expect((await open('long')).add(job)).rejects.toThrow('open the queue with maxDelayMs');
  await open('long', { maxDelayMs: 90 * DAY_MS });
  await (await open('long', { maxDelayMs: DAY_MS })).add(job);
});

test('a schedule can have a priority, and can run between two ticks without a gap in its periods', async () => {
  const queue = await open('manual');
  const jobs: Job[] = [];
  const { nextAt } = await queue.setSchedule({ id: 'report', everyMs: HOUR_MS, data: { a: 1 }, priority: 'high' });
  for (const isAdded of [true, false])
    expect(await runSchedule(client(), 'manual', 'report')).toMatchObject({ offset: 0, isAdded });
  await work('manual', {}, (job) => jobs.push(job));
  await until(() => jobs.length === 1);
  expect(await queue.schedules()).toMatchObject([{ nextAt, lastAt: jobs[0]!.schedule!.tickAt }]);
  await cluster().advanceTime('1h');
  await until(() => jobs.length === 2);
  expect(jobs[1]).toMatchObject({ priority: 'high', schedule: { previousTickAt: jobs[0]!.schedule!.tickAt } });
  expect([jobs[1]!.data, await runSchedule(client(), 'manual', 'missing')]).toEqual([{ a: 1 }, undefined]);
});
