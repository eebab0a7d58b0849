/** Writes large batches of known content as fast as the brokers take them, and checks the acknowledged ones. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../src/kafka-protocol/records.ts';
import { type Endpoint, leadersOf, openConnection, RETRY_BACKOFF_MS } from './raw-client.ts';

const IN_FLIGHT = 4;
const TIMEOUT_MS = 10_000;

export interface Target {
  readonly endpoints: readonly Endpoint[];
  readonly topic: string;
  readonly partition: number;
}

/** The offset and the number of each acknowledged value. */
export type Acknowledged = [offset: number, number: number][];

/** Every tenth is small. */
export function numberedValue(number: number): Buffer {
  return Buffer.alloc(number % 10 === 9 ? 100 : 60_000 + (number % 997), `value ${number};`);
}

/** Each batch is sent once. It goes on through any failure. */
export async function writeWhile(target: Target, goesOn: (acknowledged: number) => boolean): Promise<Acknowledged> {
  const acknowledged: Acknowledged = [];
  let next = 0;
  while (goesOn(acknowledged.length)) {
    await atLeader(target, async (connection) => {
      const send = async (): Promise<void> => {
        while (goesOn(acknowledged.length)) {
          const number = next++;
          const records = encodeRecordBatch([{ timestamp: Date.now(), value: numberedValue(number) }]);
          const topicData = [{ name: target.topic, partitionData: [{ index: target.partition, records }] }];
          const body = { acks: -1, timeoutMs: TIMEOUT_MS, topicData };
          const { responses } = await connection.request(produceApi, 7, body, 2 * TIMEOUT_MS);
          const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
          if (errorCode !== 0) throw new Error(`Error ${errorCode}`);
          acknowledged.push([baseOffset, number]);
        }
      };
      await Promise.all(Array.from({ length: IN_FLIGHT }, send));
    }).catch(() => sleep(RETRY_BACKOFF_MS));
  }
  return acknowledged;
}

/** The offsets that do not have their acknowledged value. Rejects if the partition cannot be read for a minute. */
export async function wrongOffsets(target: Target, acknowledged: Acknowledged): Promise<number[]> {
  const unseen = new Map(acknowledged);
  const { topic, partition } = target;
  let [fetchOffset, isAtEnd] = [0, false];
  for (let failures = 0; !isAtEnd;) {
    await atLeader(target, async (connection) => {
      while (!isAtEnd) {
        const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 2 ** 20 }] }];
        const body = { maxWaitMs: 0, minBytes: 0, maxBytes: 2 ** 20, topics, forgottenTopicsData: [] };
        const { responses } = await connection.request(fetchApi, 11, body, TIMEOUT_MS);
        const { errorCode, records, highWatermark } = responses[0]!.partitions[0]!;
        if (errorCode !== 0) throw new Error(`Fetch of ${topic}-${partition} at ${fetchOffset}: error ${errorCode}`);
        for (const { offset, value } of [...iterateBatches(records ?? new Uint8Array(0))].flatMap((batch) =>
          readRecords(batch),
        )) {
          if (unseen.has(offset) && numberedValue(unseen.get(offset)!).equals(value!)) unseen.delete(offset);
          fetchOffset = offset + 1;
        }
        isAtEnd = fetchOffset >= highWatermark;
      }
    }).catch((error: unknown) => {
      if (++failures * RETRY_BACKOFF_MS > 60_000) throw error;
      return sleep(RETRY_BACKOFF_MS);
    });
  }
  return [...unseen.keys()];
}

async function atLeader(
  { endpoints, topic, partition }: Target,
  work: (connection: Awaited<ReturnType<typeof openConnection>>) => Promise<void>,
): Promise<void> {
  const { leaders } = await Promise.any(endpoints.map((endpoint) => leadersOf(endpoint, topic)));
  const connection = await openConnection(leaders.get(partition)!);
  await work(connection).finally(() => connection.close());
}
