/** A share group in the console. */
import { EventEmitter, once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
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
  await sees(page, /Keeping up.*Waiting\s+0.*Running\s+1.*Delayed\s+1.*Accepted\s+1,200.*Retried\s+1.*Dead\s+3/s);
  await sees(page, /share\.retry\.ba\s*ckoff\.ms\s+3600000/);
  await lookOver(page, 'share-group');

  isRepaired = true;
  await page.getByRole('button', { name: 'Resend dead letters…' }).click();
  await sees(page, 'other groups that read the same topic');
  await lookOver(page, 'share-group-resend');
  await page.getByRole('button', { name: 'Send 3 records' }).click();
  await sees(page, 'Sent 3 dead letters of mailer to emails');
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
  await sees(page, /Start its workers.*Waiting\s+1,208/s);
  await lookOver(page, 'share-group-stopped');
  await page.getByRole('button', { name: 'Delete…' }).click();
  await sees(page, 'This cannot be undone');
  await page.keyboard.type('mailer\n');
  await sees(page, 'Group mailer deleted');
});
