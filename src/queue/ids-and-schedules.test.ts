import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import { PATIENT, startCluster } from '../../test/support/testing-package.ts';
import { until } from '../../test/support/until.ts';
import { createClient, parseEndpoints } from '../cli/connection-options.ts';
import { alterConfigs } from '../client/configs.ts';
import type { Cluster } from '../testing/testing.d.cts';
import type { Handler, Job, NewJob, NewSchedule } from './queue.d.cts';
import { openQueue, RejectJobError, RetryJobError, startWorker } from './queue.ts';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ properties: { ...PATIENT, 'max.job.ids': 2_000 } });
});
afterAll(() => cluster.stop());

async function open(t: TestContext, topic: string, partitions = 1) {
  const queue = await openQueue({ brokers: cluster.brokers, topic, partitions });
  t.onTestFinished(queue.close);
  return queue;
}

async function work(t: TestContext, topic: string, handler: Handler = () => {}, group = topic) {
  const jobs: Job[] = [];
  const options = { brokers: cluster.brokers, topic, group, concurrency: 100, onError() {} };
  const worker = await startWorker(options, (job) => {
    jobs.push(job);
    return handler(job);
  });
  t.onTestFinished(worker.stop);
  return Object.assign(jobs, { stop: worker.stop });
}

const valuesIn = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);

describe('a job with an id', () => {
  test('is stored once by many queues on many partitions, and each caller learns where', async (t) => {
    const queues = await Promise.all([0, 1, 2].map(() => open(t, 'race', 3)));
    const jobs = Array.from({ length: 120 }, (_, at) => ({ id: `${at % 40}`, value: `${at % 40}` }));
    const results = (await Promise.all(queues.map(({ add }) => add(jobs)))).flat();
    expect((await valuesIn('race')).map(Number).sort((a, b) => a - b)).toEqual([...Array(40).keys()]);
    expect(results.filter(({ isDuplicate }) => isDuplicate === false)).toHaveLength(40);
    expect(new Set(results.map(({ partition, offset }, at) => `${at % 40} ${partition} ${offset}`)).size).toBe(40);
  });

  test('keeps it when another group starts after it', async (t) => {
    const { add } = await open(t, 'watched');
    const worker = await work(t, 'watched');
    await add([{ id: 'later', value: 'later', delayMs: HOUR_MS }, { value: 'now' }]);
    await until(() => worker.length === 1);
    const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 30 });
    t.onTestFinished(() => client.close());
    await alterConfigs(client, { kind: 'group', name: 'watcher' }, [
      { name: 'share.auto.offset.reset', value: 'latest' },
    ]);
    const watcher = await work(t, 'watched', () => {}, 'watcher');
    await until(() => add({ value: 'new' }).then(() => watcher.length > 0));
    expect(await add({ id: 'later', value: 'again' })).toMatchObject({ offset: 0, isDuplicate: true });
  });

  test('that is a duplicate leaves the other jobs of its call in order', async (t) => {
    const { add } = await open(t, 'mixed');
    await add({ id: 'a', value: '0' });
    const ids = [undefined, 'a', 'b', undefined, 'b'];
    expect(await add(ids.map((id, at) => ({ id, value: `${at + 1}` })))).toEqual([
      { partition: 0, offset: 1 },
      { partition: 0, offset: 0, isDuplicate: true },
      { partition: 0, offset: 2, isDuplicate: false },
      { partition: 0, offset: 3 },
      { partition: 0, offset: 2, isDuplicate: true },
    ]);
    expect(await add({ id: 'a', key: 'other', value: '6' })).toMatchObject({ isDuplicate: false });
    expect(await valuesIn('mixed')).toEqual(['0', '1', '3', '4', '6']);
  });

  test('keeps it through its delay and its window, and frees it when it is accepted or dead', async (t) => {
    const { add } = await open(t, 'life');
    const seen = await work(t, 'life', ({ id }) => (id === 'dead' ? Promise.reject(new RejectJobError('no')) : 0));
    const jobs = [
      { id: 'delayed', delayMs: HOUR_MS },
      { id: 'accepted' },
      { id: 'dead' },
      { id: 'window', idWindowMs: DAY_MS },
    ].map((job) => ({ ...job, value: job.id }));
    const duplicates = async () => {
      await cluster.waitForLag('life');
      const results = await add(jobs);
      return jobs.filter((_, at) => results[at]!.isDuplicate).map(({ id }) => id);
    };
    await add(jobs);
    expect(await duplicates()).toEqual(['delayed', 'window']);
    await cluster.advanceTime(2 * HOUR_MS);
    await until(() => seen.some(({ id }) => id === 'delayed'));
    expect(await duplicates()).toEqual(['window']);
    await cluster.advanceTime(DAY_MS);
    expect(await duplicates()).not.toContain('window');
    expect(seen.filter(({ id, value }) => id !== `${value}`)).toEqual([]);
  });

  test('is not held back by a group that nobody runs any more', async (t) => {
    const { add } = await open(t, 'renamed');
    await add({ value: 'first' });
    const old = await work(t, 'renamed', undefined, 'old');
    await cluster.waitForLag('old');
    await old.stop();
    await work(t, 'renamed');
    for (const value of ['second', 'third']) {
      expect(await add({ id: 'a', value })).toMatchObject({ isDuplicate: false });
      await cluster.waitForLag('renamed');
    }
  });

  test('is rejected at the limit, which spares duplicates and other queues, and ends with the backlog', async (t) => {
    const [{ add }, other] = [await open(t, 'full'), await open(t, 'spared')];
    const jobsFrom = (from: number) => Array.from({ length: 1_500 }, (_, at) => ({ id: `${from + at}`, value: '' }));
    await add(jobsFrom(0));
    const error = await add(jobsFrom(1_500)).catch((thrown) => thrown);
    expect(error).toMatchObject({ mayBeStored: false, message: expect.stringContaining('max.job.ids') });
    expect(await add({ id: '7', value: '' })).toEqual({ partition: 0, offset: 7, isDuplicate: true });
    expect(await other.add({ id: 'a', value: '' })).toMatchObject({ isDuplicate: false });
    await work(t, 'full');
    await cluster.waitForLag('full');
    expect((await add(jobsFrom(1_500))).at(-1)).toEqual({ partition: 0, offset: 2_999, isDuplicate: false });
  });

  test.for<[object, string]>([
    [{ id: 42 }, 'String() converts a number'],
    [{ jobId: 'a' }, 'Flotilla has id for that'],
    [{ id: '' }, 'The field id must be'],
    [{ id: '\ud800' }, 'well-formed'],
    [{ idWindowMs: 5 }, 'needs an id'],
    [{ id: 'a', idWindowMs: Number.POSITIVE_INFINITY }, '366 days'],
  ])('%j is malformed', async ([fields, message], t) => {
    await expect((await open(t, 'malformed')).add({ value: '', ...fields } as NewJob)).rejects.toThrow(message);
  });
});

