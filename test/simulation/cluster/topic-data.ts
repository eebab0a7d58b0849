import type { SenderOptions } from './sequenced-sender.ts';

const TOPIC_IDS_FROM_VERSION = 13;

/** The topics of a Produce request with one batch. */
export function topicData({ key, topicId, produceVersion }: SenderOptions, records: Uint8Array) {
  const topic = produceVersion >= TOPIC_IDS_FROM_VERSION ? { topicId } : { name: key.topic };
  return [{ ...topic, partitionData: [{ index: key.partition, records }] }];
}
