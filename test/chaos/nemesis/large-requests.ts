/** Requests that make every leader send many megabytes to all others in the same moment. */
import { Kafka, logLevel } from 'kafkajs';
import type { NemesisContext } from './nemesis.ts';

const TOPIC = 'large-requests';
const PARTITIONS = 30;
/** Just below the default batch size limit. */
const VALUE = Buffer.alloc(900_000, 'x');
const TIMEOUT_MS = 20_000;

export async function sendLargeRequests(context: NemesisContext): Promise<void> {
  const kafka = new Kafka({
    brokers: context.cluster.bootstrap,
    logLevel: logLevel.NOTHING,
    requestTimeout: TIMEOUT_MS,
  });
  const admin = kafka.admin();
  const producer = kafka.producer({ retry: { retries: 1 } });
  await Promise.all([admin.connect(), producer.connect()]);
  try {
    await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: 3 }] });
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: VALUE }));
    await context.fault('large requests', context.cluster.ids, async () => {
      let acknowledged = 0;
      while (context.hasTime) {
        await producer.send({ topic: TOPIC, timeout: TIMEOUT_MS, messages });
        acknowledged++;
        await context.sleepBetween(100, 1_000);
      }
      return `${acknowledged} requests of ${(PARTITIONS * VALUE.length) / 1e6} MB were acknowledged`;
    });
  } catch (error) {
    context.failures.push(`A large request was not acknowledged: ${(error as Error).message}`);
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  }
}
