/** The Access page on a secure cluster. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { alterClientQuotasApi } from '../../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage('--secure', '--nodes', '1');
const allow = (words: string) => stage.flotilla('acls', 'add', ...words.split(' '));

async function openAs(user: string) {
  const passwords = JSON.parse(readFileSync(`${stage.directory}/secure/passwords.json`, 'utf8'));
  const page = await stage.open('/access');
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').pressSequentially(`${passwords[user]}\n`);
  await sees(page, `you are ${user}`);
  return page;
}

it('shows users, permissions and quotas, and updates when they change', async () => {
  const page = await openAs('admin');
  await allow('--user web-shop --producer --topic orders. --prefixed');
  await allow('--user billing --consumer --topic orders.placed --group <b>billing</b>');
  await allow('--user * --deny --operation write,delete --topic audit.log --host 10.20.0.31');
  const entries = ['web-shop', null].map((entityName) => ({
    entity: [{ entityType: 'user', entityName }],
    ops: [{ key: 'producer_byte_rate', value: entityName ? 5e6 : 1e6, remove: false }],
  }));
  await stage.client.ask({ api: alterClientQuotasApi, body: { entries, validateOnly: false } });
  await sees(page, /user web-shop\s+writes 5 MB\/s/);
  await sees(page, 'may see, write to and create topics that begin with orders.');
  await sees(page, 'may join the group <b>billing</b>');
  await sees(page, /Everybody\s+may not write to or delete the topic audit.log from 10.20.0.31/);
  await sees(page, 'Super users may do everything: admin');
  await sees(page, /alice\s+SCRAM/);
  await lookOver(page, 'access-rules');
});

it('finds one of thousands of rules by keyboard', async () => {
  await allow(
    `--user ${'north-coast.'.repeat(15)} --operation read --topic ${Array.from({ length: 2000 }, (_, i) => `shop-${i}`)}`,
  );
  const page = await openAs('admin');
  await sees(page, 'Filter to find the others');
  await lookOver(page, 'access-many');
  await page.keyboard.type('/shop-1999');
  await sees(page, 'may read the topic shop-1999');
});

it('hides access, Raft and lake data from a user without DESCRIBE on the cluster', async () => {
  await allow('--user alice --deny --operation all --cluster');
  const page = await openAs('alice');
  await sees(page, 'Shown only to users who may see the cluster');
  expect(await page.content()).not.toContain('web-shop');
  await lookOver(page, 'access-refused');
  await page.keyboard.type('gc');
  await sees(page, 'No broker reports its elections');
  await page.keyboard.type('gl');
  await sees(page, /Lake and tiering\s+Shown only to users/);
});

it('applies ACLs to exporting, resending, emptying and transactions', async () => {
  for (const topic of ['locked', 'public']) {
    await createTopic(stage.client, topic, { partitions: 1 });
    await (await Producer.open(stage.client, topic)).send([{ value: Buffer.from('a'), timestamp: Date.now() }]);
  }
  await allow('--user alice --deny --operation read,write,delete --topic locked');
  await allow('--user alice --deny --operation all --transactional-id locked');
  const { request } = await openAs('alice');
  const post = async (name: string, data: object) => (await request.post(`/api/${name}`, { data })).text();
  const first = (topic: string) => ({ topic, partition: 0, offset: 0 });
  const topic = 'locked';
  const plan = JSON.parse(await post('planEmpty', { topic }));
  expect(plan.count).toEqual({ records: 1, isExact: false });
  expect(await post('resendRecord', { source: first('public'), topic: 'public' })).toContain('sent to');
  for (const [name, input] of [
    ['stream/export', { topic, text: '', from: 'oldest', at: 0, withUncommitted: true }],
    ['outcomes', { topic, records: [first(topic)] }],
    ['resendRecord', { source: first(topic), topic: 'public' }],
    ['resendRecord', { source: first('public'), topic }],
    ['emptyTopic', { topic, ...plan }],
    ['transactionStarts', { id: 'locked' }],
    ['abortTransaction', { id: 'locked', startedMs: 0 }],
  ])
    expect(await post(name, input), name).toContain('you do not have permission');
});

it('suggests --command-config when a command has no credentials', async () => {
  const command = stage.flotilla('topics', 'list', '--command-config', '', '--timeout', '2');
  await expect(command).rejects.toThrow('pass --command-config FILE');
});
