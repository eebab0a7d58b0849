/** Share groups in the command line and its client. */

import { spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { PartitionRecovery } from '../../src/admin-api/recovery.ts';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { copyGroups } from '../../src/cli/repair/copy-groups.ts';
import { deleteGroup, describeGroup } from '../../src/client/admin/groups.ts';
import { compressorOf } from '../../src/client/compressor.ts';
import { alterConfigs } from '../../src/client/configs.ts';
import { appendLetters } from '../../src/client/operations/dead-letters/append-letters.ts';
import { resendDeadLetters } from '../../src/client/operations/dead-letters/resend.ts';
import { diagnoseCluster } from '../../src/client/operations/diagnose-cluster.ts';
import { rewindGroups } from '../../src/client/operations/group-rewind.ts';
import { applyReset, planReset } from '../../src/client/operations/reset-plan.ts';
import { Producer } from '../../src/client/producer.ts';
import { deleteRecords } from '../../src/client/topics.ts';
import { DEAD_LETTER_HEADER } from '../../src/kafka-protocol/dead-letter-headers.ts';
import { openQueue } from '../../src/queue/queue.ts';
import { builtFile } from '../support/build.ts';
import { startMailer } from '../support/queue-workers.ts';
import { clusterForTest, valuesIn } from '../support/testing-package.ts';

const DLQ = 'dlq.emails';

async function queueWith(values: readonly string[], configs: Record<string, string> = {}) {
  const cluster = await clusterForTest({ brokers: 1, topics: { emails: 1, other: 1 } });
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 60 });
  onTestFinished(() => client.close());
  const worker = await startMailer(cluster, { deadLetterTopic: DLQ, attempts: 2 });
  const changes = Object.entries(configs).map(([name, value]) => ({ name, value }));
  await alterConfigs(client, { kind: 'group', name: 'mailer' }, changes);
  const finish = (group = 'mailer') => cluster.waitForLag(group, 0, { timeout: '60s' });
  await cluster.produce(
    'emails',
    values.map((value) => ({ key: 'ada', value, headers: { trace: '7' } })),
  );
  await finish();
  const flotilla = (words: string, input = '') =>
    spawnSync(builtFile('flotilla.cjs'), [...words.split(' '), '--bootstrap-server', cluster.bootstrapServers], {
      encoding: 'utf8',
      input,
    });
  const groups = (words: string) => flotilla(`groups ${words}`);
  const resend = (isDryRun = false) =>
    resendDeadLetters(client, 'mailer', { isDryRun, signal: new AbortController().signal });
  /** As on Kafka. */
  const append = (isDryRun = false) =>
    appendLetters(client, 'mailer', { isDryRun, signal: new AbortController().signal });
  const added = async () => (await valuesIn(cluster, 'emails')).slice(values.length);
  return { cluster, client, worker, finish, flotilla, groups, resend, append, added };
}

test('a share group is described, reset, listed and deleted', async () => {
  const { client, worker, groups } = await queueWith(['good', 'bad', 'flaky']);
  expect(groups('describe mailer').stdout).toMatch(
    /LAG +WAITING +RUNNING +DELAYED +ACCEPTED +RETRIED +DEAD\nemails +0 +3 +0 +0 +0 +0 +1 +1 +2\n.*flotilla-queue.*topic.name +dlq.emails/s,
  );
  const plan = await planReset(client, 'mailer', { target: { kind: 'shift', by: -1 } });
  expect(plan.moves).toMatchObject([{ from: 3, to: 2 }]);
  await expect(applyReset(client, plan)).rejects.toThrow('has members');
  await worker.stop();
  expect(groups('reset-offsets mailer --topic emails --to earliest').stdout).toMatch(/emails +0 +0 +3 +3 /);
  expect(groups('list').stdout).toMatch(/mailer +Empty +share +share +3\n/);
  await deleteGroup(client, 'mailer');
  expect((await describeGroup(client, 'mailer')).state).toBe('Dead');
});

test('neither a recovery nor a restore gives a share group committed offsets', async () => {
  const { client } = await queueWith(['good']);
  expect(await rewindGroups(client, [{ topic: 'emails', partition: 0, endOffset: 0 } as PartitionRecovery])).toEqual(
    [],
  );
  const offsets = [{ partition: 0, offset: 0, leaderEpoch: -1, metadata: '' }];
  expect(await copyGroups(client, 'emails', [{ group: 'mailer', offsets }])).toMatchObject({
    copied: 0,
    problems: { length: 1 },
  });
  expect((await describeGroup(client, 'mailer')).type).toBe('share');
});

