/** Every page in every state. The states are those of a real cluster; nothing in the browser is mocked. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { registryOf } from '../../../src/client/schemas/registry-of.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { link, type Query } from '../../../src/console/links.ts';
import type { PageName } from '../../../src/console/views/views.ts';
import { avroRecord } from '../../support/schema-helpers.ts';
import { lookOver } from './look-over.ts';
import { createShopTopics, ORDERS, Shop } from './shop.ts';
import { Stage, sees } from './stage.ts';

/** What a page says in each state. */
interface Expected extends Record<'empty' | 'normal' | 'huge', string | RegExp> {
  readonly query?: Query;
  readonly hugeQuery?: Query;
}

const LONG_TOPIC = `${'north-coast.warehouse-automation.'.repeat(7)}retry.0`;
const SUBJECT = 'shop.money';
const ODD_GROUP = `</script><b>$& ${'a/../'.repeat(30)}`;

/** The pages of jobs need a share group, and are in jobs.verify.ts. */
const EXPECTED: Record<Exclude<PageName, 'jobs' | 'find-jobs'>, Expected> = {
  overview: { empty: 'ready for a first record', normal: /has been stuck.*yesterday/s, huge: /29\d others/ },
  problems: { empty: 'Nothing needs you', normal: 'If nothing is done', huge: 'Checked at' },
  topics: { empty: 'There are no topics yet', normal: 'stuck', huge: /1,00\d topics/ },
  topic: {
    query: { name: ORDERS },
    hugeQuery: { name: LONG_TOPIC },
    empty: 'There is no topic',
    normal: 'orderId',
    huge: '{"lines"',
  },
  messages: {
    query: { topic: ORDERS, text: 'held' },
    hugeQuery: { topic: LONG_TOPIC },
    empty: 'no topic to read',
    normal: 'of JSON',
    huge: '1 MB of JSON',
  },
  groups: { empty: 'when a consumer starts', normal: '1 is stuck', huge: /30\d groups/ },
  group: {
    query: { name: 'billing-worker' },
    hugeQuery: { name: ODD_GROUP },
    empty: 'There is no group',
    normal: 'Stuck on partition 3',
    huge: ODD_GROUP,
  },
  schemas: { empty: 'Subjects appear', normal: '1 subject in', huge: '302 subjects' },
  subject: {
    query: { name: SUBJECT },
    hugeQuery: { name: `${LONG_TOPIC}-value` },
    empty: 'not found',
    normal: 'cents',
    huge: /and [\d,]+ more lines/,
  },
  // Topics that have schedules are in job-ids.verify.ts.
  schedules: { empty: 'No schedule was found', normal: 'No schedule was found', huge: 'topics were not searched' },
  // Open transactions are in records.verify.ts.
  transactions: { empty: 'No open transaction', normal: 'No open transaction', huge: 'No open transaction' },
  brokers: { empty: '3 of 3 up', normal: 'Yes, without an outage', huge: '3 of 3 up' },
  cluster: {
    empty: 'There are no partitions yet',
    normal: /All \d+ partitions have a leader/,
    huge: /All 1,\d+ partitions/,
  },
  // Mirrored topics are in mirror.verify.ts.
  mirror: { empty: 'Nothing is mirrored', normal: 'Nothing is mirrored', huge: 'Nothing is mirrored' },
  // Clusters that have a lake, and users, are in lake.verify.ts and access.verify.ts.
  lake: { empty: 'iceberg.warehouse', normal: 'iceberg.warehouse', huge: 'iceberg.warehouse' },
  access: { empty: 'Anyone who can connect', normal: 'Anyone who can connect', huge: 'Anyone who can connect' },
};
const PAGES = Object.entries(EXPECTED);

const stage = new Stage();

async function register(subject: string, schema: object): Promise<void> {
  await registryOf(stage.client).call('POST', `/subjects/${subject}/versions`, { schema: JSON.stringify(schema) });
}

