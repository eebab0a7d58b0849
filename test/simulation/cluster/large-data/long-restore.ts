/** A topic is restored under a new name, in many runs. Each replica downloads its own records. */

import { newestImage } from '../node-image.ts';
import type { SimulatedBackup } from '../simulated-backup.ts';
import { startRestore } from '../topic-restorer.ts';
import { FINISH_MS, fillTopic, finishInterrupted } from './bucket-work.ts';
import { hasRecordsOf, isBackedUp } from './first-backup.ts';
import type { LargeStage } from './large-stage.ts';

const SOURCE = 'original';
const RESTORED = 'restored';
const BATCHES = 30;
/** On a faster link, the other replicas would finish during one restart. */
const LATENCY_MS = 400;
/** A crash loses the run in progress, and the one before it if its checkpoint is not durable yet. */
const DOWNLOADED_MAX = 1.5;

export async function checkLongRestore(stage: LargeStage, { bucket, plan }: SimulatedBackup): Promise<void> {
  const source = await fillTopic(stage, SOURCE, {
    batches: BATCHES,
    recordsPerBatch: 4,
    // Makes each batch an extent, and so a run. Otherwise one extent could hold a large part of the topic.
    afterBatch: (topic) =>
      stage.until(
        () => isBackedUp(topic, bucket),
        FINISH_MS,
        () => `Topic ${SOURCE} is not backed up`,
      ),
  });
  let downloadedBytes = 0;
  bucket.onRead = (key, sizeBytes) => {
    if (hasRecordsOf(source, key)) downloadedBytes += sizeBytes;
  };
  const client = stage.newClient();
  let rejection: string | undefined;
  // Simulated points expire within a second, so the chosen one can be gone before it is held.
  const start = async (): Promise<boolean> => {
    rejection = await startRestore(client, SOURCE, RESTORED, () => true);
    return rejection === undefined;
  };
  await stage.until(start, FINISH_MS, () => `A restore is rejected (${rejection})`);
  const topicId = stage.topicIdOf(RESTORED);
  await finishInterrupted(stage, {
    name: 'A restore',
    topic: RESTORED,
    bucket,
    slowness: LATENCY_MS / plan.latencyMs,
    sizeBytes: source.replicas * source.sizeBytes,
    movedMax: DOWNLOADED_MAX,
    movedBytes: () => downloadedBytes,
    isDone: () => newestImage(stage.nodes)?.restoredTopics.get(topicId)?.isComplete === true,
  });
}
