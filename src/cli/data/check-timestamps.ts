import { visibleTopicConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { InputFormat, InputRecord } from './input/input-records.ts';
import { mapLines } from './input/map-lines.ts';

/** Passes the records on, and throws at the line of one that the topic's retention would delete at once. */
export async function* checkTimestamps(
  client: KafkaClient,
  { topic, input, timestamps }: InputFormat & { readonly topic: string },
  batches: AsyncIterable<InputRecord[]>,
): AsyncGenerator<InputRecord[]> {
  const retentionMs = input === 'json' && timestamps === undefined ? await retentionOf(client, topic) : undefined;
  if (retentionMs === undefined) return yield* batches;
  // The records that have no timestamp get a later one.
  const earliestMs = Math.floor(client.clock.wallMs()) - retentionMs;
  yield* mapLines(batches, (record) => {
    if (record.timestamp < 0 || record.timestamp >= earliestMs) return record;
    throw new Error(
      `The timestamp ${record.timestamp}, in milliseconds, is ${new Date(record.timestamp).toISOString()}, so retention.ms=${retentionMs} would delete the record from ${topic}. Raise that config, or write it with the current time (--timestamps now) or as it is (--timestamps keep)`,
    );
  });
}

/** Undefined unless the topic is known to delete records by their own timestamps. */
async function retentionOf(client: KafkaClient, topic: string): Promise<number | undefined> {
  const configs = await visibleTopicConfigs(client, topic);
  const retentionMs = Number(configs.get('retention.ms') ?? -1);
  const deletes = configs.get('cleanup.policy')?.includes('delete') === true && retentionMs >= 0;
  return deletes && configs.get('message.timestamp.type') !== 'LogAppendTime' ? retentionMs : undefined;
}
