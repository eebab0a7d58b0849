/** Another engine merges the files of a table. The oracle must still find each record in it once. */
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { LakeOracle } from '../cluster/lake-oracle.ts';
import { newestImage } from '../cluster/node-image.ts';
import { TableMaintenance } from '../cluster/table-maintenance.ts';
import { Violation } from '../raft-oracle.ts';
import { createExportedTopic, exportStage } from './export-stage.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;

export async function mergedFiles(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const stage = exportStage(seed, {
    random,
    mode: 'raw',
    changed: (table, metadata) => oracle.changed(table, metadata),
  });
  const oracle: LakeOracle = new LakeOracle(stage.lake);
  const cluster = new StoryCluster(seed, undefined, {}, stage);
  cluster.oracle.onAppended = (groupId, baseOffset, bytes) => oracle.applied.add(groupId, baseOffset, bytes);
  await cluster.form();
  await createExportedTopic(cluster, TOPIC, stage.lake);
  const image = newestImage(cluster.nodes)!;
  oracle.look(image);
  for (let file = 0; file < 3; file++) {
    await cluster.append(TOPIC, random.bytes(100), STEP_MS, 'A record is not acknowledged');
    await cluster.until(() => oracle.missing(image, () => 0) === undefined, STEP_MS, 'A record is not exported');
  }
  const isMerged = await cluster.step(new TableMaintenance(stage.time, stage.lake).rewrite(TOPIC));
  if (!isMerged) throw new Violation('The files are not merged');
  await cluster.step(oracle.compare(image, { mayLose: () => false, mayBeCompacted: () => false, areReplayed: false }));
}
