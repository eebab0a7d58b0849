/** The Iceberg export is turned on for a topic that is many times larger than an export task. */

import type { LakeOracle } from '../lake-oracle.ts';
import type { SimulatedLake } from '../simulated-lake.ts';
import { fillTopic, finishInterrupted } from './bucket-work.ts';
import type { LargeStage } from './large-stage.ts';

const TOPIC = 'backlog';
const BATCHES = 120;
const EXPORT = { 'iceberg.enable': 'true', 'iceberg.commit.interval.ms': '1000' };
/** On a faster link, the export would finish while the controller restarts. */
const LATENCY_MS = 50;
/** Parquet adds a tenth to such small files, and an interruption loses the file that is not committed yet. */
const UPLOADED_MAX = 1.5;

export async function checkExportBacklog(
  stage: LargeStage,
  { bucket, plan }: SimulatedLake,
  oracle: LakeOracle,
): Promise<void> {
  const { sizeBytes, endOffset } = await fillTopic(stage, TOPIC, {
    batches: BATCHES,
    configs: { 'backup.enable': 'false' },
  });
  let uploadedBytes = 0;
  bucket.watchStored((key, content) => {
    if (key.includes(`/${TOPIC}`) && key.endsWith('.parquet')) uploadedBytes += content.length;
  });
  await stage.configure('topic', TOPIC, EXPORT);
  await finishInterrupted(stage, {
    name: 'An export',
    topic: TOPIC,
    bucket,
    slowness: LATENCY_MS / plan.latencyMs,
    sizeBytes,
    movedMax: UPLOADED_MAX,
    movedBytes: () => uploadedBytes,
    isDone: () => oracle.rowCountOf(TOPIC) >= endOffset,
  });
}
