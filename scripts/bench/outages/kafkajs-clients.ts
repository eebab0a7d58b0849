/** Applications with kafkajs's default settings. They run until the process ends. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Kafka, Partitioners } from 'kafkajs';
import type { Report } from './pauses.ts';
import { PARTITIONS, SEND_INTERVAL_MS, TOPIC } from './topic.ts';

export async function produce(kafka: Kafka, name: string, report: Report): Promise<never> {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (let n = 0; ; await sleep(SEND_INTERVAL_MS)) {
    const value = `${name}/${n}`;
    report('sending', value);
    try {
      await producer.send({ topic: TOPIC, messages: [{ partition: n % PARTITIONS, value }] });
      report('sent', value);
      n++;
    } catch {
      // The application sends it again.
    }
  }
}

/** Without `autoCommit`, it calls `commitOffsets()` after each batch, and ignores its errors. */
export async function consume(kafka: Kafka, groupId: string, autoCommit: boolean, report: Report): Promise<void> {
  const consumer = kafka.consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await consumer.run({
    autoCommit,
    async eachBatch({ batch }) {
      for (const { value } of batch.messages) report('received', `${value}`);
      if (autoCommit) return;
      const offset = `${Number(batch.lastOffset()) + 1}`;
      await consumer.commitOffsets([{ topic: TOPIC, partition: batch.partition, offset }]).catch(() => {});
    },
  });
}
