/** The console changes only what its dialog has shown. */
import { Kafka } from 'kafkajs';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { commitOffsets, committedOffsets } from '../../../src/client/admin/group-positions.ts';
import { alterConfigs, ownConfigs } from '../../../src/client/configs.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic, deleteTopics } from '../../../src/client/topics.ts';
import { DAY_MS } from '../../../src/console/format.ts';
import { findFreePort } from '../../../src/local/free-port.ts';
import { openQueue, RejectJobError } from '../../../src/queue/queue.ts';
import { startMailer } from '../../support/queue-workers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('offsets.topic.num.partitions=3');

const click = (page: Page, name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();

async function write(topic: string, count: number, { ageMs = 0, partitions = 1 } = {}): Promise<void> {
  const record = (at: number) => ({
    value: Buffer.alloc(100),
    timestamp: Date.now() - ageMs,
    partition: at % partitions,
  });
  await (await Producer.open(stage.client, topic)).send(Array.from({ length: count }, (_, at) => record(at)));
}

it('keeps a topic that got records or was replaced, and wants its whole name', async () => {
  const topic = 'production.warehouse-automation.orders';
  await createTopic(stage.client, topic, { partitions: 1 });
  await commitOffsets(stage.client, 'stopped', [{ topic, partition: 0, offset: 0 }]);
  const page = await stage.open(`/topic?name=${topic}`);
  await sees(page, 'No members');
  await click(page, 'Delete…');
  await sees(page, /Deleted\s+0 records/);
  await page.getByLabel('To delete it').fill(topic.slice(-12));
  expect(await page.getByRole('button', { name: 'Delete topic and records' }).isDisabled()).toBe(true);
  await page.getByLabel('To delete it').fill(topic);
  await write(topic, 500);
  await click(page, 'Delete topic and records');
  await sees(page, /Deleted\s+500 records.*not read them\s+stopped.*was kept/s);
  await lookOver(page, 'delete-changed');

  await deleteTopics(stage.client, [topic]);
  await createTopic(stage.client, topic, { partitions: 1 });
  await write(topic, 100);
  await page.getByLabel('Also delete the records').check();
  await click(page, 'Delete topic and records');
  await sees(page, /Deleted\s+100 records.*replaced meanwhile/s);
  await write(topic, 1);
  await click(page, 'Delete topic and records');
  await sees(page, `Topic ${topic} deleted`);
});

it('discards only the dead jobs that it counted, and acts on no filter that is only typed', async () => {
  const brokers = [stage.bootstrap];
  const queue = await openQueue({ brokers, topic: 'emails' });
  onTestFinished(() => queue.close());
  await startMailer({ brokers }, {}, () => Promise.reject(new RejectJobError('No such address')));
  const dead = async () => JSON.parse(await stage.flotilla('jobs', 'list', 'mailer', '--state', 'dead', '--json')).jobs;
  async function kill(count: number, total: number): Promise<void> {
    await queue.add(Array.from({ length: count }, () => ({ value: 'a' })));
    await expect.poll(dead, { timeout: 45_000 }).toHaveLength(total);
  }
  await kill(31, 31);
  const page = await stage.open('/jobs?name=mailer&state=dead');
  await sees(page, 'Discard all…');
  await page.getByLabel('Text in the reason').fill('timeout');
  await sees(page, 'Press Find to apply the filters');
  expect(await page.getByRole('button', { name: 'Discard all…' }).count()).toBe(0);
  await lookOver(page, 'jobs-typed-filter');
  await page.getByLabel('Text in the reason').fill('');
  await click(page, 'Discard all…');
  await sees(page, 'Discard 31 jobs');
  await kill(12, 43);
  await click(page, 'Discard 31 jobs');
  await sees(page, 'Discarded 31 dead jobs');
  expect(await dead()).toHaveLength(12);

  await page.goto('/messages?topic=emails');
  await sees(page, 'Export…');
  await page.getByLabel('Exact key').fill('user-1');
  await sees(page, 'Press Find to apply the filters');
  expect(await page.getByRole('button', { name: 'Export…' }).count()).toBe(0);
});

it('keeps a limit that someone else has set meanwhile', async () => {
  const page = await stage.open('/group?name=mailer');
  await click(page, 'Limits…');
  await alterConfigs(stage.client, { kind: 'group', name: 'mailer' }, [
    { name: 'share.rate.limit.records', value: '7' },
  ]);
  await page.getByLabel('Jobs that may run at once').fill('2');
  await click(page, 'Save');
  await sees(page, 'runs at most 7 jobs per second, and at most 2 jobs at once');
});

it('resets only the chosen partition, although the group has no commit there and its member stops', async () => {
  const topic = 'parcels';
  await createTopic(stage.client, topic, { partitions: 3 });
  await write(topic, 20, { partitions: 2 });
  const offsets = [0, 1].map((partition) => ({ topic, partition, offset: 10 }));
  await commitOffsets(stage.client, 'shipping', offsets);
  const consumer = new Kafka({ brokers: [stage.bootstrap], logLevel: 0 }).consumer({ groupId: 'shipping' });
  onTestFinished(() => consumer.disconnect());
  await consumer.connect();
  await consumer.subscribe({ topic });
  await consumer.run({ eachMessage: async () => {} });
  const page = await stage.open('/group?name=shipping');
  await page.getByLabel('What').selectOption('parcels:2');
  await page.getByLabel('To', { exact: true }).selectOption('earliest');
  await sees(page, 'Stop its members first');
  await consumer.disconnect();
  await sees(page, 'No members');
  await click(page, 'Set the offsets');
  await sees(page, 'resumes at offset 0 in parcels, partition 2');
  expect(await committedOffsets(stage.client, 'shipping')).toMatchObject([...offsets, { partition: 2, offset: 0 }]);
});

it('takes durations and sizes with units, and tells an empty value from the default', async () => {
  const topic = 'ledger';
  await createTopic(stage.client, topic, { partitions: 1, configs: [{ name: 'retention.ms', value: '-1' }] });
  await write(topic, 40, { ageMs: 8 * DAY_MS });
  await write(topic, 60);
  const page = await stage.open(`/topic?name=${topic}`);
  await page.getByLabel('Change retention.ms').click();
  await page.getByLabel('Value').fill('3');
  await sees(page, 'Enter a number with its unit');
  await page.getByLabel("Use the cluster's default").check();
  await sees(page, 'Let 40 records expire');
  await page.getByLabel("Use the cluster's default").uncheck();
  await page.getByLabel('Value').fill('30 days');
  await sees(page, /Until now\s+no limit\s+From now on\s+30 days/);
  await click(page, 'Change the setting');
  await sees(page, 'is now 30 days');

  await page.getByLabel('Change retention.bytes').click();
  await page.getByLabel('Value').fill('5kB');
  await sees(page, /about 5\d of 100 records/);
  await lookOver(page, 'setting-size');
  await click(page, 'Cancel');

  await page.getByLabel('Change cleanup.policy').click();
  await page.getByLabel('Value').fill('');
  await sees(page, /From now on\s+empty/);
  const [, ...command] = (await page.locator('dialog .cmd code').innerText()).replaceAll("'", '').split(/[\s\\]+/);
  await click(page, 'Change the setting');
  await sees(page, 'is now empty');
  const configs = { 'cleanup.policy': '', 'retention.ms': `${30 * DAY_MS}` };
  expect(await ownConfigs(stage.client, topic)).toEqual(configs);
  await stage.flotilla(...command);
  expect(await ownConfigs(stage.client, topic)).toEqual(configs);
  const dryRun = await stage.flotilla(
    'configs',
    'set',
    '--topic',
    topic,
    'cleanup.policy=delete',
    'retention.ms=3d',
    '--dry-run',
  );
  expect(dryRun).toContain('would delete up to 40 records');
});

it('admits only the browser that opens its link, if other machines may reach it', async () => {
  const port = await findFreePort(1);
  const url = `http://127.0.0.1:${port}`;
  const { url: link } = await stage.startConsole('--url', url, '--port', `${port}`);
  const page = await stage.open('/topics', url);
  await sees(page, 'Open the link that the console printed');
  await lookOver(page, 'login-token');
  await page.goto('/topics#token=wrong');
  await sees(page, 'Wrong token');
  const admitted = await stage.open(`/topics${new URL(link).hash}`, url);
  await sees(admitted, 'ledger');
  expect(admitted.url()).toBe(`${url}/topics`);
  await page.goto(`/topics${new URL(link).hash}`);
  await sees(page, 'ledger');
});

it('does not count the records of an offline partition as none', async () => {
  const topic = 'single';
  await createTopic(stage.client, topic, { partitions: 1, replicationFactor: 1 });
  await write(topic, 1000);
  const { leaderId } = (await stage.client.metadata([topic])).topics[0]!.partitions[0]!;
  await stage.cluster('kill', `${leaderId}`);
  const page = await stage.open(`/topic?name=${topic}`);
  await sees(page, '1 without a leader');
  expect(await page.locator('.facts').innerText()).not.toContain('0 B');
  await click(page, 'Delete…');
  await sees(page, 'an unknown number of records, because 1 partition is offline');
  await lookOver(page, 'delete-offline');
  await page.getByLabel('To delete it').fill(topic);
  await click(page, 'Delete topic and records');
  await sees(page, 'Topic single deleted');
});
