/** Jobs with ids, priorities and schedules in the console. */
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS } from '../../../src/console/format.ts';
import { jobsLink, link, recordLink } from '../../../src/console/links.ts';
import { localIso } from '../../../src/console/web/time.ts';
import { openQueue } from '../../../src/queue/queue.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--nodes', '1');
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

/** The group is paused, and the console knows it. */
async function pausedQueue(topic: string) {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic });
  onTestFinished(() => queue.close());
  const ran: string[] = [];
  await startMailer({ brokers }, { topic, group: topic }, ({ value }) => ran.push(`${value}`));
  await queue.add({ value: 'first' });
  await expect.poll(() => ran, { timeout: 45_000 }).toEqual(['first']);
  await queue.pause(topic);
  const page = await stage.open(jobsLink(topic, 'scheduled'));
  await sees(page, 'The group is paused');
  return { queue, ran, page };
}

it('finds a waiting job by its id, and cancels only the job that the dialog showed', async () => {
  const { queue, page } = await pausedQueue('mail');
  const job = { id: `welcome-${'7'.repeat(1016)}`, value: 'Hello', priority: 'high' } as const;
  await queue.add([job, { id: 'keyed', key: 'ada', value: 'Hi' }]);
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Find' }).fill(job.id);
  await page.getByRole('option', { name: 'Find jobs with the key or id' }).click();
  await sees(page, /1 job found.*Waiting in mail.*Priority\s+high/s);
  await click(page, 'Cancel…');
  await sees(page, /--offset 1\s.*--execute/s);
  await lookOver(page, 'job-cancel');
  await queue.add({ ...job, replace: true });
  await click(page, 'Cancel the job');
  await sees(page, 'The id now belongs to job mail-0@3');
  await click(page, 'Keep it');
  await sees(page, /Job\s+mail-0@3/);
  await click(page, 'Cancel…');
  await click(page, 'Cancel the job');
  await sees(page, 'Cancelled job mail-0@3');
  expect(await queue.get(job.id)).toBeUndefined();

  await page.getByLabel('Exact key, job id or name').fill('keyed');
  await page.getByLabel('Key, to find').fill('ada');
  await click(page, 'Find');
  await sees(page, /Waiting in mail.*mail-0@2.*Priority\s+normal/s);
  await lookOver(page, 'find-waiting-job');
  await page.goto(recordLink({ topic: 'mail', partition: 0 }, 3));
  await sees(page, 'Cancelled in mail');
  expect(await page.getByRole('button', { name: 'Cancel…' }).count()).toBe(0);
});

it('finds an id that looks like a name, and says what cancelling a successor does', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'index' });
  onTestFinished(() => queue.close());
  const end = Promise.withResolvers<void>();
  await startMailer({ brokers }, { topic: 'index', group: 'index' }, () => end.promise);
  onTestFinished(() => end.resolve());
  const job = { id: 'index-0@99', value: 'page' };
  await queue.add(job);
  await expect.poll(async () => (await queue.get(job.id))?.state, { timeout: 45_000 }).toBe('running');
  await queue.add(job);
  const page = await stage.open(jobsLink('index', 'running'));
  await sees(page, job.id);
  await page.goto(link('find-jobs', { text: job.id }));
  await sees(page, /Waiting in index.*index-0@1/s);
  await click(page, 'Cancel…');
  await sees(page, 'This also cancels job index-0@0');
  await lookOver(page, 'successor-cancel');
});

it('moves a job, and runs it now', async () => {
  const { queue, ran, page } = await pausedQueue('reminders');
  await queue.add({ id: 'renew', key: 'ada', value: 'Renew', priority: 'low', delayMs: HOUR_MS, idWindowMs: HOUR_MS });
  const get = () => queue.get('renew', { key: 'ada' });
  await click(page, 'Refresh');
  await page.getByRole('cell', { name: 'renew', exact: true }).click();
  await sees(page, /Scheduled in reminders.*Priority\s+low/s);
  await lookOver(page, 'job-with-id');
  await click(page, 'Move…');
  const runAt = new Date((Math.floor(Date.now() / HOUR_MS) + 5) * HOUR_MS);
  await page.getByLabel('New time').fill(localIso(+runAt).slice(0, 16));
  await lookOver(page, 'job-move');
  await click(page, 'Move the job');
  await sees(page, 'Replaced job reminders-0@1 with reminders-0@2');
  expect(await get()).toMatchObject({ state: 'scheduled', runAt, priority: 'low' });

  await page.goto(recordLink({ topic: 'reminders', partition: 0 }, 2));
  await sees(page, /Scheduled in reminders.*Priority\s+low/s);
  await lookOver(page, 'record-with-id');
  await click(page, 'Run now…');
  await click(page, 'Run now');
  await sees(page, 'with reminders-0@3');
  await queue.resume('reminders');
  await expect.poll(async () => (await get())?.state, { timeout: 45_000 }).toBe('finished');
  expect(ran).toEqual(['first', 'Renew']);
});

it('lists schedules, and runs one', async () => {
  const queue = await openQueue({ brokers: [stage.bootstrap], topic: 'reports' });
  onTestFinished(() => queue.close());
  await queue.setSchedule({ id: 'yearly', cron: '30 2 1 1 *', timeZone: 'Europe/Berlin', priority: 'high' });
  await queue.setSchedule({ id: 'sync', everyMs: 1.5 * HOUR_MS });
  const page = await stage.open('/topics');
  await sees(page, 'reports');
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Find' }).fill('cron');
  await page.getByRole('option', { name: 'Schedules' }).click();
  await sees(page, /every 90 min\s+normal.*\(Europe\/Berlin\)\s+high/s);
  await click(page, 'Run yearly now');
  await lookOver(page, 'schedule-run');
  await click(page, 'Run now');
  await sees(page, 'reports-0@0, not started');
  await lookOver(page, 'schedules');
  await click(page, 'Run yearly now');
  await click(page, 'Run now');
  await sees(page, 'No job was added');
  await click(page, 'Cancel');
  await page.getByRole('link', { name: 'reports-0@0' }).click();
  await sees(page, 'flotilla-schedule: yearly');
});

it('offers no change when it is read-only', async () => {
  const { queue } = await pausedQueue('frozen');
  await queue.add({ id: 'later', value: '1', delayMs: HOUR_MS });
  await queue.setSchedule({ id: 'nightly', cron: '@daily' });
  const { url } = await stage.startConsole('--read-only');
  const page = await stage.open(link('find-jobs', { text: 'later' }), url);
  const changes = page.getByRole('button', { name: /Run|Move|Cancel/ });
  await sees(page, /Scheduled in frozen.*Priority/s);
  expect(await changes.count()).toBe(0);
  await page.goto(link('schedules', { topic: 'frozen' }));
  await sees(page, 'nightly');
  expect(await changes.count()).toBe(0);
  for (const action of ['cancelJob', 'moveJob', 'runSchedule']) {
    const send = async (name: string) =>
      (
        await fetch(`/api/${name}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' })
      ).text();
    expect(await page.evaluate(send, action)).toContain('--read-only');
  }
});