describe('a schedule', () => {
  const ticksOf = (jobs: Job[]) => jobs.map(({ schedule }) => schedule!.tickAt.toISOString().slice(5, 16));

  test('that many processes declare adds one job for each tick, also after a dead one', async (t) => {
    const queues = await Promise.all([0, 1, 2].map(() => open(t, 'hourly', 3)));
    const schedule = { id: 'sync', everyMs: HOUR_MS, value: 'all', headers: { tenant: 'a' } };
    const seen = await work(t, 'hourly', () => Promise.reject(new RejectJobError('no')));
    const [first] = await Promise.all(queues.map(({ setSchedule }) => setSchedule(schedule)));
    for (let tick = 1; tick <= 3; tick++) {
      await cluster.advanceTime(HOUR_MS);
      expect(await queues[0]!.setSchedule(schedule)).toMatchObject({
        nextAt: new Date(+first!.nextAt! + tick * HOUR_MS),
      });
      await until(() => seen.length >= tick);
    }
    expect(await valuesIn('hourly')).toEqual(['all', 'all', 'all']);
    expect(seen[0]).toMatchObject({
      schedule: { id: 'sync', tickAt: first!.nextAt },
      headers: { tenant: Buffer.from('a') },
    });
  });

  test('leaves one job for all the ticks that no worker was there for', async (t) => {
    const queue = await open(t, 'missed');
    await queue.setSchedule({ id: 'sync', everyMs: HOUR_MS });
    for (let left = 3; left > 0; left--) await cluster.advanceTime(HOUR_MS);
    expect(await queue.schedules()).toMatchObject([{ id: 'sync', everyMs: HOUR_MS, isWaiting: true }]);
    await work(t, 'missed');
    await cluster.waitForLag('missed');
    expect(await valuesIn('missed')).toEqual([null]);
  });

  test('tells each job the tick of the one before, across ticks without a job and a change', async (t) => {
    const queue = await open(t, 'periods');
    const { nextAt } = await queue.setSchedule({ id: 'bill', everyMs: HOUR_MS });
    for (let left = 3; left > 0; left--) await cluster.advanceTime(HOUR_MS);
    const seen = await work(t, 'periods');
    await cluster.waitForLag('periods');
    await queue.setSchedule({ id: 'bill', everyMs: HOUR_MS, value: 'changed' });
    await cluster.advanceTime(HOUR_MS);
    await until(() => seen.length === 2);
    expect(seen.map(({ schedule }) => schedule)).toEqual([
      { id: 'bill', previousTickAt: undefined, tickAt: nextAt },
      { id: 'bill', previousTickAt: nextAt, tickAt: new Date(+nextAt! + 3 * HOUR_MS) },
    ]);
  });

  test('goes on while its last job is postponed', async (t) => {
    const queue = await open(t, 'postponed');
    const later = new RetryJobError('Too many requests', { delayMs: DAY_MS, countsAsAttempt: false });
    await work(t, 'postponed', () => Promise.reject(later));
    await queue.setSchedule({ id: 'sync', everyMs: HOUR_MS });
    await cluster.advanceTime(HOUR_MS);
    await until(async () => (await queue.counts('postponed')).retrying === 1);
    expect(await queue.schedules()).toMatchObject([{ isWaiting: false }]);
    await cluster.advanceTime(HOUR_MS);
    expect(await valuesIn('postponed')).toHaveLength(2);
  });

  test('is replaced by a changed one, and ends when it is removed', async (t) => {
    const queue = await open(t, 'changed');
    await work(t, 'changed');
    const { nextAt } = await queue.setSchedule({ id: 'sync', everyMs: HOUR_MS, value: 'old' });
    expect(await queue.setSchedule({ id: 'sync', everyMs: HOUR_MS, value: 'new' })).toMatchObject({ nextAt });
    await cluster.advanceTime(HOUR_MS);
    await queue.setSchedule({ id: 'sync', everyMs: DAY_MS, value: 'daily' });
    await cluster.advanceTime(2 * HOUR_MS);
    expect(await valuesIn('changed')).toEqual(['new']);
    expect([await queue.removeSchedule('sync'), await queue.removeSchedule('sync')]).toEqual([true, false]);
    await cluster.advanceTime(DAY_MS);
    expect([await valuesIn('changed'), await queue.schedules()]).toEqual([['new'], []]);
  });

  test('by cron runs once a day through both changes of daylight saving time', async (t) => {
    await using own = await startCluster({ brokers: 1 });
    const options = { brokers: own.brokers, topic: 'nightly' };
    const queue = await openQueue(options);
    t.onTestFinished(queue.close);
    const seen: Job[] = [];
    const worker = await startWorker({ ...options, group: 'nightly' }, (job) => seen.push(job));
    let skippedMs = 0;
    const skipTo = async (timeMs: number) => {
      const byMs = timeMs - Date.now() - skippedMs;
      skippedMs += byMs;
      await own.advanceTime(byMs);
    };
    // A year in which Berlin changes its clocks on 28 March and 31 October.
    const year = [2027, 2032, 2038, 2049].find((each) => Date.UTC(each, 2, 25) > Date.now());
    for (const from of ['03-27', '10-30']) {
      const startMs = Date.parse(`${year}-${from}T00:00Z`);
      await skipTo(startMs);
      await queue.setSchedule({ id: 'report', cron: '30 2 * * *', timeZone: 'Europe/Berlin' });
      for (const hours of [2, 24.75, 25.25, 26, 48.75, 50]) await skipTo(startMs + hours * HOUR_MS);
      await queue.removeSchedule('report');
    }
    await own.waitForLag('nightly');
    await worker.stop();
    expect(ticksOf(seen)).toEqual([
      '03-27T01:30',
      '03-28T01:00',
      '03-29T00:30',
      '10-30T00:30',
      '10-31T00:30',
      '11-01T01:30',
    ]);
  });

  test("with BullMQ's further arguments is rejected, instead of running in UTC", async (t) => {
    const setSchedule = (await open(t, 'malformed')).setSchedule as (...all: object[]) => Promise<unknown>;
    await expect(setSchedule({ id: 'a', cron: '@daily' }, { tz: 'Europe/Berlin' })).rejects.toThrow('one argument');
  });

  test.for<[object, string]>([
    [{ every: 5000 }, 'Flotilla has everyMs for that'],
    [{}, 'either everyMs or cron'],
    [{ everyMs: 10 }, 'an integer from 1000'],
    [{ cron: '* * * * * * * *' }, 'must be a cron expression'],
    [{ cron: '@daily', timeZone: 'Berlin' }, 'must name a time zone'],
    [{ cron: '@daily', value: 'x'.repeat(70_000) }, 'at most 65536 bytes'],
    [{ cron: '@daily', value: 'x'.repeat(5_000_000) }, 'at most 65536 bytes'],
    [{ cron: '@daily', headers: { ['x'.repeat(40_000)]: '' } }, 'at most 32767 bytes'],
  ])('that is malformed gets a TypeError (%#)', async ([fields, message], t) => {
    const error = await (await open(t, 'malformed')).setSchedule({ id: 'a', ...fields } as NewSchedule).catch((e) => e);
    expect(error).toMatchObject({ name: 'TypeError', message: expect.stringContaining(message) });
  });
});
