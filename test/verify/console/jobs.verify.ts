/** Single jobs in the console. */

import { EventEmitter, once } from 'node:events';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS } from '../../../src/console/format.ts';
import { jobsLink, recordLink } from '../../../src/console/links.ts';
import { localIso } from '../../../src/console/web/time.ts';
import { openQueue, RejectJobError, RetryJobError } from '../../../src/queue/queue.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--nodes', '1');
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();
const hasRows = (page: Page, count: number) =>
  expect.poll(() => page.locator('tbody tr').count(), { timeout: 45_000 }).toBe(count);

async function choose(page: Page, typed: string, option: string): Promise<void> {
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Find' }).fill(typed);
  await page.getByRole('option', { name: option }).click();
}

it('lists the jobs by state, and retries and discards dead ones', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'emails' });
  const slowJob = new EventEmitter();
  const sent: number[] = [];
  let isRepaired = false;
  await startMailer({ brokers }, { concurrency: 10 }, async ({ key, offset }) => {
    if (`${key}` === 'slow') await once(slowJob, 'end');
    if (`${key}` === 'busy') throw new RetryJobError('Too many requests', { delayMs: 3_600_000 });
    if (isRepaired) return sent.push(offset);
    throw new RejectJobError(offset % 2 ? '<b>No</b> \u001b[31msuch\n\u202emailbox' : 'The server responded with 503');
  });
  onTestFinished(() => void slowJob.emit('end'));
  const mail = (at: number) => ({ key: `user-${at}`, value: JSON.stringify({ to: `user-${at}@example.com` }) });
  await queue.add(Array.from({ length: 60 }, (_, at) => ({ ...mail(at), id: `welcome-${at}` })));
  await queue.add([
    { ...mail(60), key: 'slow' },
    { ...mail(61), key: 'busy' },
    { ...mail(62), delayMs: 86_400_000 },
  ]);
  await queue.close();

  const page = await stage.open('/group?name=mailer');
  await sees(page, /gives up on many jobs.*Dead\s+60/s);
  expect(await page.locator('main').innerText()).not.toContain('flotilla groups describe');
  await sees(page, 'View the dead jobs');
  await lookOver(page, 'jobs-group');
  await page.getByRole('link', { name: 'Dead: 60' }).click();
  await sees(page, '<b>No</b> \\x1b[31msuch\\n\\u202emailbox');
  expect(await page.locator('tbody tr').count()).toBe(50);
  await lookOver(page, 'jobs-dead');
  await page.getByRole('link', { name: 'Next page' }).click();
  await expect.poll(() => page.locator('tbody tr').count()).toBe(10);
  await page.getByRole('link', { name: 'First page' }).click();

  isRepaired = true;
  await page.getByLabel('Select emails-0@1', { exact: true }).check();
  await page.getByLabel('Select emails-0@3', { exact: true }).check();
  await page.getByRole('button', { name: 'Discard 2 selected…' }).click();
  await page.getByRole('button', { name: 'Discard 2 jobs' }).click();
  await sees(page, 'Discarded 2 dead jobs of mailer');
  await page.getByRole('cell', { name: 'welcome-5', exact: true }).click();
  await sees(page, /Dead in mailer.*welcome-5/s);
  await lookOver(page, 'jobs-panel');
  await page.getByRole('button', { name: 'Retry…' }).click();
  await page.getByRole('button', { name: 'Retry 1 job' }).click();
  await sees(page, 'Retried 1 dead job of mailer');
  await expect.poll(() => sent).toEqual([5]);
  await page.getByLabel('Text in the reason').fill('503');
  await page.getByRole('button', { name: 'Find', exact: true }).click();
  await page.getByRole('button', { name: 'Retry all that match…' }).click();
  await sees(page, 'and 28 more');
  await lookOver(page, 'jobs-retry');
  await page.getByRole('button', { name: 'Retry 30 jobs' }).click();
  await sees(page, 'There are no such dead jobs');
  await expect.poll(() => sent.length).toBe(31);

  for (const [state, text] of [
    ['Running', 'user-60'],
    ['Retrying', /in \d+ min.*Too many requests/s],
    ['Scheduled', /in 24 h.*user-62/s],
  ] as const) {
    await page.getByRole('button', { name: state }).click();
    await sees(page, text);
    await lookOver(page, `jobs-${state.toLowerCase()}`);
  }
  for (const [topic, offset, text] of [
    ['emails', 1, 'Discarded in mailer'],
    ['emails', 5, /Finished in mailer.*Died before\s+1 time/s],
    ['emails', 61, /Retrying in mailer.*Next attempt/s],
    ['dlq.mailer', 0, /in mailer.*emails-0@/s],
    ['emails', 7, /Dead in mailer.*Retry…/s],
  ] as const) {
    await page.goto(recordLink({ topic, partition: 0 }, offset));
    await sees(page, text);
  }
  await lookOver(page, 'jobs-record');
});

