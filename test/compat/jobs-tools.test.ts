/** Single jobs in the command line and its client. */

import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { describeGroup } from '../../src/client/admin/groups.ts';
import { sharePositions } from '../../src/client/admin/share-offsets.ts';
import { appendLetters } from '../../src/client/operations/dead-letters/append-letters.ts';
import { letterOf, readWhole } from '../../src/client/operations/dead-letters/read-letters.ts';
import { resendDeadLetters } from '../../src/client/operations/dead-letters/resend.ts';
import { resendLetter } from '../../src/client/operations/dead-letters/resend-letter.ts';
import { askJobs, openJobGroup } from '../../src/client/operations/jobs/ask-jobs.ts';
import type { Selection } from '../../src/client/operations/jobs/dead-jobs.ts';
import { describeJob } from '../../src/client/operations/jobs/describe-job.ts';
import { handleDeadJobs } from '../../src/client/operations/jobs/handle-dead-jobs.ts';
import type { Place, StateWithList } from '../../src/client/operations/jobs/job.ts';
import { type JobFilter, NO_REASON } from '../../src/client/operations/jobs/job-filter.ts';
import { type JobPage, listJobs } from '../../src/client/operations/jobs/list-jobs.ts';
import { markLetters } from '../../src/client/operations/jobs/mark-letters.ts';
import { partitionForKey } from '../../src/client/partition-for-key.ts';
import { deleteRecords } from '../../src/client/topics.ts';
import { DEAD_LETTER_HEADER } from '../../src/kafka-protocol/dead-letter-headers.ts';
import { jobsApi } from '../../src/kafka-protocol/jobs-api.ts';
import { createAclsApi } from '../../src/kafka-protocol/messages/create-acls.ts';
import type { Handler } from '../../src/queue/queue.d.cts';
import { openQueue, RejectJobError, RetryJobError } from '../../src/queue/queue.ts';
import { builtFile } from '../support/build.ts';
import { startMailer } from '../support/queue-workers.ts';
import { clusterForTest, valuesIn } from '../support/testing-package.ts';

const DLQ = 'dlq.mailer';
const EMAILS = { topic: 'emails', partition: 0 };
const { signal } = new AbortController();

async function queueWith(handler: Handler, options: Parameters<typeof clusterForTest>[0] = {}, partitions = 1) {
  const cluster = await clusterForTest({ brokers: 1, ...options });
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 60 });
  onTestFinished(() => client.close());
  const queue = await openQueue({ brokers: cluster.brokers, topic: 'emails', partitions });
  onTestFinished(() => queue.close());
  const worker = await startMailer(cluster, { concurrency: 10 }, handler);
  const group = () => openJobGroup(client, 'mailer');
  const list = async (state: StateWithList, limit = 100, from?: Place) =>
    listJobs(client, await group(), { state, limit, from, signal });
  const letterAt = async (offset: number) => {
    for await (const { records } of readWhole(client, { topic: DLQ, partition: 0, from: offset, to: offset + 1 }))
      return records[0]!;
    throw new Error(`There is no letter at ${offset}`);
  };
  return {
    cluster,
    client,
    queue,
    worker,
    list,
    find: async (state: StateWithList, filter: JobFilter, limit = 100, from?: Place) =>
      listJobs(client, await group(), { state, limit, from, filter, signal }),
    dead: async () => (await list('dead')).jobs.map(({ offset }) => offset),
    finish: (lag = 0) => cluster.waitForLag('mailer', lag, { timeout: '60s' }),
    describe: async (offset: number) => describeJob(client, await group(), { ...EMAILS, offset }, signal),
    handle: async (how: 'retried' | 'discarded', selection: Selection = {}) =>
      handleDeadJobs(client, await group(), { how, selection, isDryRun: false, signal }),
    resend: () => resendDeadLetters(client, 'mailer', { isDryRun: false, signal }),
    letterAt,
    resendOne: async (offset: number) =>
      resendLetter(client, { record: await letterAt(offset), fromTopic: DLQ, toTopic: 'emails', signal }),
    flotilla: (words: string) =>
      new Promise<string>((resolve) =>
        execFile(builtFile('flotilla.cjs'), [...words.split(' '), '-b', cluster.bootstrapServers], (error, out, err) =>
          resolve(`${out}${err}exit ${error?.code ?? 0}`),
        ),
      ),
  };
}

