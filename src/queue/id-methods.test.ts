import { describe, expect, test } from 'vitest';
import { queueCluster } from '../../test/support/queue-cluster.ts';
import { until } from '../../test/support/until.ts';
import { setPartitionCount } from '../client/topics.ts';

const HOUR_MS = 3_600_000;
const NO_JOBS = { waiting: 0, running: 0, retrying: 0, scheduled: 0, dead: 0 };
const { cluster, client, open, work } = queueCluster({ 'max.job.ids': 2_000 });

/** The first job runs until it is let go, and then does what it is told. */
async function runFirst(topic: string, options = {}) {
  const first = Promise.withResolvers<void>();
  const { values } = await work(topic, { concurrency: 5, backoffMs: 0, ...options }, ({ offset, attempt }) =>
    offset === 0 && attempt === 1 ? first.promise : undefined,
  );
  await until(() => values.length === 1);
  return { values, ...first };
}

describe('get', () => {
  test('follows a job through its states', async () => {
    const queue = await open<{ to: string }>('states', { partitions: 3 });
    const name = { key: 'ada' };
    const job = { ...name, id: 'a', data: { to: 'Ada' }, priority: 'high', idWindowMs: 9 * HOUR_MS } as const;
    const { partition, offset } = await queue.add({ ...job, delayMs: HOUR_MS });
    const found = await queue.get('a', name);
    expect(found).toMatchObject({ id: 'a', partition, offset, state: 'scheduled', attempts: 0, priority: 'high' });
    expect([found?.data.to, found?.nextAt]).toEqual(['Ada', found?.runAt]);
    expect([await queue.get('a'), await queue.get('b', name)]).toEqual([undefined, undefined]);
    const stateOf = async () => (await queue.get('a', name))?.state;
    await cluster().advanceTime('1h');
    expect(await stateOf()).toBe('waiting');
    const attempt = Promise.withResolvers<void>();
    const { values } = await work(
      'states',
      { backoffMs: HOUR_MS },
      (running) => running.attempt === 1 && attempt.promise,
    );
    await expect.poll(() => values.length, { timeout: 10_000 }).toBe(1);
    expect(await stateOf()).toBe('running');
    attempt.reject(new Error('Later'));
    await expect.poll(stateOf).toBe('retrying');
    expect(await queue.get('a', { ...name, group: 'other' })).toMatchObject({ state: 'waiting' });
    await cluster().advanceTime('2h');
    await expect.poll(stateOf, { timeout: 10_000 }).toBe('finished');
    expect(await queue.cancel('a', name)).toBe('not-found');
    await cluster().advanceTime('7h');
    expect(await stateOf()).toBeUndefined();
  });

  test('and cancel name a wrong argument', async () => {
    const { get, cancel } = await open('wrong');
    await expect(get(7 as never)).rejects.toThrow('The id must be a string');
    await expect(get('a', 'mailer' as never)).rejects.toThrow('must be an object');
    await expect(cancel('a', { keys: 'a' } as never)).rejects.toThrow('Unknown option keys');
    await expect(cancel('a', { offset: -1 })).rejects.toThrow('offset');
    expect(await Promise.all(['a', 'b'].map(cancel as never))).toEqual(['not-found', 'not-found']);
  });
});

