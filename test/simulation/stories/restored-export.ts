/**
 * An exported topic is deleted, and is restored under its own name from an earlier recovery point. The table
 * must have each of its records once, and the `__superseded` table the lost ones.
 */
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { newestPoint, restoreTopic } from './backed-up-stage.ts';
import { createExportedTopic, exportStage, restartAll } from './export-stage.ts';
import { StoryCluster } from './story-cluster.ts';
import { untilRows } from './superseded-rows.ts';

const TOPIC = 'orders';
const STEP_MS = 120_000;

export async function restoredExport(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const stage = exportStage(seed, { random, mode: 'raw', changed: () => undefined });
  const { time, backup, lake } = stage;
  const cluster = new StoryCluster(seed, [1, 1, 1], {}, stage);
  const write = async (by: string): Promise<string[]> => {
    const values = Array.from({ length: random.between(1, 10) }, (_, at) => `${by} ${at}`);
    for (const value of values)
      await cluster.append(TOPIC, Buffer.from(value), STEP_MS, 'A record is not acknowledged');
    return values;
  };
  await cluster.form();
  await createExportedTopic(cluster, TOPIC, lake);
  const kept = await write('kept');
  await time.runFor(3_000);
  const point = newestPoint(backup).point.number;
  const lost = await write('lost');
  await untilRows(cluster, lake, TOPIC, [...kept, ...lost]);
  await cluster.deleteTopic(TOPIC);

  await restoreTopic(cluster, { topic: TOPIC, point });
  await cluster.until(() => cluster.groupIdOf(TOPIC) !== undefined, STEP_MS, 'The topic is not there');
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, kept.length);
  await time.runFor(random.below(1_000));
  await cluster.step(restartAll(cluster));
  const added = await write('new');
  await untilRows(cluster, lake, TOPIC, [...kept, ...added]);
  await untilRows(cluster, lake, `${TOPIC}__superseded`, lost, kept.length);
}
