/** A group's pause and limits in the worker's options, the command line and `flotilla/testing`. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { startWorker } from '../../src/queue/queue.ts';
import { builtFile } from '../support/build.ts';
import { startMailer } from '../support/queue-workers.ts';
import { clusterForTest, commitOffset } from '../support/testing-package.ts';

const PATIENTLY = { timeout: '60s' } as const;

async function emails() {
  const cluster = await clusterForTest({ brokers: 1, topics: { emails: 2 } });
  return {
    cluster,
    add: (length: number) => cluster.produce('emails', Array(length).fill({ value: 'good' })),
    obstacle: () => cluster.waitForLag('mailer', 0, { timeout: 200 }).catch(({ message }: Error) => message),
    flotilla: (words: string) =>
      spawnSync(builtFile('flotilla.cjs'), [...words.split(' '), '--bootstrap-server', cluster.bootstrapServers], {
        encoding: 'utf8',
      }),
  };
}

test('a rate limit is shown, lets skipped time pass, and stays until an option removes it', async () => {
  const { cluster, add, obstacle, flotilla } = await emails();
  const first = await startMailer(cluster, { rateLimit: { max: 2, perMs: 3_600_000 }, groupConcurrency: 3 });
  await first.stop();
  await add(7);
  await startMailer(cluster);
  const waitsWith = (lag: number) =>
    expect
      .poll(obstacle, { timeout: 30_000 })
      .toContain(`(${lag} waiting for a worker); the group is at its rate limit`);
  await waitsWith(5);
  expect(flotilla('groups describe mailer').stdout).toContain(
    'Rate limit: 2 jobs in 3600000 ms, which makes jobs wait\nConcurrency: 3 jobs at once\n',
  );
  await cluster.advanceTime('59m');
  await waitsWith(5);
  await cluster.advanceTime('1m');
  await waitsWith(3);
  await startMailer(cluster, { rateLimit: false });
  await cluster.waitForLag('mailer', 0, PATIENTLY);
  expect(JSON.parse(flotilla('groups describe mailer --json').stdout)).toMatchObject({
    isPaused: false,
    limits: { rateLimit: null, concurrency: 3 },
  });
});

test('the jobs that a stopping worker hands back use up nothing of a rate limit', async () => {
  const { cluster, add } = await emails();
  const options = { brokers: cluster.brokers, topic: 'emails', group: 'mailer', concurrency: 4 };
  let started = 0;
  await add(20);
  const first = startWorker({ ...options, rateLimit: { max: 6, perMs: 3_600_000 } }, () => {
    started++;
    void first.then((worker) => worker.stop());
  });
  await expect.poll(async () => (await first).state, { timeout: 30_000 }).toBe('stopped');
  expect(started).toBe(1);
  const second = await startWorker(options, () => started++);
  await cluster.waitForLag('mailer', 14, { timeout: '20s' }).finally(second.stop);
  expect(started).toBe(6);
});

test("a paused group is shown as paused, until doctor's advice is followed", async () => {
  const { cluster, add, obstacle, flotilla } = await emails();
  await startMailer(cluster);
  await cluster.waitForGroup('mailer', PATIENTLY);
  expect(flotilla('groups pause mailer').status).toBe(0);
  await add(1);
  await startMailer(cluster, { groupConcurrency: false });
  expect(await obstacle()).toContain('(1 waiting for a worker); the group is paused');
  expect(flotilla('groups list').stdout).toMatch(/mailer +Paused +share/);
  expect(JSON.parse(flotilla('groups list --json').stdout)).toMatchObject([{ state: 'Stable', isPaused: true }]);
  expect(flotilla(/groups resume mailer/.exec(flotilla('doctor').stdout)![0]).stdout).toBe('Resumed group mailer.\n');
  await cluster.waitForLag('mailer', 0, PATIENTLY);

  await commitOffset(cluster, 'billing', 'emails', 0);
  expect(flotilla('groups pause billing').stderr).toContain('Only share groups can be paused');
  expect(flotilla('groups pause mailr').stderr).toContain('Group mailr does not exist');
});

test.each([
  { rateLimit: { max: 5 } },
  { rateLimit: { max: 0, perMs: 1000 } },
  { rateLimit: { max: 5, perMs: 1000, duration: 1000 } },
  { rateLimit: 5 },
  { groupConcurrency: 0 },
])('the options %j are rejected', async (options) => {
  const started = startMailer({ brokers: ['127.0.0.1:1'] }, options as never);
  await expect(started).rejects.toThrow(`The option ${Object.keys(options)[0]} must be`);
});