describe('a cancelled job', () => {
  test('leaves the counts at once, and starts in no group, not even a later one', async () => {
    const queue = await open('cancelled');
    const { values, worker } = await work('cancelled');
    await queue.add({ value: 'first' });
    await cluster().waitForLag('cancelled');
    await worker.stop();
    const delays = [0, 0, HOUR_MS, HOUR_MS];
    await queue.add(delays.map((delayMs, at) => ({ id: `${at}`, value: `${at}`, delayMs })));
    await expect.poll(() => queue.counts('cancelled')).toMatchObject({ waiting: 2, scheduled: 2 });
    expect([await queue.cancel('0'), await queue.cancel('2')]).toEqual(['cancelled', 'cancelled']);
    expect(await queue.counts('cancelled')).toMatchObject({ waiting: 1, scheduled: 1 });
    expect([await queue.get('2'), await queue.cancel('2')]).toEqual([undefined, 'not-found']);
    await cluster().advanceTime('1h');
    for (const group of ['cancelled', 'cancelled-later']) {
      const later = await work('cancelled', { group });
      await cluster().waitForLag(group);
      expect([...later.values, ...(group === 'cancelled' ? values : [])].sort()).toEqual(['1', '3', 'first']);
      expect(await queue.counts(group)).toMatchObject(NO_JOBS);
    }
  });

  test.each([10, 1])(
    'that is running is reported, and with %i attempts gets no retry and no letter',
    async (attempts) => {
      const topic = `running-${attempts}`;
      const queue = await open(topic);
      const { offset } = await queue.add({ id: 'a', value: 'old' });
      const { values, reject } = await runFirst(topic, { attempts });
      expect(await queue.cancel('a')).toBe('running');
      expect(await queue.add({ id: 'a', value: 'new' })).toMatchObject({ isDuplicate: false, followsRunningJob: true });
      reject(new Error('It fails'));
      await cluster().waitForLag(topic);
      expect([values, await queue.cancel('a', { offset })]).toEqual([['old', 'new'], 'not-found']);
      expect(await queue.counts(topic)).toMatchObject(NO_JOBS);
    },
  );

  test('frees its key during a backoff', async () => {
    const queue = await open('backoff');
    await queue.add([
      { id: 'a', key: 'k', value: 'fails' },
      { key: 'k', value: 'next' },
    ]);
    const { values, reject } = await runFirst('backoff', { orderByKey: true, backoffMs: HOUR_MS });
    reject(new Error('It fails'));
    await expect.poll(() => queue.counts('backoff')).toMatchObject({ retrying: 1 });
    expect(await queue.cancel('a', { key: 'k' })).toBe('cancelled');
    await until(() => values.length === 2);
  });

  test('is not found again by its offset, which hits no newer job', async () => {
    const queue = await open('repeated');
    const { offset } = await queue.add({ id: 'a', value: 'old', idWindowMs: HOUR_MS });
    await queue.cancel('a');
    expect(await queue.add({ id: 'a', value: 'new' })).toMatchObject({ isDuplicate: false });
    expect([await queue.cancel('a', { offset }), await queue.cancel('a', { offset: 9 })]).toEqual([
      'not-found',
      'not-found',
    ]);
    expect(`${(await queue.get('a'))?.value}`).toBe('new');
  });

  test('is reported to only one of many callers', async () => {
    const queues = await Promise.all([0, 1, 2, 3].map(() => open('callers')));
    await queues[0]!.add({ id: 'a', value: 'a' });
    const outcomes = await Promise.all(queues.map(({ cancel }) => cancel('a')));
    expect(outcomes.toSorted()).toEqual(['cancelled', 'not-found', 'not-found', 'not-found']);
  });

  test('is not counted before the first worker either', async () => {
    const queue = await open('unstarted');
    await queue.add([0, 0, HOUR_MS, HOUR_MS].map((delayMs, at) => ({ id: `${at}`, value: '', delayMs })));
    await Promise.all([queue.cancel('0'), queue.add({ id: '2', value: '', replace: true })]);
    expect(await queue.counts('unstarted')).toMatchObject({ waiting: 2, scheduled: 1 });
  });

  test('is the one of the calls before, even if nobody awaits them', async () => {
    const { add, cancel, get } = await open('unawaited');
    const calls = [add({ id: 'a', value: 'old' }), cancel('a'), get('a'), add({ id: 'a', value: 'new' }), get('a')];
    expect(await Promise.all(calls)).toMatchObject([
      { offset: 0 },
      'cancelled',
      undefined,
      { offset: 1 },
      { offset: 1 },
    ]);
  });

  test('stops counting against the limit on ids once its group has passed it', async () => {
    const queue = await open('many');
    await work('many', { concurrency: 100 });
    for (let round = 0; round < 12; round++) {
      const pair = (at: number) => [{ id: 'a', value: `${at}`, replace: true }, { value: 'between' }];
      await queue.add(Array.from({ length: 300 }, (_, at) => pair(at)).flat());
      await cluster().waitForLag('many');
    }
  });
});