it('finds one of 5,000 scheduled jobs by key, id or time, and pages in both directions', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'reminders' });
  await startMailer({ brokers }, { topic: 'reminders', group: 'reminder' });
  const firstMs = (Math.floor(Date.now() / HOUR_MS) + 2) * HOUR_MS;
  const dueMs = (at: number): number => firstMs + at * 60_000;
  await queue.add(
    Array.from({ length: 5000 }, (_, at) => ({
      key: `user-${at}`,
      id: `renew-${at}`,
      value: 'Renew',
      runAt: new Date(dueMs(at)),
    })),
  );
  await queue.close();
  const page = await stage.open(jobsLink('reminder', 'scheduled'));
  await sees(page, /Page 1.*user-0\s/s);
  await follow(page, 'Next page');
  await sees(page, /Page 2.*user-50\s/s);
  await follow(page, 'Next page');
  await sees(page, /Page 3.*user-100\s/s);
  await page.reload();
  await follow(page, 'Previous');
  await sees(page, /Page 2.*user-50\s/s);
  await lookOver(page, 'jobs-paged');

  await page.getByLabel('Exact key').fill('user-4321');
  await click(page, 'Find');
  await sees(page, 'renew-4321');
  await hasRows(page, 1);
  await page.getByLabel('Exact key').fill('');
  await page.getByLabel('Job id').fill('renew-49');
  await click(page, 'Find');
  await sees(page, 'user-49');
  await hasRows(page, 1);
  await click(page, 'Running');
  await sees(page, 'There are no such running jobs');
  await click(page, 'Scheduled');
  await sees(page, 'user-49');
  await page.getByLabel('Job id').fill('');
  await page.getByLabel('Due from').fill(localIso(dueMs(3000)).slice(0, 16));
  await page.getByLabel('Due before').fill(localIso(dueMs(2000)).slice(0, 16));
  await click(page, 'Find');
  await sees(page, 'Due before: Enter a time after the start');
  await page.getByLabel('Due before').fill(localIso(dueMs(3003)).slice(0, 16));
  await click(page, 'Find');
  await sees(page, /user-3000.*user-3002/s);
  await hasRows(page, 3);
  await lookOver(page, 'jobs-due');
  await page.setViewportSize({ width: 390, height: 844 });
  await sees(page, /id renew-3000\s+key user-3000.*Times in /s);
});

