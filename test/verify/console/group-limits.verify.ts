/** The pause and the limits of a share group in the console. */

import { expect, it } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--nodes', '1');

it('pauses a group, limits it, and resumes it', async () => {
  await createTopic(stage.client, 'emails', { partitions: 2 });
  await startMailer({ brokers: [stage.bootstrap] });
  const page = await stage.open('/group?name=mailer');
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  await click('Pause…');
  await click('Pause');
  await sees(page, /Paused.*flotilla groups resume mailer/s);
  const job = { key: null, value: Buffer.from('good'), timestamp: Date.now() - 3_600_000 };
  await (await Producer.open(stage.client, 'emails')).send(Array(40).fill(job));

  await click('Limits…');
  await page.getByLabel('Jobs that may start').fill('0');
  await click('Save');
  await sees(page, 'or nothing for no limit');
  await page.getByLabel('Jobs that may start').fill('5');
  await page.getByLabel('Per', { exact: true }).selectOption('hour');
  await page.getByLabel('Jobs that may run at once').fill('2');
  await lookOver(page, 'share-group-limits');
  await click('Save');
  await sees(page, /Paused.*at most 5 jobs per hour.*at most 2 jobs at once.*Waiting\s+40/s);
  await lookOver(page, 'share-group-paused');

  await click('Resume…');
  await click('Resume');
  await sees(page, /Waiting\s+35.*Accepted\s+5/s);
  expect(await stage.flotilla('groups', 'describe', 'mailer')).toContain('Rate limit: 5 jobs in 3600000 ms');
  await page.goto('/groups');
  await sees(page, 'its rate limit');
  await lookOver(page, 'share-group-limited-list');
});