describe('replace', () => {
  test('with a delay runs only the last of many calls', async () => {
    const queue = await open('debounced');
    const { values } = await work('debounced');
    const edit = (value: string) => queue.add({ id: 'page', value, delayMs: HOUR_MS, replace: true });
    await edit('first');
    const results = await Promise.all(Array.from({ length: 50 }, (_, at) => edit(`${at}`)));
    expect(results.filter(({ isDuplicate }) => isDuplicate)).toEqual([]);
    await expect.poll(() => queue.counts('debounced')).toMatchObject({ ...NO_JOBS, scheduled: 1 });
    await cluster().advanceTime('1h');
    await cluster().waitForLag('debounced');
    expect(values).toEqual(['49']);
  });

  test('of a running job takes its retries, and waits for it', async () => {
    const queue = await open('replaced');
    await queue.add({ id: 'a', value: 'old' });
    const { values, reject } = await runFirst('replaced');
    for (const value of ['middle', 'new'])
      expect(await queue.add({ id: 'a', value, replace: true })).toMatchObject({ followsRunningJob: true });
    await queue.add({ value: 'other' });
    await until(() => values.length > 1);
    reject(new Error('It fails'));
    await cluster().waitForLag('replaced');
    expect(values).toEqual(['old', 'other', 'new']);
  });

  test('keeps what the headers of a found job say, unless a field says otherwise', async () => {
    const queue = await open('moved');
    await queue.add({ id: 'a', value: 'a', delayMs: HOUR_MS, priority: 'high', attempts: 2, backoffMs: 5 });
    const { id, value, headers } = (await queue.get('a'))!;
    await queue.add({ id, value, headers, runAt: new Date(1), attempts: 3, replace: true });
    const moved = (await queue.get('a'))!;
    expect(moved).toMatchObject({ state: 'waiting', priority: 'high' });
    expect([`${moved.headers['flotilla-attempts']}`, `${moved.headers['flotilla-backoff-ms']}`]).toEqual(['3', '5']);
    await expect(queue.add({ id, replace: true } as never)).rejects.toThrow('A replacement needs the whole job');
  });

  test('is a duplicate of a job that has started within its window', async () => {
    const queue = await open('window');
    const job = { id: 'a', value: 'once', idWindowMs: HOUR_MS, replace: true };
    await queue.add(job);
    await runFirst('window');
    expect(await queue.add(job)).toEqual({ partition: 0, offset: 0, isDuplicate: true });
  });
});

test('a change during a running job gets one successor, which waits through its retries', async () => {
  const queue = await open('successor');
  await queue.add({ id: 'a', value: 'first' });
  const { values, reject } = await runFirst('successor');
  expect(await queue.add({ id: 'a', value: 'second' })).toMatchObject({ offset: 1, followsRunningJob: true });
  expect(await queue.add({ id: 'a', value: 'third' })).toMatchObject({ offset: 1, isDuplicate: true });
  await queue.add({ value: 'other' });
  await until(() => values.length > 1);
  reject(new Error('It fails'));
  await cluster().waitForLag('successor');
  expect(values).toEqual(['first', 'other', 'first', 'second']);
});

describe('more partitions', () => {
  test('are rejected while an id is taken, unless they are forced', async () => {
    const queue = await open('taken');
    await queue.add({ id: 'a', value: 'a' });
    await expect(setPartitionCount(client(), 'taken', 2)).rejects.toThrow('topics alter taken --partitions 2 --force');
    await setPartitionCount(client(), 'taken', 2, { isForced: true });
  });

  test('are rejected while an ordered group has unfinished jobs', async () => {
    const queue = await open('ordered');
    await queue.add({ key: 'k', value: 'a' });
    const { resolve } = await runFirst('ordered', { orderByKey: true });
    await expect(setPartitionCount(client(), 'ordered', 2)).rejects.toThrow('Group ordered is ordered by key');
    resolve();
    await cluster().waitForLag('ordered');
    await setPartitionCount(client(), 'ordered', 2);
  });

  test('get the ids of a queue that has not heard of them', async () => {
    const stale = await open('grown');
    await stale.add({ id: 'a', value: 'a' });
    await stale.cancel('a');
    await setPartitionCount(client(), 'grown', 4);
    const jobs = Array.from({ length: 20 }, (_, at) => ({ id: `${at}`, value: `${at}` }));
    const stored = await stale.add(jobs);
    expect(await (await open('grown')).add(jobs)).toEqual(stored.map((each) => ({ ...each, isDuplicate: true })));
    for (const { id } of jobs) expect(await stale.cancel(id)).toBe('cancelled');
  });
});
