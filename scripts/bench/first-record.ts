/** Retries until a record is acknowledged, like a client that starts before the brokers. */
import { metadataApi } from '../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { createTopic, type Endpoint, openConnection } from '../../test/support/clients/raw-client.ts';

const PRODUCE_VERSION = 7;
const METADATA_VERSION = 8;
const CONNECT_TIMEOUT_MS = 500;
/** A broker that is starting may accept a connection long before it answers. */
const ANSWER_TIMEOUT_MS = 3_000;
const RETRY_MS = 20;
const GIVE_UP_MS = 180_000;

/**
 * The milliseconds from `startMs` until partition 0 acknowledges a record. Rejects after three minutes. If `create` is
 * set, the topic is first created with that replication factor.
 */
export async function untilFirstRecord(
  endpoints: readonly Endpoint[],
  topic: string,
  { startMs, create }: { readonly startMs: number; readonly create?: number },
): Promise<number> {
  let created = create === undefined;
  let lastError = 'no broker could be asked';
  for (let attempt = 0; ; attempt++) {
    const endpoint = endpoints[attempt % endpoints.length]!;
    try {
      if (!created) {
        await soon(createIfMissing(endpoint, topic, create!));
        created = true;
      }
      if (await soon(sendOne(endpoint, topic))) return performance.now() - startMs;
      lastError = 'the record was refused, or no leader is known';
    } catch (error) {
      // The broker is not up or not ready yet.
      lastError = (error as Error).message;
    }
    if (performance.now() - startMs > GIVE_UP_MS) {
      throw new Error(`No record was acknowledged within ${GIVE_UP_MS / 1000} s: ${lastError}`);
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** An earlier attempt may have created it and lost the response. */
async function createIfMissing(endpoint: Endpoint, name: string, replicationFactor: number): Promise<void> {
  try {
    await createTopic(endpoint, { name, partitions: 1, replicationFactor });
  } catch (error) {
    if (!(error as Error).message.includes('error 36')) throw error;
  }
}

/** Rejects after a timeout, without cancelling the work. */
async function soon<T>(work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('No answer in time')), ANSWER_TIMEOUT_MS);
  });
  work.catch(() => undefined);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

async function sendOne(endpoint: Endpoint, topic: string): Promise<boolean> {
  const asked = await openConnection(endpoint, CONNECT_TIMEOUT_MS);
  try {
    const { brokers, topics } = await asked.request(metadataApi, METADATA_VERSION, { topics: [{ name: topic }] });
    const leaderId = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0)?.leaderId;
    const leader = brokers.find(({ nodeId }) => nodeId === leaderId);
    if (leader === undefined) return false;
    const connection = await openConnection(leader, CONNECT_TIMEOUT_MS);
    try {
      const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.from('first') }]);
      const { responses } = await connection.request(produceApi, PRODUCE_VERSION, {
        acks: -1,
        timeoutMs: 1_000,
        topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
      });
      return responses[0]?.partitionResponses[0]?.errorCode === 0;
    } finally {
      connection.close();
    }
  } finally {
    asked.close();
  }
}
