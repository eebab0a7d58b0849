/** The console does not say that all is well when it is not, or when it cannot know. */
import { Kafka } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { commitOffsets, committedOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('offsets.topic.num.partitions=3');
const TWO_MINUTES = { timeout: 120_000, interval: 1000 };

async function fill(topic: string, count: number): Promise<void> {
  await createTopic(stage.client, topic, { partitions: 1 });
  await (await Producer.open(stage.client, topic)).send(
    Array(count).fill({ value: Buffer.from('a'), timestamp: Date.now() }),
  );
}

it('names a queue whose attempts all fail, and a consumer that fails before its first commit', async () => {
  await fill('emails', 140);
  await fill('parcels', 30);
  for (const group of 'abcdef')
    await commitOffsets(stage.client, group, [{ topic: 'parcels', partition: 0, offset: 30 }]);
  await startMailer({ brokers: [stage.bootstrap] }, { attempts: 10, backoffMs: 1000 }, () =>
    Promise.reject(new Error('The server is down')),
  );
  const consumer = new Kafka({ brokers: [stage.bootstrap], logLevel: 0 }).consumer({ groupId: 'shipping' });
  onTestFinished(() => consumer.disconnect());
  await consumer.connect();
  await consumer.subscribe({ topic: 'parcels', fromBeginning: true });
  await consumer.run({ eachMessage: () => Promise.reject(new Error('A bad parcel')) });

  const page = await stage.open('/');
  await sees(page, 'Retrying failed jobs');
  await expect
    .poll(() => page.locator('main').innerText(), TWO_MINUTES)
    .toMatch(/mailer fails every attempt.*shipping has committed nothing.*Every attempt fails/s);
  await lookOver(page, 'overview-failing');
  await expect
    .poll(() => stage.flotilla('doctor').catch(({ stdout }) => stdout), TWO_MINUTES)
    .toMatch(/mailer fails every attempt.*no committed offset.*shipping/s);

  await page.getByRole('link', { name: 'Skip it…' }).click();
  await sees(page, /No commit in 1 partition.*up to 30 offsets behind.*never processes 1 record/s);
  await lookOver(page, 'group-uncommitted');
  await page.getByRole('button', { name: /^Skip 1 record/ }).click();
  await consumer.disconnect();
  await sees(page, 'shipping resumes at offset 1');
  expect(await committedOffsets(stage.client, 'shipping')).toMatchObject([{ offset: 1 }]);
});

it('calls nothing solved or safe while brokers die, and gives no verdict without them', async () => {
  const { url } = await stage.startConsole();
  const [problems, overview] = [await stage.open('/problems', url), await stage.open('/', url)];
  await sees(problems, 'mailer fails every attempt');
  await stage.cluster('kill', '1');
  await sees(problems, /Broker 1 \S+ is offline/);
  await stage.cluster('kill', '2');
  const heads: string[] = [];
  await expect
    .poll(async () => heads[heads.push(await overview.locator('.head').innerText()) - 1], TWO_MINUTES)
    .toMatch(/writes are failing.*without a leader/s);
  expect(heads.filter((head) => /safe.*(without a leader|1 of 3)/s.test(head))).toEqual([]);
  await sees(problems, 'without a leader');
  expect(await problems.locator('main').innerText()).not.toContain('Solved');

  await stage.cluster('start');
  await sees(problems, /Solved.*Broker 1/s);
  expect(await problems.getByLabel('Solved').innerText()).not.toContain('mailer');
  const brokers = await stage.open('/brokers?id=2', url);
  await sees(brokers, 'Yes, without an outage');
  await stage.cluster('kill', '1', '2', '3');
  await expect
    .poll(() => brokers.locator('main').innerText(), { timeout: 12_000 })
    .toMatch(/Last known:\s*3 of 3 up.*Unknown, until the brokers respond/s);
  await lookOver(brokers, 'brokers-late');
  await sees(brokers, 'No broker has responded');
  expect(await brokers.locator('main').innerText()).not.toMatch(/Yes, without|any one may fail/);
});