/** Rejects each job with its value as the reason, until `isDown` is false. */
function outage() {
  const server = { isDown: true, sent: [] as string[] };
  const handler: Handler = ({ value, attempt }) => {
    if (server.isDown) throw new RejectJobError(`${value}`);
    server.sent.push(`${value} ${attempt}`);
  };
  return { server, handler };
}

const jobs = (...values: readonly string[]) => values.map((value, at) => ({ key: `key ${at % 2}`, value }));

test('each state of a job is told apart, and its texts stay text', async () => {
  const slow = new EventEmitter();
  const { queue, list, describe, flotilla, finish } = await queueWith(async ({ value }) => {
    if (`${value}` === 'dead') throw new RejectJobError('No\u001b[2J\nmailbox');
    if (`${value}` === 'later') throw new RetryJobError('Rate limit', { delayMs: 3_600_000 });
    if (`${value}` === 'slow') await once(slow, 'end');
  });
  onTestFinished(() => void slow.emit('end'));
  const runAt = new Date(Date.now() + 86_400_000);
  await queue.add([...jobs('good', 'dead', 'later', 'slow'), { id: 'digest', value: 'tomorrow', runAt }]);
  await finish(2);
  await expect.poll(async () => (await list('retrying')).jobs).toHaveLength(1);
  expect(await Promise.all([0, 1, 2, 3, 4].map(describe))).toMatchObject([
    { state: 'finished', mayBeDead: false },
    { state: 'dead', attempts: 1, letter: { topic: DLQ, offset: 0 } },
    {
      state: 'retrying',
      attempts: 1,
      reason: expect.stringContaining('Rate limit'),
      nextMs: expect.closeTo(Date.now() + 3_600_000, -6),
    },
    { state: 'running', attempts: 1, memberId: expect.any(String) },
    { state: 'scheduled', attempts: 0, nextMs: runAt.getTime() },
  ]);
  await expect(describe(5)).rejects.toThrow('emails-0 ends before offset 5');
  expect((await list('running')).jobs).toMatchObject([{ offset: 3 }]);
  const [dead, shown, scheduled] = await Promise.all(
    ['list mailer --state dead', 'show mailer 1', 'list mailer --state scheduled --json'].map((words) =>
      flotilla(`jobs ${words}`),
    ),
  );
  expect(dead).toMatch(/REASON\nemails-0@1 +key 1 +1 .*No\\x1b\[2J\\nmailbox\nexit 0/);
  expect(shown).toMatch(/dead in group mailer.*No\\x1b\[2J\\nmailbox.*Value +dead\n.*retry mailer emails-0@1 /s);
  expect(JSON.parse(scheduled!.split('\n')[0]!)).toMatchObject({ jobs: [{ offset: 4, id: 'digest' }], next: null });
});

test('the pages of a list have each job once, across partitions', async () => {
  const { queue, list, finish } = await queueWith(outage().handler, {}, 2);
  await queue.add(
    Array.from({ length: 14 }, (_, at) => ({ key: `${at}`, value: 'mail', delayMs: (at % 2) * 3_600_000 })),
  );
  await finish();
  for (const state of ['dead', 'scheduled'] as const) {
    const pages = [await list(state, 3)];
    while (pages.at(-1)!.next !== null) pages.push(await list(state, 3, pages.at(-1)!.next!));
    expect(pages.map((page) => page.jobs.length)).toEqual([3, 3, 1]);
    expect(pages.flatMap((page) => page.jobs)).toEqual((await list(state)).jobs);
  }
});

const offsetsIn = (page: JobPage): number[] => page.jobs.map(({ offset }) => offset);

test('each list is filtered by the whole key and the whole id', async () => {
  const slow = new EventEmitter();
  const { queue, list, find, flotilla } = await queueWith(async ({ value }) => {
    if (`${value}` === 'dead') throw new RejectJobError('No mailbox');
    if (`${value}` === 'retrying') throw new RetryJobError('Busy', { delayMs: 3_600_000 });
    await once(slow, 'end');
  });
  onTestFinished(() => void slow.emit('end'));
  // The keys differ only after the part that a list shows.
  const long = 'k'.repeat(600);
  const keys = [`${long}a`, `${long}b`, `${long}a`, null, `${long}a`];
  const states = ['dead', 'retrying', 'scheduled', 'running'] as const;
  for (const value of states)
    await queue.add(
      keys.map((key, at) => ({ key, value, id: `${value}-${at}`, delayMs: value === 'scheduled' ? 3_600_000 : 0 })),
    );
  for (const [at, state] of states.entries()) {
    await expect.poll(async () => (await list(state)).jobs, { timeout: 30_000 }).toHaveLength(5);
    const found = async (filter: JobFilter) =>
      offsetsIn(await find(state, filter))
        .map((offset) => offset - 5 * at)
        .sort();
    expect(await found({ key: `${long}a` }), state).toEqual([0, 2, 4]);
    expect(await found({ id: `${state}-3` }), state).toEqual([3]);
    for (const filter of [{ key: long }, { key: '' }, { id: state }, { key: `${long}a`, id: `${state}-1` }])
      expect(await found(filter), state).toEqual([]);
    const first = await find(state, { key: `${long}a` }, 1);
    const rest = await find(state, { key: `${long}a` }, 2, first.next!);
    expect([[...first.jobs, ...rest.jobs], rest.next]).toEqual([(await find(state, { key: `${long}a` })).jobs, null]);
  }
  expect(await flotilla('jobs list mailer --state retrying --id retrying-3')).toMatch(
    /REASON\nemails-0@8 [^\n]*\nexit 0/,
  );
  expect(await flotilla('jobs discard mailer --id dead-1 --execute')).toContain('Discarded 1 dead job');
  expect(await flotilla('jobs discard mailer --id dead-2 --all')).toMatch(/cannot be used with.*exit [12]/s);
});

test('scheduled jobs are filtered by their due time', async () => {
  const { queue, find, flotilla } = await queueWith(() => {});
  const nowMs = Date.now();
  const inHours = (hours: number): number => nowMs + hours * 3_600_000;
  await queue.add([5, 1, 3, 2].map((hours) => ({ value: 'mail', runAt: new Date(inHours(hours)) })));
  expect(offsetsIn(await find('scheduled', { dueFromMs: inHours(2), dueUntilMs: inHours(5) }))).toEqual([2, 3]);
  const list = (words: string) => flotilla(`jobs list mailer --state ${words}`);
  expect(await list('scheduled --due-until 90m')).toMatch(/DUE\nemails-0@1 [^\n]*\nexit 0/);
  expect(await list(`scheduled --due-from ${new Date(inHours(4)).toISOString()}`)).toMatch(
    /DUE\nemails-0@0 [^\n]*\nexit 0/,
  );
  expect(await list('scheduled --due-from 2h --due-until 1h')).toContain('--due-until must be after --due-from');
  expect(await list('dead --due-until 1h')).toContain('--due-until needs --state scheduled');
  expect(await list('running --reason 503')).toContain('--reason needs --state dead');
});

test('the jobs of a leader that skips the filters are not passed off as matches', async () => {
  const { client, queue, list, find } = await queueWith(() => {});
  await queue.add(jobs('a', 'b').map((job) => ({ ...job, delayMs: 3_600_000 })));
  const askLeader = client.askLeader.bind(client);
  const skipped = { key: null, id: null, dueFromMs: -1, dueUntilMs: -1 };
  vi.spyOn(client, 'askLeader').mockImplementation((topic, partition, request) =>
    askLeader(
      topic,
      partition,
      request.api.key === jobsApi.key
        ? { ...request, body: { ...(request.body as object), ...skipped } as never }
        : request,
    ),
  );
  expect(await list('scheduled')).toMatchObject({ jobs: [{}, {}], problems: [] });
  for (const filter of [{ key: 'key 0' }, { id: 'a' }, { dueFromMs: 0 }, { dueUntilMs: 0 }])
    expect(await find('scheduled', filter)).toMatchObject({
      jobs: [],
      problems: [expect.stringContaining('emails-0 cannot filter')],
    });
});

test('a reason is found in any case, or by its row among the failures', async () => {
  const { cluster, queue, find, finish } = await queueWith(outage().handler);
  await queue.add(jobs('Status 503 for order-1', 'Status 404 for order-2', 'Status 503 for order-3', 'Timeout'));
  await finish();
  const found = async (filter: JobFilter) => offsetsIn(await find('dead', filter)).sort();
  expect(await found({ reason: 'tIMEOUT' })).toEqual([3]);
  expect(await found({ reasonLike: 'Status 503 for order-3' })).toEqual([0, 2]);
  const letter = (await cluster.records(DLQ)).find(({ value }) => value === 'Timeout')!;
  const { [DEAD_LETTER_HEADER.reason]: _, ...headers } = letter.headers;
  await cluster.produce(DLQ, [{ ...letter, value: 'of a worker that gives no reasons', headers }]);
  expect((await find('dead', { reasonLike: NO_REASON })).jobs).toMatchObject([{ letter: { offset: 4 } }]);
});

test('dead jobs are chosen by offset, key or reason, and neither a retry nor a resend repeats the other', async () => {
  const { server, handler } = outage();
  const { cluster, client, queue, dead, describe, handle, resend, flotilla, finish } = await queueWith(handler);
  await queue.add(jobs('503 a', '503 b', '401 c', '401 d', '401 e', '404 f'));
  await finish();
  server.isDown = false;
  expect(await flotilla('jobs retry mailer --reason 503')).toMatch(/@0 .*@1 .*would retry 2 dead jobs/s);
  expect(await flotilla('jobs retry mailer 3 9 --execute')).toMatch(/Retried 1 dead job.*@9 is not among.*exit 1/s);
  await Promise.all([handle('retried', { reason: '503' }), handle('retried', { reason: '503' })]);
  expect(await handle('discarded', { key: 'key 0' })).toMatchObject({ jobs: 2, handledBefore: 1 });
  expect([await dead(), await sharePositions(client, 'mailer')]).toMatchObject([[5], [{ openDead: 1 }]]);
  expect(await resend()).toMatchObject({ records: 1, copies: 0, handled: 5 });
  expect(await handle('retried')).toMatchObject({ jobs: 0, rejected: 0 });
  await finish();
  expect(server.sent.sort()).toEqual(['401 d 1', '404 f 1', '503 a 1', '503 b 1']);
  expect(await valuesIn(cluster, 'emails')).toHaveLength(6);
  expect(await Promise.all([0, 2, 5].map(describe))).toMatchObject([
    { state: 'finished', round: 1 },
    { state: 'discarded', round: 0 },
    { state: 'finished', round: 1 },
  ]);
});

test('a run with the ends of its dry run leaves out the jobs that have died since', async () => {
  const { client, queue, dead, finish } = await queueWith(outage().handler);
  await queue.add(jobs('a', 'b'));
  await finish();
  const group = await openJobGroup(client, 'mailer');
  const request = { how: 'discarded', selection: {}, isDryRun: false, signal } as const;
  const { ends } = await handleDeadJobs(client, group, { ...request, isDryRun: true });
  await queue.add(jobs('c'));
  await finish();
  const ofAnotherTopic = { ...request, until: { ...ends, topicId: 'another' } };
  await expect(handleDeadJobs(client, group, ofAnotherTopic)).rejects.toThrow('is not the one');
  expect(await handleDeadJobs(client, group, { ...request, until: ends })).toMatchObject({ jobs: 2 });
  expect(await dead()).toEqual([2]);
});

test('a job that dies again is a new dead job, and a letter is checked against its record', async () => {
  const { cluster, client, queue, worker, list, dead, handle, resend, finish } = await queueWith(outage().handler);
  await queue.add(jobs('a', 'b'));
  await finish();
  const first = { jobs: [{ ...EMAILS, offset: 1, round: 0 }] };
  await handle('retried', first);
  await finish();
  expect(await handle('retried', first)).toMatchObject({ jobs: 0, handledBefore: 1 });
  expect((await list('dead')).jobs).toMatchObject([{ offset: 0 }, { offset: 1, round: 1 }]);
  const letters = await cluster.records(DLQ);
  expect(letters.map(({ headers }) => headers[DEAD_LETTER_HEADER.round])).toEqual([undefined, undefined, '1']);

  await cluster.produce(DLQ, [letters[0]!, { ...letters[2]!, value: 'forged' }]);
  await deleteRecords(client, [{ ...EMAILS, offset: 1 }]);
  expect(await dead()).toEqual([0, 1, 1]);
  expect((await handle('retried')).problems).toEqual([
    expect.stringMatching(/@0 is gone.*groups resend/),
    expect.stringMatching(/@1 is another record/),
  ]);
  await finish();
  await worker.stop();
  expect(await resend()).toMatchObject({ records: 3, copies: 2, handled: 2, duplicates: 1 });
  expect(await resend()).toMatchObject({ records: 0, skipped: 0 });
  expect(await valuesIn(cluster, 'emails')).toEqual(['b', 'a', 'forged']);
});

test('a single letter is resent once, also twice at a time or after a discard, and copied only if it is gone', async () => {
  const { server, handler } = outage();
  const { cluster, client, queue, describe, handle, resend, resendOne, finish } = await queueWith(handler);
  await queue.add(jobs('gone', 'kept', 'other', 'discarded'));
  await finish();
  server.isDown = false;
  await deleteRecords(client, [{ ...EMAILS, offset: 1 }]);
  await handle('discarded', { reason: 'discarded' });
  await Promise.allSettled([0, 0, 1, 1, 3, 3].map(resendOne));
  for (const offset of [0, 1, 3]) await expect(resendOne(offset)).rejects.toThrow('has been handled already');
  expect(await sharePositions(client, 'mailer')).toMatchObject([{ openDead: 1 }]);
  expect(await resend()).toMatchObject({ records: 1, copies: 0, handled: 3 });
  await finish();
  expect(server.sent.sort()).toEqual(['discarded 1', 'gone 1', 'kept 1', 'other 1']);
  expect(await valuesIn(cluster, 'emails')).toEqual(['kept', 'other', 'discarded', 'gone']);
  expect(await describe(0)).toMatchObject({ state: 'resent' });
});

test('the consumer group of earlier resends becomes marks, and an interrupted one is finished', async () => {
  const { server, handler } = outage();
  const { client, queue, list, handle, resend, letterAt, finish } = await queueWith(handler);
  await queue.add(jobs('marked', 'unmarked'));
  await finish();
  const mark = async (offset: number) =>
    markLetters(client, 'mailer', [letterOf(await letterAt(offset), 'mailer')!], { how: 'resent', isDryRun: false });
  server.isDown = false;
  await mark(0);
  await appendLetters(client, 'mailer', { isDryRun: false, signal });
  await finish();
  server.isDown = true;
  await queue.add(jobs('interrupted'));
  await finish();
  await mark(2);
  server.isDown = false;
  expect(await handle('retried')).toMatchObject({ jobs: 0 });
  expect(await describeGroup(client, 'mailer.resent-dead-letters')).toMatchObject({ state: 'Dead' });
  expect(await list('dead')).toMatchObject({ jobs: [], problems: [expect.stringContaining('1 further job')] });
  expect(await resend()).toMatchObject({ records: 1, copies: 0, handled: 2 });
  await finish();
  expect(server.sent.sort()).toEqual(['interrupted 1', 'marked 1', 'unmarked 1']);
});

test('in an ordered group, only a forced retry undoes a later job of its key', async () => {
  const { server, handler } = outage();
  const { cluster, client, queue, worker, dead, handle, resend, flotilla, finish } = await queueWith(handler);
  await worker.stop();
  await startMailer(cluster, { orderByKey: true }, handler);
  const add = (...values: string[]) => queue.add(values.map((value) => ({ key: value[0]!, value })));
  await add('gone paid', 'a paid', 'b paid', 'b refunded', 'c paid', 'd paid');
  await finish();
  server.isDown = false;
  await add('a refunded');
  await queue.add({ key: 'c', value: 'c tomorrow', delayMs: 86_400_000 });
  await finish();
  await deleteRecords(client, [{ ...EMAILS, offset: 1 }]);
  await queue.pause('mailer');
  await add('d refunded');
  const { problems } = await resend();
  expect(problems).toEqual([expect.stringMatching(/@1 could undo/), expect.stringMatching(/@0 is gone.*could undo/)]);
  await queue.resume('mailer');
  await finish();
  const ranOf = (key: string) => server.sent.filter((each) => each[0] === key).join();
  expect([...'abcd'].map(ranOf)).toEqual([
    'a refunded 1',
    'b paid 1,b refunded 1',
    'c paid 1',
    'd paid 1,d refunded 1',
  ]);
  expect([(await handle('retried')).jobs, await dead()]).toEqual([0, [0, 1]]);
  expect(await flotilla('jobs retry mailer 1 --force --execute')).toContain('Retried 1 dead job');
  expect(await flotilla('groups resend mailer --force --execute')).toContain('1 record went to the end of emails');
});

test('a retry does not undo a later job that new partitions have taken elsewhere', async () => {
  const { server, handler } = outage();
  const { cluster, worker, flotilla, finish, handle } = await queueWith(handler);
  await worker.stop();
  const ordered = await startMailer(cluster, { orderByKey: true }, handler);
  const [overtaken, alone] = [...'abcdefgh'].filter((key) => partitionForKey(Buffer.from(key), 2) === 1);
  await cluster.produce(
    'emails',
    [overtaken, alone].map((key) => ({ key, value: `${key} paid` })),
  );
  await finish();
  await ordered.stop();
  await flotilla('topics alter emails --partitions 2');
  server.isDown = false;
  await startMailer(cluster, { orderByKey: true }, handler);
  await cluster.produce('emails', [{ key: overtaken, value: 'refunded', partition: 1 }]);
  await expect.poll(() => server.sent, { timeout: 30_000 }).toEqual(['refunded 1']);
  expect(await handle('retried')).toMatchObject({ jobs: 1, problems: [expect.stringMatching(/@0 could undo/)] });
});

test('retries leave room for new jobs, and a retried job that is deleted is dead again', async () => {
  const properties = { 'group.share.partition.max.waiting.records': 4 };
  const { client, queue, worker, dead, handle, finish } = await queueWith(outage().handler, { properties });
  await queue.add(jobs('a', 'b', 'c'));
  await finish();
  await worker.stop();
  const { jobs: count, problems } = await handle('retried');
  expect([count, problems, await dead()]).toEqual([2, [expect.stringContaining('too many unfinished')], [2]]);
  await deleteRecords(client, [{ ...EMAILS, offset: 3 }]);
  expect(await dead()).toEqual([0, 1, 2]);
});

test('content and changes need Read', async () => {
  const properties = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  };
  const lines: string[] = [];
  const handler: Handler = ({ value }) => {
    throw `${value}` === 'later' ? new RetryJobError('Busy', { delayMs: 3_600_000 }) : new RejectJobError('No');
  };
  const log = (line: string) => void lines.push(line);
  const { client, queue, worker, list, find, handle, resend, finish } = await queueWith(handler, { properties, log });
  await queue.add(jobs('a', 'b', 'later'));
  await finish(1);
  await worker.stop();
  await handle('discarded', { key: 'key 0' });
  await expect.poll(() => lines.join()).toContain('Changed jobs');
  const write = { resourceType: 2, resourceName: 'emails', principal: 'User:*', host: '*', operation: 4 };
  await client.ask({ api: createAclsApi, body: { creations: [{ ...write, permissionType: 3 }] } });
  expect((await list('retrying')).jobs).toMatchObject([{ offset: 2, attempts: 1, reason: null, content: null }]);
  for (const filter of [{ key: 'key 0' }, { id: 'a' }])
    await expect(find('retrying', filter)).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
  expect(await find('scheduled', { dueFromMs: 0 })).toMatchObject({ problems: [] });
  await expect(handle('retried')).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
  await expect(resend()).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
});

test('malformed requests are rejected with the name of the field', async () => {
  const { client, flotilla } = await queueWith(() => undefined);
  const letter = { offset: 0, round: 0, timestamp: 0, checksum: -1 };
  for (const [request, message] of [
    [{ action: 'list', state: 'running', limit: 501 }, 'Limit must be'],
    [{ action: 'list', state: 'dead', limit: 1 }, 'State must be'],
    [{ action: 'list', state: 'running', limit: 1, dueUntilMs: 1 }, 'need the state scheduled'],
    [{ action: 'describe', offset: -1 }, 'Offset'],
    [{ action: 'mark', how: 'retried', letters: [letter, letter] }, 'must ascend'],
    [{ action: 'mark', how: 'lost', letters: [letter] }, 'How must be'],
    [{ action: 'check', letters: [{ ...letter, round: -1 }] }, 'a round from 0'],
    [{ action: 'copy', letters: [letter] }, 'Records must have one entry'],
  ] as const)
    await expect(askJobs(client, EMAILS, { groupId: 'mailer', ...request })).rejects.toThrow(message);
  const [unchosen, hint] = await Promise.all([flotilla('jobs discard mailer --execute'), flotilla('queues')]);
  expect([unchosen, hint]).toEqual([
    expect.stringContaining('or with --all'),
    expect.stringContaining('flotilla jobs'),
  ]);
});

test('schedules are listed and deleted, and a wrong name deletes nothing', async () => {
  const { queue, flotilla } = await queueWith(() => {});
  await queue.setSchedule({ id: 'sync', everyMs: 5_400_000 });
  await queue.setSchedule({ id: 'report', cron: '30 2 1 1 *', timeZone: 'Europe/Berlin' });
  const [listed, wrongId, wrongTopic] = await Promise.all(
    ['list emails', 'delete emails sync snyc --yes', 'list email'].map((words) => flotilla(`schedules ${words}`)),
  );
  expect(listed).toMatch(/^report +30 2 1 1 \* \(Europe\/Berlin\) .*\nsync +every 90 min .*\nexit 0$/m);
  expect(wrongId).toMatch(/has no schedule snyc.*Nothing was deleted.*exit 1$/s);
  expect(wrongTopic).toMatch(/Topic email does not exist.*exit 1$/s);
  expect(await flotilla('schedules delete emails sync --yes')).toBe('Deleted sync\nexit 0');
  expect(await queue.schedules()).toMatchObject([{ id: 'report' }]);
});
