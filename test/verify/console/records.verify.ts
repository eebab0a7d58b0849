/** Finding, exporting, writing and deleting records, and transactions. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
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
