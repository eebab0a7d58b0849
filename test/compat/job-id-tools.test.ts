/** Getting, cancelling and replacing a job by its id in the command line, and priorities there. */
import { EventEmitter, once } from 'node:events';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { planReplacement, replaceJob } from '../../src/client/operations/jobs/replace-job.ts';
import { openQueue, RetryJobError } from '../../src/queue/queue.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { startMailer } from '../support/queue-workers.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';

const HOUR_MS = 3_600_000;
const SOON = { timeout: 30_000 };
let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, {});
});
afterAll(() => cluster.close());

const flotilla = async (line: string) => (await runFlotilla(cluster, ...line.split(' '))).output;
const json = (line: string) => flotillaJson(cluster, ...line.split(' '));

async function open(topic: string, partitions = 1) {
  const brokers = cluster.bootstrap;
  const queue = await openQueue({ brokers, topic, partitions });
  onTestFinished(queue.close);
  const client = createClient({ bootstrapServer: parseEndpoints(brokers.join()), timeout: 30 });
  onTestFinished(() => client.close());
  const ran: string[] = [];
  const slow = new EventEmitter();
  async function work(): Promise<void> {
    await startMailer({ brokers }, { topic, group: topic, concurrency: 5 }, async ({ value }) => {
      ran.push(`${value}`);
      if (`${value}` === 'busy') throw new RetryJobError('Busy', { delayMs: HOUR_MS });
      if (`${value}` === 'slow') await once(slow, 'end');
    });
    onTestFinished(() => void slow.emit('end'));
  }
  const plan = (id: string, change: Parameters<typeof planReplacement>[2] = { due: Date.now() }) =>
    planReplacement(client, { topic, id, key: null }, change);
  return { queue, ran, work, plan, endSlow: () => slow.emit('end') };
}

test('a waiting job is shown before any worker, and only the job that was shown is cancelled', async () => {
  const { queue, work, ran } = await open('mail');
  const job = { id: 'a\u001b[2J', key: 'ada', value: 'first', priority: 'high' } as const;
  const name = `mail ${job.id} --key ada`;
  await queue.add(job);
  const shown = await flotilla(`jobs get ${name}`);
  expect(shown).toMatch(/^mail-0@0 +waiting\n.*Priority +high.*Value +first/s);
  expect(shown).not.toContain('\u001b');
  await expect(flotilla(`jobs get mail ${job.id}`)).rejects.toThrow('--key');
  await expect(flotilla(`jobs get ${name} --group nobody`)).rejects.toThrow('Group nobody does not exist');
  expect(await flotilla(`jobs cancel ${name}`)).toContain('Add --offset 0 --execute');
  await expect(flotilla(`jobs cancel ${name} --execute`)).rejects.toThrow('requires --offset');

  await queue.add({ ...job, value: 'second', replace: true });
  for (const verb of ['cancel', 'replace --now'])
    await expect(flotilla(`jobs ${verb} ${name} --offset 0 --execute`)).rejects.toThrow('belongs to job mail-0@1');
  expect(await json(`jobs cancel ${name} --offset 1 --execute`)).toMatchObject({ outcome: 'cancelled', isDone: true });
  await expect(flotilla(`jobs cancel ${name} --offset 1 --execute`)).rejects.toThrow('1 is cancelled already');
  await expect(flotilla('jobs cancel mail mail-0@1')).rejects.toThrow('not its name');
  await queue.add({ value: 'last' });
  await work();
  await expect.poll(() => ran, SOON).toEqual(['last']);
  expect(await flotilla('jobs show mail 1')).toMatch(/cancelled in group mail.*Priority +high/s);
  expect(await json('jobs show mail 1')).toMatchObject({ state: 'cancelled', priority: 'high' });
});

test("a replacement keeps what is not given, also the id's window", async () => {
  const { queue, work, ran } = await open('moves', 3);
  const runAt = new Date(Date.now() + HOUR_MS);
  const content = { key: 'ada', headers: { trace: ['1', '2'] }, attempts: 7 };
  await queue.add({ id: 'a', value: 'old', runAt, priority: 'low', idWindowMs: HOUR_MS, ...content });
  const get = () => queue.get('a', { key: 'ada' });
  const before = (await get())!;
  const replace = (words: string) => flotilla(`jobs replace moves a --key ada ${words}`);
  expect(await replace('--value new')).toMatch(/New value +new.*Add --offset 0 --execute/s);
  await expect(replace('--delay 999d --offset 0 --execute')).rejects.toThrow('delayed.delivery.max.ms');
  await expect(replace('--now --delay 1h')).rejects.toThrow('cannot be used with');
  expect(await replace('--value new --offset 0 --execute')).toMatch(/@0 with moves-\d@1\./);
  expect(await get()).toMatchObject({ state: 'scheduled', runAt, priority: 'low', value: Buffer.from('new') });
  expect((await get())!.headers).toEqual(before.headers);
  await replace('--priority normal --delay 2h --offset 1 --execute');
  expect(await json('jobs get moves a --key ada')).toMatchObject({
    priority: 'normal',
    nextMs: expect.closeTo(Date.now() + 2 * HOUR_MS, -5),
  });
  await replace('--now --offset 2 --execute');
  await work();
  await expect.poll(async () => (await get())?.state, SOON).toBe('finished');
  await expect(replace('--now --offset 3 --execute')).rejects.toThrow('is dead or has finished. Nothing was changed');
  expect(ran).toEqual(['new']);
});

