import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';

const OWN_FLUSH_MS = 5_000;

/** On Kafka, the timeout covers only the wait for followers. So a request for sole replicas gets time for their flush. */
export function produceTimeoutMs({ timeoutMs, topicData }: ProduceRequest, image: MetadataImage): number {
  if (timeoutMs >= OWN_FLUSH_MS) return timeoutMs;
  const hasFollowers = topicData.some(({ name, partitionData }) =>
    partitionData.some(({ index }) => (image.topics.get(name)?.partitions[index]?.replicas.length ?? 0) > 1),
  );
  return hasFollowers ? timeoutMs : OWN_FLUSH_MS;
}
