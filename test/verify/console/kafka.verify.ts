/** The console on Apache Kafka, which has none of Flotilla's own requests. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { it, onTestFinished } from 'vitest';
import { createClient, parseEndpoints } from '../../../src/cli/connection-options.ts';
import { ORDERS, Shop } from './shop.ts';
import { Stage, screenshot, sees } from './stage.ts';
import { skipStuckRecord } from './stuck-record.ts';

const stage = new Stage('--nodes', '1');

function java(...words: string[]): void {
  const child = spawn('kafka-class', words, { stdio: 'ignore' });
  onTestFinished(async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
}

/** On the ports that a second and third broker of the stage would have. */
async function startKafka(): Promise<string> {
  const [broker, controller] = [1, 2].map((step) => `127.0.0.1:${parseEndpoints(stage.bootstrap)[0]!.port + step}`);
  const file = join(stage.directory, 'kafka.properties');
  const properties = [
    'process.roles=broker,controller',
    'node.id=1',
    `listeners=PLAINTEXT://${broker},CONTROLLER://${controller}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${controller}`,
    `log.dirs=${join(stage.directory, 'kafka')}`,
    'log.cleaner.dedupe.buffer.size=2000000',
    'offsets.topic.replication.factor=1',
    'offsets.topic.num.partitions=1',
  ];
  writeFileSync(file, properties.join('\n'));
  await promisify(execFile)('kafka-class', [
    'kafka.tools.StorageTool',
    'format',
    '-t',
    'AAAAAAAAAAAAAAAAAAAAAQ',
    '-c',
    file,
  ]);
  java('kafka.Kafka', file);
  return broker!;
}

it('skips a stuck record, and shows every page', async () => {
  const bootstrap = await startKafka();
  const client = createClient({ bootstrapServer: parseEndpoints(bootstrap), timeout: 120 });
  const shop = new Shop({ client, bootstrap });
  onTestFinished(() => shop.close().finally(() => client.close()));
  await shop.open();
  const consumer = `--bootstrap-server ${bootstrap} --topic ${ORDERS} --group new-protocol --consumer-property group.protocol=consumer`;
  java('org.apache.kafka.tools.consumer.ConsoleConsumer', ...consumer.split(' '));
  const page = await stage.open('/', (await stage.startConsole('--bootstrap-server', bootstrap)).url);
  await skipStuckRecord(page, shop, 'kafka-stuck');

  await page.goto('/group?name=new-protocol');
  await sees(page, 'Keeps up');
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
