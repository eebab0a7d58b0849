import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { POISON, type Shop } from './shop.ts';
import { screenshot, sees, tabTo } from './stage.ts';

/** From the overview to the group's recovery, by keyboard, doing only what the pages say. */
export async function skipStuckRecord(page: Page, shop: Shop, name: string): Promise<void> {
  let shots = 0;
  async function choose(text: string): Promise<void> {
    await tabTo(page, text);
    await screenshot(page, `${name}-${++shots}`);
    await page.keyboard.press('Enter');
  }
  await sees(page, 'billing-worker has been stuck on one partition');
  await choose('See the record it is stuck on');
  await sees(page, `"orderId": ${POISON.id}`);
  await sees(page, 'billing-worker is stuck here');
  await choose('Skip it…');
  await sees(page, /470\s+471\s+This group never processes 1 record/);
  const dryRun = page.url();
  await choose('Skip 1 record when they stop');
  await sees(page, 'Now stop the application');
  await screenshot(page, `${name}-${++shots}`);
  expect(shop.billed.at(-1)).toBe(POISON.offset - 1);

  await shop.stop('billing-worker');
  await sees(page, 'billing-worker resumes at offset 471');
  await screenshot(page, `${name}-${++shots}`);
  await shop.start('billing-worker');
  await sees(page, 'Keeping up');
  await screenshot(page, `${name}-${++shots}`);
  expect(shop.billed.length).toBeGreaterThan(POISON.offset + 10);
  expect(shop.billed).toEqual(shop.billed.map((_, i) => (i < POISON.offset ? i : i + 1)));

  await page.keyboard.type('gp');
  await sees(page, /Solved.*billing-worker has been stuck/s);
  expect(await page.locator('.todo', { hasText: 'billing-worker' }).count()).toBe(0);
  await page.goto(dryRun);
  await sees(page, 'There is nothing to skip');
}