test('a job that starts, finishes or is replaced at the last moment does not run twice', async () => {
  const { queue, work, ran, plan } = await open('races');
  await queue.add(['slow', 'quick', 'taken'].map((id) => ({ id, value: id })));
  const [slow, quick, taken] = await Promise.all([plan('slow'), plan('quick'), plan('taken')]);
  await queue.add({ id: 'taken', value: 'newer', delayMs: HOUR_MS, replace: true });
  await work();
  await expect.poll(async () => [ran.length, await queue.get('quick')], SOON).toEqual([2, undefined]);
  await expect(flotilla('jobs replace races slow --now --offset 0 --execute')).rejects.toThrow('a second time');
  await expect(replaceJob(slow)).rejects.toThrow('has just started');
  await expect(replaceJob(quick)).rejects.toThrow('has just started');
  await expect(replaceJob(taken)).rejects.toThrow('belongs to job races-0@3');
  expect(await queue.get('taken')).toMatchObject({ offset: 3, state: 'scheduled' });
  expect(await queue.add({ value: 'next' })).toMatchObject({ offset: 4 });
});

test('a successor can be replaced, and a job in a backoff keeps its time', async () => {
  const { queue, work, ran, endSlow } = await open('chains');
  await queue.add(['slow', 'busy'].map((id) => ({ id, value: id })));
  await work();
  await expect.poll(async () => (await queue.get('busy'))?.state, SOON).toBe('retrying');
  const { nextAt } = (await queue.get('busy'))!;
  await queue.add({ id: 'slow', value: 'successor' });
  for (const words of ['cancel chains slow', 'replace chains slow --now'])
    expect(await flotilla(`jobs ${words}`)).toMatch(/Waits for +chains-0@0.*also cancels job chains-0@0/s);
  await expect(flotilla('jobs cancel chains slow --offset 0 --execute')).rejects.toThrow('chains-0@2 cancels both');
  expect(await flotilla('jobs replace chains slow --value changed --offset 2 --execute')).toContain(
    'waits for a running',
  );
  await flotilla('jobs replace chains busy --priority high --offset 1 --execute');
  expect((await queue.get('busy'))!.nextAt!.getTime()).toBeCloseTo(nextAt!.getTime(), -3);
  endSlow();
  await expect.poll(() => ran.toSorted(), SOON).toEqual(['busy', 'changed', 'slow']);
});

test('a running job that is cancelled is shown as such', async () => {
  const { queue, work, ran } = await open('stops');
  await queue.add({ id: 'slow', value: 'slow' });
  await work();
  await expect.poll(() => ran, SOON).toEqual(['slow']);
  await flotilla('jobs cancel stops slow --offset 0 --execute');
  expect(await flotilla('jobs get stops slow')).toContain('running, and cancelled');
  await expect(flotilla('jobs cancel stops slow')).rejects.toThrow('cancelled already');
});

test('a job with a binary key is found, and a dry run points out a past time and broken JSON', async () => {
  const { queue } = await open('bytes');
  await queue.add({ id: 'a', key: Buffer.of(0, 255), data: { a: 1 } });
  const replace = 'jobs replace bytes a --key-hex 0x00ff';
  expect(await flotilla(`${replace} --run-at 2020-01-01T00:00Z --value {a:2`)).toMatch(/has passed.*new one is not/s);
  expect(await flotilla(`${replace} --now --value {}`)).not.toMatch(/has passed|is not/);
  expect(await json(`${replace} --priority low --offset 0 --execute`)).toMatchObject({
    replacement: { offset: 1, priority: 'low' },
  });
  await expect(flotilla(`${replace} --now --offset 0`)).rejects.toThrow('jobs get bytes a --key-hex 00ff');
});

test('a job stays if the topic rejects its replacement', async () => {
  const { queue, plan } = await open('strict');
  await queue.add({ id: 'a', value: 'small' });
  const large = await plan('a', { value: Buffer.alloc(5000) });
  await flotilla('topics alter strict max.message.bytes=1000');
  await expect(replaceJob(large)).rejects.toThrow(/large/i);
  expect(await queue.get('a')).toMatchObject({ offset: 0, state: 'waiting' });
});

test('produce gives its records a priority', async () => {
  const { queue, work, ran } = await open('urgent');
  await queue.add({ value: 'usual' });
  await runFlotilla(cluster, 'produce', 'urgent', import.meta.filename, '--input', 'whole', '--priority', 'high');
  await work();
  await expect.poll(() => ran.length, SOON).toBe(2);
  expect(await json('jobs show urgent 1')).toMatchObject({ priority: 'high' });
});
