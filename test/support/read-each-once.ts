import type { Consumer, EachMessagePayload } from 'kafkajs';

/**
 * Runs a consumer that keeps its own positions. When its coordinator moves, kafkajs rejoins the group and returns to
 * the last committed offsets, which would look like duplicates in the log. Nothing is filtered, so real duplicates
 * still show.
 */
export function readEachOnce(consumer: Consumer, onRecord: (record: EachMessagePayload) => void): Promise<void> {
  const positions = new Map<string, { topic: string; partition: number; offset: string }>();
  consumer.on(consumer.events.GROUP_JOIN, () => {
    for (const position of positions.values()) consumer.seek(position);
  });
  return consumer.run({
    eachMessage: async (record) => {
      const { topic, partition, message } = record;
      positions.set(`${topic}-${partition}`, { topic, partition, offset: `${Number(message.offset) + 1}` });
      onRecord(record);
    },
  });
}
