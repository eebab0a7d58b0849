/** A share group in the console. */

import { EventEmitter, once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { recordLink } from '../../../src/console/links.ts';
import { failByValue, startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--nodes', '1');

it('counts the records, sends the dead letters again, and resets and deletes the group', async () => {
  await createTopic(stage.client, 'emails', { partitions: 2 });
  const values = ['flaky', 'slow', 'bad', 'bad', 'bad', ...new Array<string>(1200).fill('good')];
  const timestamp = Date.now() - 3_600_000;
  const producer = await Producer.open(stage.client, 'emails');
  await producer.send(
    values.map((value, at) => ({ key: null, value: Buffer.from(value), partition: at % 2, timestamp })),
  );
  const slowJob = new EventEmitter();
  let isRepaired = false;
  const options = { concurrency: 50, backoffMs: 3_600_000, deadLetterTopic: 'dlq.emails' };
  const worker = await startMailer({ brokers: [stage.bootstrap] }, options, (job) =>
    job.value?.includes('slow') ? once(slowJob, 'end') : isRepaired || failByValue(job),
  );
  onTestFinished(() => void slowJob.emit('end'));

  const page = await stage.open('/group?name=mailer');
  await sees(
    page,
    /(Keeping up|Retrying failed jobs).*Waiting\s+0.*Running\s+1.*In backoff\s+1.*Accepted\s+1,200.*Retried\s+1.*Dead\s+3/s,
  );
  await sees(page, /share\.retry\.ba\s*ckoff\.ms\s+1 h 3600000/);
  await lookOver(page, 'share-group');

  isRepaired = true;
  await page.getByRole('button', { name: 'Resend dead letters…' }).click();
  await sees(page, 'They run again in this group only');
  await lookOver(page, 'share-group-resend');
  await page.getByRole('button', { name: 'Send 3 jobs' }).click();
  await sees(page, 'Sent 3 dead letters of mailer');
  await sees(page, /Accepted\s+1,203/);
  await page.getByRole('button', { name: 'Resend dead letters…' }).click();
  await sees(page, 'There is nothing new to send');

  await page.goto('/groups');
  await sees(page, 'Keeping up · share group');
  expect(await page.locator('tbody tr').count()).toBe(1);
  await lookOver(page, 'share-group-list');
  await page.goto('/topic?name=emails');
  await page.getByRole('button', { name: 'Delete…' }).click();
  await page.getByRole('dialog').getByText('mailer').waitFor();

  slowJob.emit('end');
  await worker.stop();
  await page.goto('/group?name=mailer');
  await page.getByLabel('To', { exact: true }).selectOption('earliest');
  await page.getByRole('button', { name: 'Set the offsets' }).click();
  await sees(page, /Start its workers.*Waiting\s+1,205/s);
  await lookOver(page, 'share-group-stopped');
  await page.getByRole('button', { name: 'Delete…' }).click();
  await sees(page, 'This cannot be undone');
  await page.keyboard.type('mailer\n');
  await sees(page, 'Group mailer deleted');
});

it('says that jobs die and why, and proposes to resend a dead letter to its source', async () => {
  await createTopic(stage.client, 'invoices', { partitions: 2 });
  const reasons = [
    '<b>No</b> \u001b[31mtotal\n\u202efor',
    'The tax service responded with 503 to',
    `${'long'.repeat(50)} in`,
  ];
  const producer = await Producer.open(stage.client, 'invoices');
  await producer.send(
    Array.from({ length: 30 }, (_, at) => ({
      key: null,
      value: Buffer.from(`${at}`),
      partition: at % 2,
      timestamp: Date.now(),
    })),
  );
  await startMailer(
    { brokers: [stage.bootstrap] },
    { topic: 'invoices', group: 'billing', attempts: 2 },
    ({ offset, value }) => {
      throw new Error(`${reasons[Number(offset) % 3]} invoice ${value}`);
    },
  );
  const escaped = String.raw`<b>No</b> \x1b[31mtotal\n\u202efor`;

  const page = await stage.open('/group?name=billing');
  await sees(page, /Jobs are dying.*gives up on many jobs.*503 to invoice \d+\s+20\s+10/s);
  await sees(page, escaped);
  await lookOver(page, 'share-group-dying');
  await page.goto('/');
  await sees(page, /One thing needs you.*billing gives up on many jobs/s);
  await lookOver(page, 'share-group-dying-overview');

  await page.goto(recordLink({ topic: 'dlq.billing', partition: 0 }, 0));
  await sees(page, escaped);
  await page.getByRole('button', { name: 'Resend…' }).click();
  await sees(page, 'This is a dead letter from invoices');
  await lookOver(page, 'dead-letter-resend');
  await page.getByRole('button', { name: 'Run the job again' }).click();
  await sees(page, /Job invoices-\d@\d+ of billing retried/);
});