test("without marks, each of the group's own dead letters is sent once, even much later", async () => {
  const { cluster, client, worker, finish, append, added } = await queueWith(['bad 1', 'good', 'bad 2']);
  await worker.stop();
  const letters = await cluster.records(DLQ);
  const audit = await startMailer(cluster, { group: 'audit', deadLetterTopic: DLQ });
  await finish('audit');
  await audit.stop();
  await cluster.produce(DLQ, [letters[0]!, { value: 'no letter' }]);
  expect([await append(true), await added()]).toMatchObject([{ records: 2, duplicates: 1 }, []]);
  await Promise.all([append(), append()]);
  expect(await added()).toEqual(['bad 1', 'bad 2']);
  const { key, headers } = (await cluster.records('emails')).at(-1)!;
  expect([key, headers]).toEqual(['ada', { trace: '7' }]);

  await alterConfigs(client, { kind: 'topic', name: DLQ }, [{ name: 'retention.ms', value: '-1' }]);
  await cluster.advanceTime('400d');
  await cluster.produce(DLQ, [letters[1]!]);
  expect(await append()).toMatchObject({ records: 0, duplicates: 1 });
});

test('without marks, a failed run leaves its letters to the next, which does not chase those that fail again', async () => {
  const { cluster, finish, append, added } = await queueWith(['bad']);
  await cluster.fail({ api: 'Produce', topic: 'emails' }, 'TOPIC_AUTHORIZATION_FAILED');
  await expect(append()).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
  await cluster.loseAnswer({ api: 'Produce', topic: 'emails' });
  await append();
  await finish();
  expect([await added(), await append(true)]).toMatchObject([['bad'], { records: 1 }]);
  await cluster.fail({ api: 'OffsetCommit', times: Number.POSITIVE_INFINITY }, 'GROUP_AUTHORIZATION_FAILED');
  await expect(append()).rejects.toThrow(/GROUP_AUTHORIZATION_FAILED.*Sent 1 record/);
});

test('a letter without a copy is read from its source, and those that cannot be sent are reported', async () => {
  const configs = { 'errors.deadletterqueue.copy.record.enable': 'false' };
  const { cluster, client, worker, groups, append } = await queueWith(['bad 1', 'bad 2'], configs);
  await worker.stop();
  await deleteRecords(client, [{ topic: 'emails', partition: 0, offset: 1 }]);
  const { headers } = (await cluster.records(DLQ))[0]!;
  await cluster.produce(DLQ, [{ value: 'stray', headers: { ...headers, [DEAD_LETTER_HEADER.topic]: 'other' } }]);
  const { stdout, stderr, status } = groups('resend mailer --execute');
  expect(stdout).toBe('Resent 1 dead job from dlq.emails.\n');
  expect(stderr).toMatch(/1 dead letter cannot be sent.*emails-0@0 is gone.*has no copy/s);
  expect((await append()).problems.join()).toMatch(/0 of emails-0 is gone.*other-0.*does not read/s);
  expect([status, await valuesIn(cluster, 'emails'), await valuesIn(cluster, 'other')]).toEqual([
    1,
    ['bad 2', 'bad 2'],
    [],
  ]);
  expect(groups('delete mailer.resent-dead-letters').stderr).toContain('finished jobs run twice');
});

