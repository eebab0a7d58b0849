import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { NO_DETAILS, type ShareOutcome } from '../../broker/partition/shares/settlement.ts';
import { ShareState } from '../../broker/partition/shares/share-state.ts';
import { ShareHealth } from './health/share-health.ts';
import { Permits } from './limits/permits.ts';
import { queueFindings } from './queue-findings.ts';

function queue({ deadLetterTopic = 'dlq.mailer' } = {}) {
  const time = new SimulatedTime();
  const configs: Record<string, unknown> = { 'errors.deadletterqueue.topic.name': deadLetterTopic };
  const requests = { unansweredMs: 0 };
  const host = {
    groupId: 'mailer',
    log: { topic: 'emails', partition: 0, logStartOffset: 0, retention: { startAt: () => 0, requestedStart: -1 } },
    state: new ShareState(1, 0),
    clock: time,
    stampMs: () => time.wallMs(),
    configs: () => configs,
  };
  const health = new ShareHealth(host as never);
  const share = { host, health, permits: new Permits(host as never), locks: { all: [] as object[] } };
  const shares = { all: () => [share], configuredWaitingMax: 200_000, permits: { of: () => requests } };
  return {
    ...share,
    share,
    configs,
    requests,
    pass: (minutes: number) => time.runFor(60_000 * minutes),
    findings: () => [...queueFindings(shares as never, { stallOf() {} } as never)],
    settle: (count: number, outcome: ShareOutcome, reason = '') =>
      health.noteSettled([{ from: 0, to: count, outcome, deliveries: 1, details: { ...NO_DETAILS, reason } }]),
  };
}

test('the latest ten reasons are kept, and those that differ only in ids count as one', () => {
  const { health, settle } = queue();
  for (const letter of 'abcdefghijkl') {
    settle(1, 'released', letter);
    settle(1, 'released', `No order ${letter}7-beef for ${letter}@example.com`);
  }
  settle(2, 'exhausted', 'No order 5 for z@example.com');
  for (const outcome of ['returned', 'archived', 'accepted'] as const) settle(1, outcome);
  const [latest, ...others] = health.failures.all;
  expect(latest).toMatchObject({ reason: 'No order 5 for z@example.com', attempts: 14, dead: 2, offset: 1 });
  expect(others.map(({ reason }) => reason).join('')).toBe('lkjihgfed');
});

test('many deaths are reported without their reason until jobs succeed again, and a few are not', async () => {
  const { settle, findings, pass } = queue();
  settle(3000, 'accepted');
  await pass(2);
  settle(6, 'exhausted');
  await pass(30);
  expect(findings()).toEqual([]);
  settle(60, 'rejected', 'secret');
  expect(findings()).toMatchObject([
    { code: 'queue-jobs-dying', group: 'mailer', consequence: expect.stringContaining('dlq.mailer') },
  ]);
  expect(JSON.stringify(findings())).not.toContain('secret');
  settle(1, 'accepted');
  await pass(10);
  expect(findings()).toEqual([]);
});

test('a quiet queue that drops every job is reported', async () => {
  const { settle, findings, pass } = queue({ deadLetterTopic: '' });
  for (let hour = 0; hour < 5; hour++) {
    expect(findings()).toEqual([]);
    settle(1, 'exhausted');
    await pass(60);
  }
  expect(findings()[0]?.consequence).toContain('dropped');
  await pass(24 * 60);
  expect(findings()).toEqual([]);
});

test('an old lock is a notice, and a warning once jobs wait', async () => {
  const { host, health, locks, findings, pass } = queue();
  locks.all.push({ from: 7, to: 8, value: { sinceMs: host.stampMs() } });
  await pass(9);
  expect(findings()).toEqual([]);
  await pass(2);
  health.noteBacklog({ from: 8, to: 9 });
  expect(findings()).toMatchObject([
    { code: 'queue-jobs-hung', severity: 'notice', cause: expect.stringMatching(/offset 7 .* 11 minutes/) },
  ]);
  await pass(2);
  expect(findings()).toMatchObject([{ code: 'queue-jobs-hung', severity: 'warning' }]);
});

