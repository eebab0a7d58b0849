/** Prints the figures for docs/console.md. Asserts results, but not timings. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { sum } from '../../../src/console/sum.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { createShopTopics, order } from './shop.ts';
import { Stage, screenshot, sees } from './stage.ts';

describe('speed', () => {
  const stage = new Stage();

  /** A new Chromium window keeps all cores busy for a second or two, which would skew the timings. */
  async function openWhenIdle(href: string): Promise<Page> {
    const page = await stage.open('about:blank');
    await sleep(2_500);
    await page.goto(href);
    return page;
  }

  async function firstPaint(href: string, shows: RegExp): Promise<void> {
    await sees(await stage.open(href), shows);
    const times: number[] = [];
    for (let load = 0; load < 7; load++) {
      const page = await openWhenIdle(href);
      const painted = await page.waitForFunction(
        () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
      );
      times.push(Math.round((await painted.jsonValue())!));
      expect(await page.locator('#frame').textContent()).toContain('"data":');
      await page.context().close();
    }
    console.log(`First paint of ${href} with data, empty cache: ${times.sort((a, b) => a - b).join(', ')} ms`);
  }

  it('live', async () => {
    await createTopic(stage.client, 'live', { partitions: 6 });
    const producer = await Producer.open(stage.client, 'live');
    const page = await openWhenIdle('/messages?topic=live&live=1');
    await sees(page, 'Live. 0');
    const frames = page.evaluate(async () => {
      let count = 0;
      for (const endMs = performance.now() + 10_000; performance.now() < endMs; count++)
        await new Promise(requestAnimationFrame);
      return count;
    });
    const startMs = performance.now();
    for (let sent = 0; sent < 10_000; sent += 50) {
      await sleep(Math.max(0, startMs + sent - performance.now()));
      await producer.send(Array.from({ length: 50 }, (_, i) => order(sent + i, Date.now())));
    }
    console.log(
      `Live: 10,000 records in ${Math.round(performance.now() - startMs)} ms, ${(await frames) / 10} frames a second`,
    );
    await sees(page, '10,000 new records');
  });

  it('first paint', () => firstPaint('/', /Writes are safe|have only one copy/));

  it('a value of 1 MB', async () => {
    const value = Buffer.from(`[${'{"sku":"SKU-100007"},'.repeat(47_700)}"the end"]`);
    await (await Producer.open(stage.client, 'live')).send([{ value, timestamp: Date.now() }]);
    const page = await stage.open('/messages?topic=live');
    const tookMs = await page.getByText('Show all of it').evaluate(async (button: HTMLElement) => {
      const startMs = performance.now();
      button.click();
      while (!document.querySelector('.json')?.textContent.includes('the end'))
        await new Promise(requestAnimationFrame);
      await new Promise(requestAnimationFrame);
      return performance.now() - startMs;
    });
    console.log(`All of a value of 1 MB, indented: ${Math.round(tookMs)} ms`);
  });

  it('ten million records', async () => {
    const { client } = stage;
    await createTopic(client, 'many', { partitions: 5, replicationFactor: 1 });
    await (await Producer.open(client, 'many')).send([{ value: Buffer.from('a needle'), timestamp: Date.now() }]);
    const records = encodeRecordBatch(Array.from({ length: 4000 }, (_, i) => order(i, Date.now())));
    await Promise.all(
      [0, 1, 2, 3, 4].map(async (index) => {
        const body = {
          transactionalId: null,
          acks: -1,
          timeoutMs: 60_000,
          topicData: [{ name: 'many', partitionData: [{ index, records }] }],
        };
        for (let batch = 0; batch < 500; batch++)
          await client.askLeader('many', index, { api: produceApi, body, maxVersion: 9 });
      }),
    );
    const page = await stage.open('/messages?topic=many');
    await page.getByText('100 shown').waitFor();
    await page.reload();
    const shown = await page.waitForFunction(
      () => document.querySelector('.prog b')?.textContent === '100 shown' && performance.now(),
    );
    console.log(`The newest 100 of 10 million records: ${Math.round(Number(await shown.jsonValue()))} ms`);
    await page.locator('#filter').fill('needle');
    const startMs = performance.now();
    await page.keyboard.press('Enter');
    await sees(page, /Searched all 10 M records.*\s1 found/);
    console.log(`Search through ${(records.length * 2500) / 1e6} MB: ${Math.round(performance.now() - startMs)} ms`);
    await screenshot(page, 'ten-million');
  });

  it('first paint of 1,000 topics', async () => {
    await createShopTopics(stage.client, 1000);
    await firstPaint('/topics', /1,00\d topics/);
  });
});

describe.each([20, 1000])('cost with %i topics', (count) => {
  const stage = new Stage();
  const WINDOW_MS = 60_000;

  /** In percent of a core. */
  async function measure(what: string, durationMs: number): Promise<void> {
    const pids = ['broker-1/broker', 'broker-2/broker', 'broker-3/broker', 'console'].map((name) =>
      Number.parseInt(readFileSync(`${stage.directory}/${name}.pid`, 'utf8'), 10),
    );
    const cpuMs = (pid: number): number =>
      sum(
        readdirSync(`/proc/${pid}/task`),
        (task) => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10) / 1e6,
      );
    const before = pids.map(cpuMs);
    await sleep(durationMs);
    console.log(
      `${count} topics, ${what}; three brokers and the console: ${pids.map((pid, i) => `${((100 * (cpuMs(pid) - before[i]!)) / durationMs).toFixed(2)} %`).join(', ')}`,
    );
  }

  it('idle', async () => {
    for (const topic of (await createShopTopics(stage.client, count)).slice(0, 10)) {
      await (await Producer.open(stage.client, topic)).send([order(0, Date.now())]);
      await commitOffsets(stage.client, topic, [{ topic, partition: 0, offset: 1 }]);
    }
    const page = await stage.open('/');
    await sees(page, 'have only one copy');
    // Wait for the brokers' JIT compilation and startup cleanup.
    await sleep(WINDOW_MS);
    // Measure the baseline before and after, because the brokers' CPU use keeps falling.
    const consolePid = Number.parseInt(readFileSync(`${stage.directory}/console.pid`, 'utf8'), 10);
    async function baseline(): Promise<void> {
      process.kill(consolePid, 'SIGSTOP');
      await measure('the console is stopped', WINDOW_MS / 2).finally(() => process.kill(consolePid, 'SIGCONT'));
    }
    await page.goto('about:blank');
    await baseline();
    await page.goto('/');
    await sleep(10_000);
    await measure('the overview is open', WINDOW_MS);
    await page.close();
    await measure('no page is open', WINDOW_MS);
    await baseline();
  });
});