test('doctor explains dying jobs, and reports those that a chosen retention deletes', async () => {
  const { cluster, client, worker, finish, flotilla, groups } = await queueWith(['bad', 'bad', 'bad', 'bad']);
  const follow = async (code: string) => {
    const { command } = (await diagnoseCluster(client)).problems.find((each) => each.code === code)!;
    return flotilla(command!.replace('flotilla ', ''));
  };
  await worker.stop();
  const reason = 'a\u001b[2J\nb\u202ec';
  const broken = await startMailer(cluster, { deadLetterTopic: DLQ, attempts: 2 }, () =>
    Promise.reject(new Error(reason)),
  );
  await cluster.produce('emails', [{ value: 'good' }]);
  await finish();
  await broken.stop();
  expect((await follow('queue-jobs-dying')).stdout).toMatch(
    /emails-0@4 +2 +1 .*a\\x1b\[2J\\nb\\u202ec\n.* 4 +4 .*does not exist/,
  );
  expect(JSON.parse(groups('describe mailer --json').stdout).failures[0].reason).toContain(reason);

  await cluster.produce('emails', [{ value: 'kept' }]);
  await cluster.advanceTime('8d');
  expect(await valuesIn(cluster, 'emails')).toContain('kept');
  expect(flotilla('topics alter emails retention.ms=1d').status).toBe(0);
  await cluster.advanceTime('1d');
  const { problems } = await diagnoseCluster(client);
  expect(problems.map(({ code }) => code)).toContain('queue-jobs-deleted');
});

test('a letter that fits its topic only with compression is sent, and the dry run checks its size', async () => {
  const { cluster, client, worker, finish, resend, append } = await queueWith(['bad 1']);
  const limit = (bytes: number) =>
    alterConfigs(client, { kind: 'topic', name: 'emails' }, [{ name: 'max.message.bytes', value: `${bytes}` }]);
  const large = 'bad'.repeat(100_000);
  const producer = await Producer.open(client, 'emails', compressorOf('gzip'));
  await producer.send([{ key: null, value: Buffer.from(large), timestamp: Date.now() }]);
  await finish();
  await worker.stop();
  await deleteRecords(client, [{ topic: 'emails', partition: 0, offset: 2 }]);
  await limit(200);
  await expect(append(true)).rejects.toThrow('raise its max.message.bytes');
  expect((await resend(true)).problems).toEqual([expect.stringMatching(/@1 .*Raise its max.message.bytes/)]);
  await limit(10_000);
  await append();
  expect(await valuesIn(cluster, 'emails')).toEqual(['bad 1', large]);
  await deleteGroup(client, 'mailer.resent-dead-letters');
  await resend();
  expect(await valuesIn(cluster, 'emails')).toEqual(['bad 1', large, 'bad 1', large]);
});

test('delayed jobs are produced only where they wait, are no lag, and are not given up silently', async () => {
  const { cluster, client, worker, finish, flotilla, groups } = await queueWith(['good']);
  const produce = (words: string) => flotilla(`produce emails ${words}`, 'later\n');
  flotilla('topics alter emails delayed.delivery.enable=false');
  for (const advice of [/topics alter emails \S+enable=true/, /topics alter emails \S+max.ms=\d+/])
    expect(flotilla(advice.exec(produce('--delay 40d').stderr)![0]).status).toBe(0);
  expect(produce('--run-at 15m').stderr).toContain('use --delay');
  produce('--delay 40d');
  produce(`--run-at ${new Date(Date.now() + 3_600_000).toISOString()}`);
  await finish();
  await worker.stop();
  expect(groups('describe mailer').stdout).toMatch(
    /SCHEDULED\nemails +0 +1 +0 +0 +0 +0 +1 +0 +0 +2\n.*ordering.enable +false/s,
  );
  expect(groups('list').stdout).toMatch(/LAG +SCHEDULED\nmailer .* 0 +2\n/);
  expect(groups('reset mailer --to latest').stdout).toContain('skip up to 2 scheduled jobs');
  expect(await planReset(client, 'mailer', { target: { kind: 'earliest' } })).toMatchObject({ scheduledSkipped: 0 });
  expect(flotilla('topics trim emails --all --dry-run').stderr).toContain('include 2 scheduled jobs');
  const lines = [{ value: 'fine' }, { value: 'odd', headers: { 'flotilla-run-at': 'tomorrow' } }];
  expect(flotilla('produce emails --input json', lines.map((each) => JSON.stringify(each)).join('\n')).stderr).toMatch(
    /Line 2: The header flotilla-run-at must be.*up to line 1 was written/s,
  );
  await cluster.advanceTime('39d');
  expect(groups('delete mailer').stderr).toMatch(/even the finished ones.*include 1 scheduled job/s);
});

test('doctor takes a purge for no loss', async () => {
  const { cluster, worker, finish, flotilla } = await queueWith(['good']);
  await finish();
  await worker.stop();
  await cluster.produce('emails', [{ value: 'purged' }]);
  expect(flotilla('topics trim emails --all --yes').status).toBe(0);
  const codes = flotilla('doctor --json').stdout.match(/queue-jobs-\w+/g);
  expect([...new Set(codes)]).toEqual(['queue-jobs-trimmed']);
});

test('a copy never runs early, and has no time that has passed', async () => {
  const { cluster, client, worker, finish, resend, append } = await queueWith(['good']);
  await alterConfigs(client, { kind: 'topic', name: 'emails' }, [{ name: 'delayed.delivery.enable', value: 'false' }]);
  const times = ['tomorrow', `${Date.now() - 1}`, `${Date.now() + 3_600_000}`];
  const jobs = times.map((time) => ({ value: 'bad', headers: { 'flotilla-run-at': time } }));
  await cluster.produce('emails', jobs);
  await finish();
  await worker.stop();
  await alterConfigs(client, { kind: 'topic', name: 'emails' }, [{ name: 'delayed.delivery.enable', value: 'true' }]);
  await deleteRecords(client, [{ topic: 'emails', partition: 0, offset: 4 }]);
  expect((await resend()).problems).toEqual([expect.stringContaining('@3 has a time that is still ahead')]);
  await append();
  expect((await cluster.records('emails')).map(({ headers }) => headers)).toEqual([{}, {}, {}, {}, jobs[2]!.headers]);
});

test('doctor does not take jobs whose ids are taken for failed writes', async () => {
  const { cluster, client } = await queueWith(['good']);
  const { add, close } = await openQueue({ brokers: cluster.brokers, topic: 'other' });
  onTestFinished(close);
  for (let count = 0; count < 10; count++) await add({ id: 'same', value: 'job' });
  expect((await diagnoseCluster(client)).problems.map(({ code }) => code)).not.toContain('produce-errors');
});
