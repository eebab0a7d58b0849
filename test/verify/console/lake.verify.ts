/** The Lake page on a cluster whose warehouse and object store are local directories. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees, tabTo } from './stage.ts';

const folder = mkdtempSync(join(tmpdir(), 'flotilla-console-lake-'));
for (const name of ['lake', 'store']) mkdirSync(join(folder, name));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const stage = new Stage(`iceberg.warehouse=${folder}/lake`, `remote.storage.url=file://${folder}/store`);

function create(topic: string, settings: Record<string, string | number | boolean>) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value: `${value}` }));
  return createTopic(stage.client, topic, { partitions: 1, replicationFactor: 1, configs });
}

async function write(topic: string, ...values: string[]): Promise<void> {
  const producer = await Producer.open(stage.client, topic);
  await producer.send(values.map((value) => ({ value: Buffer.from(value), timestamp: Date.now() })));
}

it('starts an export by keyboard, lists dead-letter records by reason, replays them and links to one', async () => {
  await create('orders.placed', { 'iceberg.commit.interval.ms': 500 });
  await write('orders.placed', '{"total":12}');
  const page = await stage.open('/lake');
  const press = (text: string) => tabTo(page, text).then(() => page.keyboard.press('Enter'));
  await sees(page, 'To export one');
  await lookOver(page, 'lake-unused');
  await press('Export a topic…');
  await page.getByLabel('Row format').press('ArrowDown');
  await press('Start the export');
  await sees(page, /1 topic is exported[\s\S]*\d\d:\d\d:\d\d/);

  await write('orders.placed', '{"total":1,940.00}', '{"total":<b>7</b>}', '{"total":');
  await create('audit.log', { 'remote.storage.enable': true, 'segment.bytes': 2 ** 20, 'local.retention.ms': 1 });
  await write('audit.log', ...new Array<string>(8).fill('x'.repeat(600_000)));
  await sees(page, /3 records rejected\s+[\d.]+ MB in the object store/);
  await lookOver(page, 'lake-rejects');
  expect(await stage.flotilla('lake', 'rejects', 'orders.placed')).toMatch(/2 +0@1 +The value is not JSON from byte/);
  await press('Try again');
  await sees(page, /0 records of\s+orders.placed\s+added to the table, 3 still rejected/);
  await press('Pause');
  await press('Resume');
  await sees(page, 'has resumed');
  await page.getByRole('link', { name: 'not JSON from byte' }).press('Enter');
  await sees(page, '1,940.00');
});

it('has no buttons when it is read-only, and says why an export fails', async () => {
  const { url } = await stage.startConsole('--read-only');
  const page = await stage.open('/lake', url);
  await sees(page, '3 records rejected');
  expect(await page.getByRole('button', { name: /Pause|Try again|Export/ }).count()).toBe(0);
  rmSync(join(folder, 'lake/kafka/orders.placed'), { recursive: true });
  await write('orders.placed', '{"total":13}');
  await sees(page, /1 export failing[\s\S]*cannot be exported/);
  await lookOver(page, 'lake-failing');
});

it('shows hundreds of exports', async () => {
  const settings = { 'iceberg.enable': true, 'iceberg.pause': true, 'remote.storage.enable': true };
  await Promise.all(
    Array.from({ length: 210 }, (_, i) => create(`${'north-coast.'.repeat(1 + (i % 9))}${i}`, settings)),
  );
  const page = await stage.open('/lake');
  await sees(page, /21\d topics are exported/);
  await lookOver(page, 'lake-many');
});

it('warns of unexported records before it empties an exported and tiered topic', async () => {
  await create('clicks', { 'iceberg.enable': true, 'iceberg.pause': true, 'remote.storage.enable': true });
  await write('clicks', 'a', 'b', 'c');
  const page = await stage.open('/topic?name=clicks');
  await page.getByRole('button', { name: 'Empty…' }).click();
  await sees(page, /will lack up to 3 records.*in tiered storage.*table keeps its rows.*topics trim clicks/s);
  await lookOver(page, 'records-empty');
  await page.keyboard.type('clicks\n');
  await sees(page, /No records\..*Topic clicks emptied/s);
});
