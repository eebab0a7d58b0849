import { setTimeout as pause } from 'node:timers/promises';
import type { Kafka } from 'kafkajs';
import type { ReadRecord } from './ledger.ts';

/** Longer than kafkajs's transaction timeout, for which an abandoned transaction holds a consumer back. */
const TIMEOUT_MS = 120_000;

/** All committed records of the topics, up to the ends that they have now, read by a kafkajs consumer. */
export async function readTopics(kafka: Kafka, topics: string[]): Promise<ReadRecord[]> {
  const unread = await endsOf(kafka, topics);
  const records: ReadRecord[] = [];
  if (unread.size === 0) return records;
  // disconnect() waits for the last Fetch, by default for 5 s.
  const consumer = kafka.consumer({ groupId: `reader-${topics[0]}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: true });
  const next = new Map<string, number>();
  const done = new Promise<void>((resolve, reject) => {
    // This event also comes for a batch that holds only markers or aborted records.
    consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload: { topic, partition, lastOffset } }) => {
      if (Number(lastOffset) + 1 >= (unread.get(`${topic}/${partition}`) ?? 0)) unread.delete(`${topic}/${partition}`);
      if (unread.size === 0) resolve();
    });
    consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
    void pause(TIMEOUT_MS, undefined, { ref: false }).then(() =>
      reject(new Error(`${[...unread.keys()].join(', ')} could not be read to the end`)),
    );
  });
  const running = consumer.run({
    eachBatch: async ({ batch }) => {
      const partition = `${batch.topic}/${batch.partition}`;
      for (const { offset, value } of batch.messages) {
        // A consumer that rejoins its group gets records again.
        if (Number(offset) < (next.get(partition) ?? 0)) continue;
        next.set(partition, Number(offset) + 1);
        records.push({ partition, offset: Number(offset), value: `${value}` });
      }
    },
  });
  await Promise.all([running, done]);
  await consumer.disconnect();
  return records;
}

/** `topic/partition` → high watermark, for the partitions that are not empty. */
async function endsOf(kafka: Kafka, topics: readonly string[]): Promise<Map<string, number>> {
  const admin = kafka.admin();
  await admin.connect();
  const ends = new Map<string, number>();
  for (const topic of topics) {
    for (const { partition, high } of await admin.fetchTopicOffsets(topic)) {
      if (Number(high) > 0) ends.set(`${topic}/${partition}`, Number(high));
    }
  }
  await admin.disconnect();
  return ends;
}
