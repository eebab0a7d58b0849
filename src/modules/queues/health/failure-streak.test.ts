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
  const settle = (from: number, to: number, outcome: ShareOutcome): void =>
    health.noteSettled([{ from, to, outcome, deliveries: 1, details: NO_DETAILS }]);
  return {
    configs,
    settle,
    /** Fails the jobs every ten seconds. */
    async keepFailing(from: number, to: number, seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second += 10) {
        settle(from, to, 'released');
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

test('bad jobs that are retried after the good ones are not reported, nor is a single job', async () => {
  for (const [good, bad] of [
    [100, 4],
    [0, 1],
  ] as const) {
    const { settle, keepFailing, codes } = queue();
    settle(0, good, 'accepted');
    await keepFailing(good, good + bad, 300);
    expect(codes()).toEqual([]);
  }
});

test('the finding gives way when the jobs die', async () => {
  const { settle, keepFailing, codes } = queue();
  await keepFailing(0, 140, 60);
  settle(0, 140, 'exhausted');
  expect(codes()).toEqual(['queue-jobs-dying']);
});