function everyPage(state: 'empty' | 'normal' | 'huge'): void {
  it.each(PAGES)('%s', async (name, expected) => {
    const page = await stage.open(link(name, state === 'huge' ? expected.hugeQuery : expected.query));
    await sees(page, expected[state]);
    await lookOver(page, `${name}-${state}`);
  });
}

describe('empty', () => everyPage('empty'));

describe('with a shop', () => {
  let shop: Shop;
  beforeAll(async () => {
    shop = new Shop(stage);
    await shop.open();
    await register(SUBJECT, avroRecord('Money', { cents: 'long' }));
  });
  afterAll(() => shop.close());

  describe('normal', () => everyPage('normal'));

  it('error: every page keeps its data while the brokers are frozen, says so, and recovers', async () => {
    const pages = [];
    for (const [name, { query, normal }] of PAGES) {
      const page = await stage.open(link(name, query));
      await sees(page, normal);
      pages.push({ name, page, last: await page.locator('h2').allInnerTexts() });
    }
    await shop.stopWriting();
    await stage.cluster('pause', '1', '2', '3');
    try {
      for (const { name, page, last } of pages) {
        await sees(page, /No broker has responded since .*\s+Showing the last known data/);
        expect(await page.locator('h2').allInnerTexts()).toEqual(expect.arrayContaining(last));
        await lookOver(page, `${name}-error`);
      }
    } finally {
      await stage.cluster('resume', '1', '2', '3');
    }
    for (const { page } of pages) await page.locator('.lost').waitFor({ state: 'detached' });
  });
});

describe('loading', () => {
  let url: string;
  beforeAll(async () => {
    await stage.cluster('pause', '1', '2', '3');
    ({ url } = await stage.startConsole('--timeout', '900'));
  });
  afterAll(() => stage.cluster('resume', '1', '2', '3'));

  it.each(PAGES)('%s', async (name, { query }) => {
    const page = await stage.open(link(name, query), url);
    await page.getByLabel('Loading').evaluate((bars) => bars.getAnimations()[0]?.finished.then(() => true));
    expect(await page.locator('main').innerText()).toBe('');
    await lookOver(page, `${name}-loading`);
  });
});

describe('huge', () => {
  beforeAll(async () => {
    const { client } = stage;
    const topics = await createShopTopics(client, 1000);
    await createTopic(client, LONG_TOPIC, { partitions: 250, replicationFactor: 1 });
    const fields = Object.fromEntries(Array.from({ length: 6000 }, (_, at) => [`field${at}`, 'string']));
    await register(`${LONG_TOPIC}-value`, avroRecord('Wide', fields));
    for (const name of topics.slice(0, 300)) await register(`${name}-value`, avroRecord('Order', { id: 'long' }));
    const value = Buffer.from(`{"lines":[${'{"sku":"SKU-100007"},'.repeat(47_700)}{}]}`);
    await (await Producer.open(client, LONG_TOPIC)).send([{ value, timestamp: Date.now() }]);
    await commitOffsets(
      client,
      ODD_GROUP,
      Array.from({ length: 250 }, (_, partition) => ({ topic: LONG_TOPIC, partition, offset: 0 })),
    );
    await Promise.all(
      topics
        .slice(0, 300)
        .map((name) => commitOffsets(client, `${name}-reader`, [{ topic: name, partition: 0, offset: 0 }])),
    );
  });

  everyPage('huge');

  it('navigates a virtualized table by keyboard', async () => {
    const page = await stage.open('/topics');
    await sees(page, EXPECTED.topics.huge);
    for (let row = 0; row < 60; row++) await page.keyboard.press('j', { delay: 20 });
    expect(await page.locator('tr:focus').getAttribute('aria-rowindex')).toBe('61');
    await page.keyboard.press('End');
    await page.getByLabel('shop-1999.orders').waitFor();
    expect(await page.locator('tr').count()).toBeLessThan(50);
  });
});
