/** Finding, exporting, writing and deleting records, and transactions. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { HOUR_MS } from '../../../src/console/format.ts';
import { link } from '../../../src/console/links.ts';
import { localIso } from '../../../src/console/web/time.ts';
import { beginTransaction } from '../../support/begin-transaction.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('offsets.topic.num.partitions=3');
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

async function payments(topic: string, count: number, policy = 'delete'): Promise<void> {
  await createTopic(stage.client, topic, { partitions: 3, configs: [{ name: 'cleanup.policy', value: policy }] });
  const records = Array.from({ length: count }, (_, id) => ({
    timestamp: Date.now() - (count - id) * 200_000,
    key: Buffer.from(`customer-${id % 40}`),
    value: Buffer.from(JSON.stringify({ id, status: id % 2 ? 'failed' : 'paid', card: { brand: 'visa' } })),
    headers: [{ key: 'content-type', value: Buffer.from('application/json') }],
  }));
  await (await Producer.open(stage.client, topic)).send(records);
}

async function exportedLines(page: Page, scope: string): Promise<string[]> {
  await click(page, 'Export…');
  await page.getByLabel('Records', { exact: true }).selectOption(scope);
  const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Save as JSON lines')]);
  return readFileSync(await download.path(), 'utf8')
    .trim()
    .split('\n');
}

it('finds text as the panel shows it, filters by key and field, and exports', async () => {
  await payments('payments', 400);
  const page = await stage.open('/messages?topic=payments');
  await page.getByLabel('Text in key').pressSequentially('"status": "failed" content-type: application/json \n');
  await sees(page, '100 found');
  await page.locator('.json mark', { hasText: '"status": "failed"' }).waitFor();
  expect(await exportedLines(page, 'all')).toHaveLength(200);
  expect(await exportedLines(page, 'listed')).toHaveLength(100);
  await page.getByLabel('Exact key').pressSequentially('customer-3\n');
  await sees(page, /\s10 found/);
  await page.getByLabel('JSON field').pressSequentially('id >\n');
  await sees(page, 'JSON field: Enter conditions');
  await page.keyboard.type(' 100\n');
  await sees(page, /\s7 found.*of JSON/s);
  await lookOver(page, 'records-filtered');
  await page.getByText('All with this key').click();
  await sees(page, /\s10 found/);

  await click(page, 'Export…');
  await lookOver(page, 'records-export');
  await page.route('**/stream/export', async (route) => {
    const [first] = (await (await route.fetch()).text()).split('\n');
    await route.fulfill({ body: `${first}\n` });
  });
  await click(page, 'Save as JSON lines');
  await sees(page, 'Nothing was saved. The console closed the stream');
});

it('searches and exports between two times, wherever the records are in the log', async () => {
  const topic = 'readings';
  await createTopic(stage.client, topic, { partitions: 1 });
  const firstMs = (Math.floor(Date.now() / HOUR_MS) - 12) * HOUR_MS;
  const msOf = (hour: number): number => firstMs + hour * HOUR_MS;
  const records = [0, 1, 5, 2, 3, 7, 1, 6].map((hour) => ({
    key: Buffer.from('meter'),
    value: Buffer.from(`hour ${hour}`),
    timestamp: msOf(hour),
  }));
  await (await Producer.open(stage.client, topic)).send(records);
  const page = await stage.open(link('messages', { topic, from: 'time', at: msOf(4) }));
  await sees(page, /\s3 shown/);
  await page.getByLabel('Before').fill(localIso(msOf(7)).slice(0, 16));
  await sees(page, 'Press Find to apply the filters');
  await click(page, 'Find');
  await sees(page, /\s2 found/);
  await page.reload();
  await sees(page, /\s2 found.*Written.*\(\S+\)/s);
  await lookOver(page, 'records-between');
  expect((await exportedLines(page, 'all')).map((line) => JSON.parse(line).value)).toEqual(['hour 5', 'hour 6']);
  await page.getByLabel('Before').fill(localIso(msOf(3)).slice(0, 16));
  await click(page, 'Find');
  await sees(page, 'Before: Enter a time after the start');
  await page.getByLabel('From', { exact: true }).selectOption('newest');
  await sees(page, /\s4 found/);
});

it('finds quoted words and escaped letters, and shows texts as they were written', async () => {
  const topic = 'notes';
  await createTopic(stage.client, topic, { partitions: 1 });
  const log = `[2027-01-05  14:32:07] "GET /"\n`.repeat(2000);
  const values = [log, String.raw`{"name": "Jos\u00e9"}`, 'The card was declined', 'invoice\u202efdp.exe'];
  const records = values.map((text, at) => ({
    key: Buffer.from(`a\u202e${at}`),
    value: Buffer.from(text),
    timestamp: Date.now(),
  }));
  await (await Producer.open(stage.client, topic)).send(records);
  const page = await stage.open(link('messages', { topic }));
  await sees(page, /a\\u202e3\s+invoice\\u202efdp.*Size/s);
  expect(await page.locator('main').innerText()).not.toContain('\u202e');
  for (const [text, mark] of [
    ['José', String.raw`Jos\u00e9`],
    ['"declined"', 'declined'],
  ] as const) {
    await page.goto(link('messages', { topic, text }));
    await sees(page, /\s1 found/);
    expect(await page.locator('.json mark').innerText()).toBe(mark);
  }
  await page.goto(link('messages', { topic, text: 'GET' }));
  await sees(page, 'kB of text');
  expect(await page.locator('.json').textContent()).toContain(log.slice(0, 200));
});

