/** Fills a partition from a source that can be read again, so that an interrupted copy resumes without duplicates. */
import { encodeRecordBatch, type LogRecord } from '../../kafka-protocol/records.ts';
import { readPartitions } from '../consumer/read-partitions.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import type { OutgoingRecord } from '../outgoing-record.ts';
import { Producer } from '../producer.ts';
import type { TopicPartition } from '../topic-partition.ts';

const SEND_BYTES = 2 ** 20;
const RECORD_OVERHEAD_BYTES = 100;

/** Returns how many records it added. Undefined if the partition has or gets records from somewhere else. */
export async function appendMissing(
  client: KafkaClient,
  target: TopicPartition,
  source: AsyncIterable<readonly LogRecord[]>,
): Promise<number | undefined> {
  const [present = 0] = await requireOffsets(client, [target], 'latest');
  const producer = await Producer.open(client, target.topic);
  const waiting: OutgoingRecord[] = [];
  let count = 0;
  let waitingBytes = 0;
  let unchecked: LogRecord | undefined;
  const send = async (): Promise<boolean> => {
    if (unchecked !== undefined && !(await isStored(client, target, unchecked))) return false;
    unchecked = undefined;
    waitingBytes = 0;
    const last = (await producer.send(waiting.splice(0))).at(-1);
    return last === undefined || last.offset === count - 1;
  };
  for await (const records of source) {
    for (const record of records) {
      if (count < present) unchecked = { ...record, offset: count };
      else {
        waiting.push({ ...record, partition: target.partition });
        waitingBytes += RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
      }
      count++;
    }
    if (waitingBytes >= SEND_BYTES && !(await send())) return undefined;
  }
  return (await send()) ? Math.max(0, count - present) : undefined;
}

async function isStored(client: KafkaClient, target: TopicPartition, record: LogRecord): Promise<boolean> {
  const bytesOf = (each: LogRecord): Uint8Array => encodeRecordBatch([each]);
  for await (const { records } of readPartitions(client, [{ ...target, from: record.offset, to: record.offset + 1 }])) {
    if (records.length > 0) return Buffer.compare(bytesOf(records[0]!), bytesOf(record)) === 0;
  }
  return false;
}
