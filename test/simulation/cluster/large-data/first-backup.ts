/** The backup is turned on for a topic that is many times larger than a backup object. */
import { POINTS } from '../../../../src/modules/bucket/backup-keys.ts';
import { decodePoint, firstOffset } from '../../../../src/modules/bucket/point.ts';
import type { SimulatedBucket } from '../../simulated-object-store.ts';
import type { SimulatedBackup } from '../simulated-backup.ts';
import { type FilledTopic, fillTopic, finishInterrupted } from './bucket-work.ts';
import type { LargeStage } from './large-stage.ts';

const TOPIC = 'existing';
const BATCHES = 100;
/** On a faster link, the objects would grow until a few lost ones exceed the bound. */
const LATENCY_MS = 20;
/** An interruption loses the objects that no recovery point has yet. */
const UPLOADED_MAX = 1.5;

export async function checkFirstBackup(stage: LargeStage, { bucket, plan }: SimulatedBackup): Promise<void> {
  const topic = await fillTopic(stage, TOPIC, { batches: BATCHES, configs: { 'backup.enable': 'false' } });
  let uploadedBytes = 0;
  bucket.watchStored((key, content) => {
    if (hasRecordsOf(topic, key)) uploadedBytes += content.length;
  });
  await stage.configure('topic', TOPIC, { 'backup.enable': 'true' });
  await finishInterrupted(stage, {
    name: 'A first backup',
    topic: TOPIC,
    bucket,
    slowness: LATENCY_MS / plan.latencyMs,
    sizeBytes: topic.sizeBytes,
    movedMax: UPLOADED_MAX,
    movedBytes: () => uploadedBytes,
    isDone: () => isBackedUp(topic, bucket),
  });
}

export function hasRecordsOf({ topicId }: FilledTopic, key: string): boolean {
  return key.includes(`/log-${topicId}-`);
}

export function isBackedUp({ topicId, endOffset }: FilledTopic, bucket: SimulatedBucket): boolean {
  const newest = bucket.keys().findLast((key) => key.includes(POINTS));
  if (newest === undefined) return false;
  const row = decodePoint(bucket.contentOf(newest)!).rows.find((each) => each.topicId === topicId);
  return row !== undefined && firstOffset(row) === 0 && row.logEndOffset >= endOffset;
}