it('shows on a phone whether a broker can be stopped, without scrolling', async () => {
  const page = await stage.open('/brokers');
  await page.setViewportSize({ width: 390, height: 844 });
  const { y, height } = (await page.getByRole('heading', { name: 'Yes, without an outage' }).boundingBox())!;
  expect(y + height).toBeLessThan(600);
  await lookOver(page, 'brokers-verdict');
});

it('writes a tombstone with a header, sends it to another topic, and empties that topic', async () => {
  await payments('accounts', 0, 'compact');
  await payments('accounts.retry', 20);
  const page = await stage.open('/topic?name=accounts');
  await click(page, 'Write a record…');
  await page.keyboard.type('ada');
  await page.getByLabel('Tombstone').check();
  await page.getByLabel('Partition', { exact: true }).selectOption('2');
  await click(page, 'Add a header');
  await page.getByLabel('Name of header 1').fill('reason');
  await page.getByLabel('Text of header 1').fill('account closed');
  await lookOver(page, 'records-write');
  await click(page, 'Write a tombstone');
  await sees(page, 'Tombstone written to accounts, partition 2, offset 0');
  await click(page, 'Empty…');
  await sees(page, 'cannot be emptied while it is only compacted');
  await lookOver(page, 'records-empty-compacted');

  await page.goto('/messages?topic=accounts');
  await click(page, 'Resend…');
  await page.getByLabel('To topic').selectOption('accounts.retry');
  await click(page, 'Send a copy');
  await sees(page, 'sent to accounts.retry');
  await page.goto('/messages?topic=accounts.retry&key=ada');
  await sees(page, /reason: account closed.*a tombstone/s);

  await page.goto('/topic?name=accounts.retry');
  await click(page, 'Empty…');
  expect(await page.getByRole('button', { name: 'Delete 21 records' }).isDisabled()).toBe(true);
  await page.keyboard.type('accounts.retry\n');
  await sees(page, /No records\..*Topic accounts.retry emptied/s);
});

it('marks aborted and open records, and updates them when their transactions end', async () => {
  const topic = 'ledger';
  await createTopic(stage.client, topic, { partitions: 1 });
  const begin = (id: string) =>
    beginTransaction(stage.bootstrap, id, { topic, messages: [{ key: id, value: '{"amount":12}' }] });
  await (await begin('billing-0')).commit();
  await (await begin('billing-1')).abort();
  await begin('billing-2');
  const last = await begin('billing-3');
  const page = await stage.open('/messages?topic=ledger');
  await sees(page, /all 4 records.*open\s+billing-3.*open\s+billing-2.*aborted\s+billing-1.*committed\s+billing-0/s);
  await lookOver(page, 'records-outcomes');
  await click(page, 'Resend…');
  await sees(page, 'All consumers will get the copy');
  await lookOver(page, 'records-resend');
  await page.keyboard.press('Escape');

  const other = await stage.open('/topic?name=ledger');
  await sees(other, /aborted\s+billing-1/);
  await lookOver(other, 'records-topic');
  await other.keyboard.type('gx');
  await sees(other, /2 open.*billing-2.*billing-3.*ledger\s+0\s+offset \d/s);
  await lookOver(other, 'transactions-open');
  await last.commit();
  await sees(page, /committed\s+billing-3.*open\s+billing-2/s);
  await click(other, 'Abort billing-2');
  await lookOver(other, 'transactions-abort');
  await click(other, 'Abort the transaction');
  await sees(other, 'No open transaction');
  await sees(page, /aborted\s+billing-2/);
});

it('exports from a read-only console, which offers no resending', async () => {
  await payments('guarded', 3);
  const page = await stage.open('/messages?topic=guarded', (await stage.startConsole('--read-only')).url);
  await sees(page, 'of JSON');
  expect(await page.getByRole('button').filter({ hasText: '…' }).allInnerTexts()).toEqual(['Export…']);
  expect(await exportedLines(page, 'all')).toHaveLength(3);
});

it('says that all writes fail without a majority, and keeps every group', async () => {
  await payments('stalled', 1);
  for (const group of ['audit-a', 'audit-b', 'audit-c'])
    await commitOffsets(stage.client, group, [{ topic: 'stalled', partition: 0, offset: 0 }]);
  const page = await stage.open('/');
  await sees(page, 'audit-c');
  await stage.cluster('kill', '2', '3');
  await sees(page, /All writes are failing(.*audit-.[^a-z]+No coordinator){3}/s);
  await lookOver(page, 'overview-no-majority');
});
