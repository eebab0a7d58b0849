/** End-to-end console workflows, driven by keyboard. */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { Kafka } from 'kafkajs';
import type { Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { commitOffsets, committedOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { HOUR_MS } from '../../../src/console/format.ts';
import { lookOver } from './look-over.ts';
import { order, Shop } from './shop.ts';
import { Stage, screenshot, sees, tabTo } from './stage.ts';
import { skipStuckRecord } from './stuck-record.ts';

async function press(page: Page, text: string): Promise<void> {
  await tabTo(page, text);
  await page.keyboard.press('Enter');
}

async function find(page: Page, text: string): Promise<void> {
  await page.keyboard.press('Control+k');
  await page.keyboard.type(text);
  await page.getByRole('option', { selected: true, name: new RegExp(`^${text}`) }).waitFor();
  await page.keyboard.press('Enter');
}

describe('a cluster with a hung consumer', () => {
  const stage = new Stage('offsets.topic.num.partitions=3');

  it('blames no single record, and has a headline that matches its problems', async () => {
    await createTopic(stage.client, 'mail', { partitions: 6, replicationFactor: 1 });
    await (await Producer.open(stage.client, 'mail')).send(
      Array.from({ length: 60 }, (_, i) => order(i, Date.now() - HOUR_MS)),
    );
    const offsets = [0, 1, 2, 3, 4, 5].map((partition) => ({ topic: 'mail', partition, offset: 0 }));
    for (const group of ['mailer', 'archive', 'audit']) await commitOffsets(stage.client, group, offsets);
    const brokers = (await stage.client.metadata([])).brokers.map(({ host, port }) => `${host}:${port}`);
    const consumer = new Kafka({ brokers, logLevel: 0 }).consumer({ groupId: 'mailer', sessionTimeout: 120_000 });
    const hung = new Promise<void>((resolve) =>
      onTestFinished(() => {
        resolve();
        return consumer.disconnect();
      }),
    );
    await consumer.connect();
    await consumer.subscribe({ topic: 'mail' });
    await consumer.run({ eachMessage: () => hung });
    const page = await stage.open('/');
    await sees(page, 'mailer has been stuck on 6 partitions');
    await sees(page, 'Some writes have only one copy. Two things need you. Two things are worth watching.');
    await sees(page, '1 more problem');
    await screenshot(page, 'hung-overview');
    await press(page, 'Partition 4, offset 0');
    await sees(page, 'mailer is stuck here, and in 5 other partitions');
    await screenshot(page, 'hung-record');
    expect(await page.getByRole('link', { name: 'Skip it' }).count()).toBe(0);
  });
});

describe('an open cluster', () => {
  const stage = new Stage('offsets.topic.num.partitions=3');

  /** One order an hour, the last one half an hour ago. */
  async function topicOfOrders(topic: string, count: number): Promise<Producer> {
    await createTopic(stage.client, topic, { partitions: 6, configs: [{ name: 'retention.ms', value: '-1' }] });
    const producer = await Producer.open(stage.client, topic);
    await producer.send(Array.from({ length: count }, (_, i) => order(i, Date.now() - (count - i - 0.5) * HOUR_MS)));
    return producer;
  }

  it('finds a stuck record, skips it, and sees the group recover', async () => {
    const shop = new Shop(stage);
    onTestFinished(() => shop.close());
    await shop.open();
    await skipStuckRecord(await stage.open('/'), shop, 'stuck');
  });

  it('loads less than 80 kB, and reaches every page by its letter', async () => {
    const page = await stage.open('/');
    const assets = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name));
    let bytes = 0;
    for (const url of [stage.url, ...assets.filter((each) => !each.includes('/api/'))])
      bytes += gzipSync(await (await fetch(url)).text()).length;
    expect(bytes).toBeGreaterThan(30_000);
    expect(bytes).toBeLessThan(80_000);
    for (const entry of await page.locator('nav a').all()) {
      await page.keyboard.type(`g${await entry.locator('kbd').textContent()}`);
      await page.locator('main h1').waitFor();
      expect(await entry.getAttribute('aria-current')).toBe('page');
    }
    await press(page, 'Theme: system');
    await page.keyboard.press('Enter');
    await page.reload();
    expect(await page.evaluate(() => getComputedStyle(document.body).backgroundColor)).toBe('rgb(14, 22, 27)');
  });

  it('shows markup as text and binary data as bytes, and truncates a large value until it is expanded', async () => {
    const markup = '<img src="x" onerror="document.title=1"></script><b>held</b>';
    const large = `{"lines":[${'{"id":9223372036854775807},'.repeat(37_000)}"the end"]}`;
    await createTopic(stage.client, 'odd', { partitions: 1 });
    const producer = await Producer.open(stage.client, 'odd');
    for (const value of [markup, '\0\0\0*held', null, large]) {
      await producer.send([
        { key: Buffer.from(markup), value: value === null ? null : Buffer.from(value), timestamp: Date.now() },
      ]);
    }
    const page = await stage.open('/messages?topic=odd&from=oldest');
    await sees(page, `B of text\n${markup}`);
    expect(await page.locator('main img, .json b').count()).toBe(0);
    await page.keyboard.type('jj');
    await sees(page, '00 00 00 2a 68 65 6c 64');
    await page.keyboard.press('j');
    await sees(page, 'a tombstone');
    await page.keyboard.press('j');
    await sees(page, '"id": 9223372036854775807');
    await screenshot(page, 'story-odd-records');
    await press(page, 'Show all of it');
    await page.locator('.json', { hasText: 'the end' }).waitFor();
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Save')]);
    expect(readFileSync(await download.path(), 'utf8') === large).toBe(true);
    await page.keyboard.press('Escape');
    await page.getByLabel('The record').waitFor({ state: 'detached' });
  });

  it('resumes a search, reports "no record" only at the end, and misses nothing while live view is paused', async () => {
    const producer = await topicOfOrders('searched', 150);
    const page = await stage.open('/messages?topic=searched');
    await sees(page, /Searched back to .*: 100 of up to 150 records/);
    await press(page, 'Show more');
    await sees(page, /Searched all 150 records.*\s150 shown/);
    await page.keyboard.type('/sku-777\n');
    await sees(page, /Searched all 150 records.*No record contains “sku-777”/s);
    await press(page, 'Watch for it live');
    await sees(page, 'Live. 0 matches');
    await producer.send([order(777, Date.now()), order(778, Date.now())]);
    await sees(page, '1 match among 2 new records');
    await page.keyboard.press('Space');
    await sees(page, 'Stopped.');
    await producer.send([order(7771, Date.now())]);
    await page.keyboard.press('Space');
    await sees(page, /2 matches among 3 new records.*SKU-7771.*SKU-777"/s);
    await lookOver(page, 'story-live');
  });

  it('creates a topic and undoes it, writes a record, and deletes only when the name is typed', async () => {
    const page = await stage.open('/topics');
    await find(page, 'Create a topic');
    await page.keyboard.type('brief!\n');
    await sees(page, 'is illegal');
    await screenshot(page, 'story-create');
    await page.keyboard.press('Backspace');
    await page.keyboard.press('Enter');
    await sees(page, 'Topic brief created');
    await page.keyboard.press('u');
    await sees(page, 'Undone');
    expect(await stage.flotilla('topics', 'list')).not.toContain('brief');

    await press(page, 'Create a topic…');
    await page.keyboard.type('brief\n');
    await sees(page, 'Topic brief created');
    await find(page, 'brief');
    await press(page, 'Write a record…');
    await page.keyboard.press('Tab');
    await page.keyboard.type('hello');
    await press(page, 'Write');
    await sees(page, /hello.*Written to brief/s);
    await press(page, 'Delete…');
    await sees(page, /Deleted\s+\d[\d,]* record/);
    await page.keyboard.type('brie\n');
    await screenshot(page, 'story-delete');
    expect(await stage.flotilla('topics', 'list')).toContain('brief');
    await page.keyboard.type('f\n');
    await sees(page, 'Topic brief deleted');
    expect(await stage.flotilla('topics', 'list')).not.toContain('brief');
  });

  it('previews the effect of an offset reset and of a shorter retention', async () => {
    await topicOfOrders('costly', 60);
    await commitOffsets(stage.client, 'late', [{ topic: 'costly', partition: 0, offset: 4 }]);
    const page = await stage.open('/group?name=late#reset');
    await page.getByLabel('To', { exact: true }).press('End');
    await sees(page, 'This group processes 4 records again');
    const [, ...command] = (await page.locator('.cmd code').innerText()).split(/[\s\\]+/);
    expect(await stage.flotilla(...command)).toContain('costly');
    expect(await committedOffsets(stage.client, 'late')).toMatchObject([{ offset: 4 }]);
    await press(page, 'Read 4 records again');
    await sees(page, 'late resumes at offset 0');
    expect(await committedOffsets(stage.client, 'late')).toMatchObject([{ offset: 0 }]);

    await find(page, 'costly');
    await page.getByLabel('Change retention.ms').press('Enter');
    await page.keyboard.type('2');
    await sees(page, /12 of 60 records.*0 for certain.*not read them\s+late.*stays readable.*7 days more/s);
    await page.getByLabel('Value').press('Enter');
    await lookOver(page, 'story-retention');
    await press(page, 'Let 12 records expire');
    await sees(page, 'kept 2 days');

    await find(page, 'late');
    await sees(page, 'late loses records now');
    await press(page, 'Delete…');
    await page.keyboard.type('late\n');
    await sees(page, 'Group late deleted');

    await find(page, 'costly');
    await page.getByLabel('Change retention.ms').press('Enter');
    await page.getByLabel('Value').fill('1s');
    await sees(page, /60 of 60 records.*retention check\s+all of them/s);
  });

  it('drains a broker and undoes it, and keeps working when its only bootstrap server is killed', async () => {
    const page = await stage.open('/brokers?id=2', (await stage.startConsole()).url);
    await press(page, 'Drain broker 2…');
    await press(page, 'Drain broker 2');
    await sees(page, 'Broker 2 is handing over its partitions');
    await sees(page, 'It is being drained');
    await page.keyboard.press('u');
    await sees(page, 'Drain broker 2…');
    await stage.cluster('kill', '1');
    await sees(page, /2 of 3 up.*No: \d+ partitions would reject writes/s);
    await page.keyboard.type('go');
    await sees(page, /Broker 1 \S+ is offline.*Partitions led by 2 brokers will reject writes if/s);
    await screenshot(page, 'story-broker-away');
    await stage.cluster('restart', '1');
    await sees(page, 'Broker 1 is back');
  });

  it('offers no changes when read-only, and keeps the page when the console exits', async () => {
    await topicOfOrders('guarded', 1);
    const { url, child } = await stage.startConsole('--read-only');
    const page = await stage.open('/topic?name=guarded', url);
    await sees(page, 'retention.ms');
    expect(await page.getByRole('button').filter({ hasText: '…' }).count()).toBe(0);
    child.kill();
    await sees(page, /The console has not responded since.*retention\.ms/s);
    await expect.poll(() => child.exitCode, { timeout: 10_000 }).toBe(0);
  });

  it('is started by cluster.sh on another port when its own is taken, and stopped with the cluster', async () => {
    expect(await stage.cluster('start')).toContain(stage.url);
    await stage.cluster('stop');
    const { port } = new URL(stage.url);
    await stage.startConsole('--port', port);
    await expect(stage.flotilla('console', '--port', port)).rejects.toThrow('is in use: choose another --port');
    const [, url = ''] = /console +(\S+)/.exec(await stage.cluster('start'))!;
    expect(url).not.toBe(stage.url);
    expect(await stage.cluster('status')).toContain(url);
    await sees(await stage.open('/brokers', url), '3 of 3 up');
  });
});

describe('a secure cluster', () => {
  const stage = new Stage('--secure', '--nodes', '1');

  it("shows nothing before login, and then applies the user's permissions", async () => {
    const { alice: password } = JSON.parse(readFileSync(`${stage.directory}/secure/passwords.json`, 'utf8'));
    await createTopic(stage.client, 'secret');
    await (await Producer.open(stage.client, 'secret')).send([order(0, Date.now())]);
    const page = await stage.open('/topic?name=secret');
    expect(await page.content()).not.toContain('secret');
    await page.getByLabel('User').fill('alice');
    await page.getByLabel('Password').pressSequentially('wrong\n');
    await sees(page, 'Wrong user name or password');
    await lookOver(page, 'story-login');
    await page.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');
    await sees(page, 'orderId');
    expect(await page.evaluate(() => document.cookie)).toBe('');
    await press(page, 'Delete…');
    await sees(page, /Deleted\s+\d[\d,]* record/);
    await page.keyboard.type('secret\n');
    await sees(page, 'you do not have permission');
    await page.keyboard.press('Escape');
    for (const entry of await page.locator('nav a').all()) {
      await entry.press('Enter');
      await page.locator('main :is(h1, h2)').first().waitFor();
      await screenshot(page, `few-rights-${await entry.locator('kbd').textContent()}`);
    }
    await press(page, 'Log out alice');
    await sees(page, 'Use your cluster credentials');
  });
});
