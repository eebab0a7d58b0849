import { onTestFinished, test } from 'vitest';
import { followTutorial } from '../support/follow-tutorial.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

test('tutorial.md works as written, including its DuckDB query', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await followTutorial(cluster, (query) => query.runAsShown());
});
