import { expect, onTestFinished, test } from 'vitest';
import { followTutorial } from '../support/follow-tutorial.ts';
import { PATIENTLY, PageSession } from '../support/page-session.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

const keysOf = (json: string): Set<string> => new Set(json.match(/"\w+":/g));

async function followHttpPage(cluster: ScriptCluster): Promise<void> {
  const page = new PageSession('http.md', cluster);
  const ready = page.next('/readyz');
  await expect.poll(ready.run, PATIENTLY).toBe(ready.shown);
  const status = page.next('/status');
  await expect.poll(async () => keysOf(await status.run()), PATIENTLY).toEqual(keysOf(status.shown));

  const events = page.next('/events');
  const stream = events.start();
  const election = (): string => /^.*"elected".*\n/m.exec(stream.output())?.[0] ?? '';
  await expect.poll(() => keysOf(election()), PATIENTLY).toEqual(keysOf(events.shown));
  await stream.interrupt();

  const scrub = page.next('/scrub/now');
  expect(keysOf(await scrub.run())).toEqual(keysOf(scrub.shown));
}

test('tutorial.md works as written, and so does http.md on its cluster', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await followTutorial(cluster, () => followHttpPage(cluster));
});
