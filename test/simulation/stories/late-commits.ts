/** The bucket of a table without a catalog carries out writes after they have timed out. No commit may drop another. */
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { WatchedTable } from '../cluster/watched-table.ts';
import { createExportedTopic, exportStage } from './export-stage.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const RECORDS = 40;
const STEP_MS = 300_000;

export async function lateCommits(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const table = new WatchedTable(TOPIC, new WatchedTable(`${TOPIC}__rejects`));
  let failure: unknown;
  const stage = exportStage(seed, {
    random,
    mode: 'raw',
    hasCatalog: false,
    changed: (_, metadata) => {
      try {
        table.changed(metadata);
      } catch (error) {
        failure ??= error;
      }
    },
  });
  const cluster = new StoryCluster(seed, [1, 1, 1], {}, stage);
  await cluster.form();
  await createExportedTopic(cluster, TOPIC, stage.lake);
  const { faults } = stage.lake.bucket;
  for (let index = 0; index < RECORDS; index++) {
    await cluster.append(TOPIC, Buffer.from(`${index}`), STEP_MS, 'A record is not acknowledged');
    faults.lateWrites = random.pick([0, 0.3]);
    // The old exporter's commit is still on its way when the next one begins.
    if (random.chance(0.5)) await cluster.moveLeader(TOPIC, random.pick(cluster.nodes));
    await stage.time.runFor(random.below(600));
  }
  faults.lateWrites = 0;
  await cluster.until(() => failure !== undefined || table.rows >= RECORDS, STEP_MS, 'The table lacks rows');
  if (failure !== undefined) throw failure;
}
