import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { NO_DETAILS, type ShareOutcome } from '../../../broker/partition/shares/settlement.ts';
import { ShareState } from '../../../broker/partition/shares/share-state.ts';
import { jobFindings } from './job-findings.ts';
import { ShareHealth } from './share-health.ts';

function queue() {
  const time = new SimulatedTime();
  const configs: Record<string, unknown> = {};
  const host = {
    groupId: 'mailer',
    log: { topic: 'emails', partition: 0 },
    state: new ShareState(1, 0),
    clock: time,
    stampMs: () => time.wallMs(),
    configs: () => configs,
  };
  const health = new ShareHealth(host as never);
  const settle = (from: number, to: number, outcome: ShareOutcome, deliveries = 1): void =>
    health.noteSettled([{ from, to, outcome, deliveries, details: NO_DETAILS }]);
  return {
    configs,
    settle,
    /** Fails the jobs every ten seconds. */
    async keepFailing(from: number, to: number, seconds: number, firstAttempt = 1): Promise<void> {
      for (let second = 0; second < seconds; second += 10) {
        settle(from, to, 'released', firstAttempt + second / 10);
        await time.runFor(10_000);
      }
    },
    codes: () => [...jobFindings([{ host, health, locks: { all: [] } } as never])].map(({ code }) => code),
  };
}

test('a queue whose attempts all fail is reported after a minute, until one succeeds', async () => {
  const { settle, keepFailing, codes, configs } = queue();
  settle(0, 1000, 'accepted');
  await keepFailing(1000, 1005, 50);
  expect(codes()).toEqual([]);
  await keepFailing(1000, 1005, 10);
  expect(codes()).toEqual(['queue-jobs-failing']);
  configs['share.delivery.paused'] = true;
  expect(codes()).toEqual([]);
  configs['share.delivery.paused'] = false;
  settle(1000, 1001, 'accepted');
  expect(codes()).toEqual([]);
});

test.each([
  ['bad jobs that are retried after the good ones', { jobs: 4, firstAttempt: 2, isOrdered: false }, []],
  ['a single job', { jobs: 1, firstAttempt: 1, isOrdered: false }, []],
  ['two new jobs', { jobs: 2, firstAttempt: 1, isOrdered: false }, ['queue-jobs-failing']],
  ['a new job that holds up its key', { jobs: 1, firstAttempt: 1, isOrdered: true }, ['queue-jobs-failing']],
])('the findings for %s, after many successes', async (_, { jobs, firstAttempt, isOrdered }, expected) => {
  const { settle, keepFailing, codes, configs } = queue();
  configs['share.key.ordering.enable'] = isOrdered;
  settle(0, 100, 'accepted');
  await keepFailing(100, 100 + jobs, 300, firstAttempt);
  expect(codes()).toEqual(expected);
});

test('the finding gives way when the jobs die', async () => {
  const { settle, keepFailing, codes } = queue();
  await keepFailing(0, 140, 60);
  settle(0, 140, 'exhausted');
  expect(codes()).toEqual(['queue-jobs-dying']);
});
