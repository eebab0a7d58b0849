/** Single jobs in the console. */

import { EventEmitter, once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { recordLink } from '../../../src/console/links.ts';
import { openQueue, RejectJobError, RetryJobError } from '../../../src/queue/queue.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--nodes', '1');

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