test('new jobs and due retries are old after an hour', async () => {
  const { share, health, findings, pass } = queue();
  health.noteBacklog({ from: 0, to: 1 });
  await pass(61);
  expect(findings()).toMatchObject([{ code: 'queue-jobs-old', command: 'flotilla groups describe mailer' }]);
  health.noteBacklog({ from: 1, to: 2 });
  expect(findings()).toEqual([]);
  Object.assign(share, { retriesSinceMs: 0 });
  expect(findings()).toMatchObject([{ code: 'queue-jobs-old' }]);
});

test('deleted jobs are reported for a day', async () => {
  const { host, health, findings, pass } = queue();
  host.state.moveLogStart(3, -1);
  health.noteBacklog({ from: 3, to: 3 });
  await pass(23 * 60);
  expect(findings()).toMatchObject([{ code: 'queue-jobs-deleted' }]);
  await pass(60);
  expect(findings()).toEqual([]);
});

test.each([
  [1, -1, 'retention.unfinished.ms=MS'],
  [-1, 1, 'retention.bytes=BYTES'],
  [1, 1, 'retention.unfinished.ms=MS retention.bytes=BYTES'],
])('the advice names only the limits that the jobs have (%i, %i)', (retentionMs, retentionBytes, changes) => {
  const { host, findings } = queue();
  Object.assign(host.log.retention, { startAt: () => 1, limitsFor: () => ({ retentionMs, retentionBytes }) });
  expect(findings()).toMatchObject([
    { code: 'queue-near-retention', command: `flotilla topics alter emails ${changes}` },
  ]);
});

test('a purge is only a notice, and does not hide a loss', () => {
  const { host, health, findings } = queue();
  const deleteBelow = (offset: number) => {
    host.log.logStartOffset = offset;
    host.state.moveLogStart(offset, -1);
    health.noteBacklog({ from: offset, to: offset });
    return findings().map(({ code, severity }) => `${code} ${severity}`);
  };
  host.log.retention.requestedStart = 3;
  expect(deleteBelow(3)).toEqual(['queue-jobs-trimmed notice']);
  deleteBelow(5);
  host.log.retention.requestedStart = 7;
  expect(deleteBelow(7)).toEqual(['queue-jobs-deleted warning', 'queue-jobs-trimmed notice']);
});

test.each([
  [200_000, 0, 'max.waiting.records=200000'],
  [10_000, 10_000, '10,000 records that wait for their dead letters'],
  [50_000, 0, "the broker's limit"],
])('a queue that is full at %i records names the limit that it has reached', (waitingMax, dead, cause) => {
  const { share, findings } = queue();
  Object.assign(share, { isFull: true, waitingMax, dead: [{ from: 0, to: dead }] });
  expect(findings()[0]?.cause).toContain(cause);
});

test('a paused group is a notice, and after an hour a warning that does not ask for workers', async () => {
  const { host, health, locks, configs, findings, pass } = queue();
  configs['share.delivery.paused'] = true;
  health.noteBacklog({ from: 0, to: 1 });
  const command = 'flotilla groups resume mailer';
  expect(findings()).toMatchObject([{ code: 'queue-paused', severity: 'notice', command }]);
  locks.all.push({ from: 7, to: 8, value: { sinceMs: host.stampMs() } });
  await pass(61);
  expect(findings()).toMatchObject([
    { code: 'queue-jobs-hung', severity: 'notice' },
    { code: 'queue-jobs-held-back', severity: 'warning', command },
  ]);
});

test.each([
  ['rate', 'share.rate.limit.records'],
  ['concurrency', 'share.max.record.locks'],
] as const)('old jobs are blamed on the %s limit only while it makes them wait', async (limit, config) => {
  const { health, permits, configs, findings, pass } = queue();
  configs[config] = 5;
  health.noteBacklog({ from: 0, to: 1 });
  await pass(61);
  permits.noteShortage(limit);
  expect(findings()).toMatchObject([
    { code: 'queue-jobs-held-back', command: `flotilla configs set --group mailer ${config}=COUNT` },
  ]);
  await pass(2);
  expect(findings()).toMatchObject([{ code: 'queue-jobs-old' }]);
});

test('a coordinator that is silent for longer than a failover is reported', () => {
  const { requests, findings } = queue();
  requests.unansweredMs = 5000;
  expect(findings()).toEqual([]);
  requests.unansweredMs = 11_000;
  expect(findings()).toMatchObject([{ code: 'queue-limits-unavailable', group: 'mailer' }]);
});
