/** A backup bucket and a lake, for stories whose clusters export a topic. */
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { WAREHOUSE } from '../cluster/lake-plan.ts';
import type { TableChanged } from '../cluster/lake-tables.ts';
import { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { SimulatedLake } from '../cluster/simulated-lake.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import type { SharedStage, StoryCluster } from './story-cluster.ts';

interface ExportStageOptions {
  readonly random: SeededRandom;
  readonly mode: TableMode;
  readonly changed: TableChanged;
  /** Drawn if it is left out. */
  readonly hasCatalog?: boolean;
}

export function exportStage(seed: number, options: ExportStageOptions): Required<SharedStage> {
  const { random, mode, changed, hasCatalog = random.chance(0.5) } = options;
  const time = new SimulatedTime();
  const backup = new SimulatedBackup(time, {
    seed,
    properties: { 'remote.storage.url': 's3://backups/prod' },
    overrides: { 'backup.interval.ms': 300 },
    latencyMs: 10,
    faultEveryMs: undefined,
    excludedTopic: undefined,
  });
  const place: Record<string, string> = hasCatalog
    ? { 'iceberg.catalog.uri': 'http://catalog' }
    : { 'iceberg.warehouse': `s3://${WAREHOUSE.bucket}/${WAREHOUSE.folder}` };
  const plan = {
    seed,
    mode,
    hasCatalog,
    properties: { ...place, 'iceberg.namespace': WAREHOUSE.namespace },
    topicConfigs: { 'iceberg.enable': 'true', 'iceberg.mode': mode, 'iceberg.commit.interval.ms': '300' },
    latencyMs: 10,
    faultEveryMs: 0,
    hasOlderTables: false,
    endsReplayed: false,
    endsVerified: false,
  };
  return { time, backup, lake: new SimulatedLake(time, plan, changed) };
}

export function createExportedTopic(cluster: StoryCluster, name: string, { plan }: SimulatedLake): Promise<void> {
  const configs = Object.entries(plan.topicConfigs).map(([name, value]) => ({ name, value }));
  return cluster.createTopic(name, configs);
}

/** Ends the exporter in the middle of its work, wherever it runs. */
export async function restartAll({ nodes, random, client }: StoryCluster): Promise<void> {
  const running = nodes.filter(({ state }) => state !== 'down');
  for (const node of running) node.crash(random, random.chance(0.5));
  await client.sleep(200);
  for (const node of running) if (node.state === 'down') node.start();
}