it('finds jobs, lists and the pause with the palette', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'charges' });
  onTestFinished(() => queue.close());
  await startMailer({ brokers }, { topic: 'charges', group: 'charger' }, () => {
    throw new RejectJobError('The card was declined');
  });
  await queue.add([
    { key: 'card-7', id: 'charge-1', value: '12' },
    { key: 'card-7', id: 'charge-2', value: '13', delayMs: 24 * HOUR_MS },
  ]);
  const page = await stage.open('/group?name=charger');
  await sees(page, /Dead\s+1/);
  await choose(page, 'card-7', 'Find jobs with the key or id “card-7”');
  await sees(page, /Searched \d queues?\s+2 jobs found.*Scheduled in charger.*Dead in charger/s);
  await lookOver(page, 'find-jobs');
  await choose(page, 'charge-2', 'Find jobs with the key or id');
  await sees(page, /1 job found.*Scheduled in charger/s);
  await choose(page, 'charges-0@0', 'Job charges-0@0');
  await sees(page, /1 job found.*Dead in charger.*The card was declined/s);
  await choose(page, 'charges-0@9', 'Job charges-0@9');
  await sees(page, 'charges-0 ends before offset 9');
  await choose(page, 'jobs charger', 'Scheduled jobs of charger');
  await sees(page, 'charge-2');
  await choose(page, 'dead', 'Dead jobs of charger');
  await sees(page, 'charge-1');
  await choose(page, 'card-7', 'Find messages with');
  await sees(page, 'Choose the topic to search for “card-7”');
  await lookOver(page, 'messages-topic-choice');
  await follow(page, 'charges');
  await sees(page, /\s2 found/);

  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Find' }).fill('pause');
  await sees(page, 'Pause charger');
  await lookOver(page, 'palette');
  await page.getByRole('option', { name: 'Pause charger' }).click();
  await click(page, 'Pause');
  await sees(page, 'Group charger paused');
  await queue.add(Array.from({ length: 300 }, (_, at) => ({ key: `waits-${at}`, id: `later-${at}`, value: '1' })));
  await page.goto('/problems');
  await sees(page, /worth watching.*charger is paused, and 300 jobs are waiting/s);
  await lookOver(page, 'problems-paused');
  await page.goto(jobsLink('charger', 'running'));
  await sees(page, /300 waiting.*The group is paused/s);
  await lookOver(page, 'jobs-paused');
  await choose(page, 'later-299', 'Find jobs with the key or id');
  await follow(page, 'Search charges by id');
  await sees(page, 'Waiting in charger');
});

it('opens the dead jobs of one failure, shows whole reasons, and says why nothing was retried', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'labels' });
  const start = 'The printing service of the warehouse in the north has rejected the request for a shipping label';
  await startMailer({ brokers }, { topic: 'labels', group: 'printer' }, ({ value, offset }) => {
    throw new RejectJobError(`${start} of parcel-${offset}: ${value}`);
  });
  await queue.add(['no paper', 'no ink', 'no paper'].map((value, at) => ({ id: `label-${at}`, value })));
  await queue.close();
  const page = await stage.open('/group?name=printer');
  await page.getByRole('row', { name: 'no paper' }).getByRole('link', { name: '2', exact: true }).click();
  await sees(page, /Only reasons like.*label-0.*label-2/s);
  await hasRows(page, 2);
  const reason = page.getByRole('cell', { name: 'parcel-0: no paper' });
  expect(await reason.evaluate((cell) => cell.scrollWidth <= cell.clientWidth)).toBe(true);
  await lookOver(page, 'jobs-reason-like');
  await follow(page, 'Show all reasons');
  await hasRows(page, 3);
  await page.getByLabel('Job id').fill('label-1');
  await click(page, 'Find');
  await hasRows(page, 1);
  await click(page, 'Retry all that match…');
  await sees(page, /--id label-1.*Retry 1 job/s);
  await stage.flotilla('jobs', 'discard', 'printer', '--all', '--execute');
  await click(page, 'Retry 1 job');
  await sees(page, 'Retried 0 dead jobs of printer. 1 job had meanwhile been retried, discarded or resent');
  await page.goto('/group?name=printer');
  await sees(page, /Dead\s+0\s+not handled, of 3 so far/);
  await lookOver(page, 'jobs-group-handled');
});

it('offers no dead jobs for a group without a dead-letter topic', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'pings' });
  await startMailer({ brokers }, { topic: 'pings', group: 'pinger', deadLetterTopic: false });
  await queue.add(Array.from({ length: 40 }, () => ({ value: 'bad' })));
  await queue.close();
  const page = await stage.open('/group?name=pinger');
  await sees(page, /gives up on many jobs.*Dead\s+40/s);
  expect(await page.locator('a[href*="state=dead"]').count()).toBe(0);
  await page.goto(jobsLink('pinger', 'dead'));
  await sees(page, 'This group keeps no dead jobs');
  await lookOver(page, 'jobs-no-letters');
});
