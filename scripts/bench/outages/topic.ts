/** The topic that all clients of a trial share. */
import { type Admin, Kafka, logLevel, type PartitionMetadata } from 'kafkajs';
import { until } from '../../../test/support/until.ts';

export const TOPIC = 'orders';
export const PARTITIONS = 6;
export const SEND_INTERVAL_MS = 250;
const REPLICAS = 3;

export async function createTopic(brokers: string[]): Promise<void> {
  await withAdmin(brokers, 'admin', async (admin) => {
    await until(async () => (await admin.describeCluster()).brokers.length === REPLICAS, 60_000, 200);
    const topics = [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: REPLICAS }];
    await admin.createTopics({ topics, waitForLeaders: false });
  });
  await untilInSync(brokers);
}

export function untilInSync(brokers: string[]): Promise<void> {
  const isInSync = async (): Promise<boolean> => {
    const topics = await withAdmin(brokers, 'admin', async (admin) => (await admin.fetchTopicMetadata()).topics);
    const isWhole = topics.every(({ partitions }) => partitions.every(({ isr }) => isr.length === REPLICAS));
    return isWhole && topics.some(({ name }) => name === TOPIC);
  };
  return until(() => isInSync().catch(() => false), 120_000, 500);
}

/** The partitions as they are shown to a kafkajs client with this id. */
export function partitionsFor(brokers: string[], clientId: string): Promise<PartitionMetadata[]> {
  return withAdmin(brokers, clientId, async (admin) => {
    return (await admin.fetchTopicMetadata({ topics: [TOPIC] })).topics[0]!.partitions;
  });
}

async function withAdmin<Result>(
  brokers: string[],
  clientId: string,
  use: (admin: Admin) => Promise<Result>,
): Promise<Result> {
  const admin = new Kafka({ brokers, clientId, logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  return use(admin).finally(() => admin.disconnect());
}
