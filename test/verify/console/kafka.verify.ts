/** The console on Apache Kafka, which lacks Flotilla's admin APIs. */
import { expect, it, onTestFinished } from 'vitest';
import { createClient, parseEndpoints } from '../../../src/cli/connection-options.ts';
import { Producer } from '../../../src/client/producer.ts';
import { partitionsOf } from '../../../src/client/topic-partition.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { beginTransaction } from '../../support/begin-transaction.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { RunningProgram } from '../running-program.ts';
import { startKafka } from '../start-kafka.ts';
import { ORDERS, Shop } from './shop.ts';
import { Stage, screenshot, sees } from './stage.ts';
import { skipStuckRecord } from './stuck-record.ts';

const stage = new Stage('--nodes', '1');

it('skips a stuck record, and shows every page', async () => {
  const bootstrap = await startKafka();
  const client = createClient({ bootstrapServer: parseEndpoints(bootstrap), timeout: 120 });
  const shop = new Shop({ client, bootstrap });
  onTestFinished(() => shop.close().finally(() => client.close()));
  await shop.open();
  const consumer = `--bootstrap-server ${bootstrap} --topic ${ORDERS} --group new-protocol --consumer-property group.protocol=consumer`;
  new RunningProgram('kafka-class', ['org.apache.kafka.tools.consumer.ConsoleConsumer', ...consumer.split(' ')]);
  const page = await stage.open('/', (await stage.startConsole('--bootstrap-server', bootstrap)).url);
  await skipStuckRecord(page, shop, 'kafka-stuck');

  await page.goto('/group?name=new-protocol');
  await sees(page, 'Keeping up');
  await page.goto(`/topic?name=${ORDERS}#settings`);
  await sees(page, /orderId.*retention\.ms\s+7 days/s);
  await screenshot(page, 'kafka-page-topic');
  await page.goto(`/messages?topic=${ORDERS}&live=1`);
  await sees(page, /Live\..*orderId/s);
  for (const entry of await page.locator('nav a').all()) {
    await entry.press('Enter');
    await page.locator('main h1').waitFor();
    await screenshot(page, `kafka-page-${await entry.locator('kbd').textContent()}`);
  }
});

it('shows and resets a share group, for which Kafka has no counts', async () => {
  const bootstrap = await startKafka();
  const client = createClient({ bootstrapServer: parseEndpoints(bootstrap), timeout: 120 });
  onTestFinished(() => client.close());
  await createTopic(client, 'emails');
  await expect.poll(() => partitionsOf(client, 'emails'), { timeout: 30_000 }).toHaveLength(1);
  await (await Producer.open(client, 'emails')).send([
    { key: null, value: Buffer.from('good'), timestamp: Date.now() },
  ]);
  const worker = await startMailer({ brokers: [bootstrap] });
  const page = await stage.open('/group?name=mailer', (await stage.startConsole('--bootstrap-server', bootstrap)).url);
  // Kafka stores the start offset from before the latest acknowledgement.
  await sees(page, /share group.*1 member.*Start offset\s+Lag\s+emails\s+0\s+[01]\s+0/is);
  await screenshot(page, 'kafka-share-group');
  await worker.stop();
  const groups = (words: string) => stage.flotilla('groups', ...words.split(' '), '--bootstrap-server', bootstrap);
  expect(await groups('describe mailer')).toMatch(
    /START +LAG\nemails +0 +[01] +0\n.*errors.deadletterqueue.topic.name +dlq.mailer\n.*share.delivery.count.limit +10/s,
  );
  expect(await groups('list')).toMatch(/mailer +Empty +share +share +0/);
  expect(await groups('reset-offsets mailer --topic emails --to latest')).toMatch(/emails +0 +1 /);
  expect(await groups('resend mailer')).toContain('nothing new to send in dlq.mailer');
  expect(await groups('delete mailer')).toContain('Deleted mailer');
});

it('marks the records of transactions, aborts one, and empties the topic', async () => {
  const [bootstrap, topic] = [await startKafka(), 'ledger'];
  const client = createClient({ bootstrapServer: parseEndpoints(bootstrap), timeout: 120 });
  onTestFinished(() => client.close());
  await createTopic(client, topic);
  const begin = (id: string) => beginTransaction(bootstrap, id, { topic, messages: [{ value: id }] });
  await (await begin('first')).abort();
  await (await begin('second')).commit();
  await begin('third');
  await (await begin('fourth')).abort();
  const page = await stage.open(
    '/messages?topic=ledger&from=oldest',
    (await stage.startConsole('--bootstrap-server', bootstrap)).url,
  );
  await sees(page, /all 4 records.*aborted.*first.*committed.*second.*open.*third.*aborted.*fourth/s);
  await page.keyboard.type('gx');
  await page.getByLabel('Abort third').click();
  await page.getByRole('button', { name: 'Abort the transaction' }).click();
  await sees(page, 'No open transaction');
  await page.goto('/topic?name=ledger');
  await page.getByRole('button', { name: 'Empty…' }).click();
  await sees(page, 'Delete 4 records');
  await page.keyboard.type('ledger\n');
  await sees(page, /No records\..*Topic ledger emptied/s);
});
