/** The console on Apache Kafka, which lacks Flotilla's admin APIs. */
import { it, onTestFinished } from 'vitest';
import { createClient, parseEndpoints } from '../../../src/cli/connection-options.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { beginTransaction } from '../../support/begin-transaction.ts';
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
