import { expect } from 'vitest';
import { PATIENTLY, type PageCommand, PageSession } from './page-session.ts';
import type { ScriptCluster } from './script-cluster.ts';

/** Follows docs/tutorial.md. The DuckDB query is left to `atQuery`, because `npm test` does not install DuckDB. */
export async function followTutorial(
  cluster: ScriptCluster,
  atQuery: (query: PageCommand) => Promise<void>,
): Promise<void> {
  const page = new PageSession('tutorial.md', cluster);
  await page.next('cluster.sh start').run();
  await page.next('topics create').runAsShown();
  await page.next('produce').runAsShown();

  const report = page.next('node report.mjs');
  const consumer = report.start();
  await expect
    .poll(() => consumer.output().split('\n'), PATIENTLY)
    .toEqual(expect.arrayContaining(report.shown.split('\n')));
  await consumer.interrupt();

  await expect.poll(page.next('topics describe').run, PATIENTLY).toMatch(/^ +\d +3 +\S+ +1,2,3 +0 +\d+$/m);
  await page.next('kill 3').runAsShown();
  await page.next('produce').runAsShown();
  await expect.poll(page.next('topics describe').run, PATIENTLY).toMatch(/( +\d +[12] +\S+ +1,2 +0 +\d+\n){3}/);
  expect(await page.next('doctor').runFailing()).toContain('Broker 3');

  await page.next('kill 2').runAsShown();
  expect(await page.next('produce').runFailing()).toContain('line 1');
  await page.next('cluster.sh start').run();
  await page.next('consume').runAsShown();

  await page.next('topics alter').runAsShown();
  await expect.poll(page.next('lake status').run, PATIENTLY).toMatch(/^sales +running +0 /m);
  await atQuery(page.next('duckdb'));
  await page.next('wipe').run();
  await page.next('rm').run();
}
