import { expect, onTestFinished, test } from 'vitest';
import { PATIENTLY, PageSession } from '../../support/page-session.ts';
import { ScriptCluster } from '../../support/script-cluster.ts';

test('schemas.md works as written', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  const page = new PageSession('schemas.md', cluster, (text) => text.replace(':9342', `:${cluster.port + 250}`));
  await page.next('cluster.sh start').run();
  for (const words of ['topics create', 'schemas register']) await page.next(words).runAsShown();
  await page.next('node order.mjs').run();
  for (const words of ['consume', 'schemas check', 'schemas register', 'produce']) await page.next(words).runAsShown();
  const query = page.next('duckdb');
  await expect.poll(query.run, PATIENTLY).toBe(query.shown);
});
