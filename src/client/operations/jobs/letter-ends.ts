/** Where a dead-letter topic ends. A run that is given the ends of its dry run leaves out the jobs that died since. */
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import type { TopicPartition } from '../../topic-partition.ts';

export interface LetterEnds {
  readonly topicId: string;
  /** The end offset of each partition. */
  readonly offsets: readonly number[];
}

/** `partitions` are all those of the topic. The ends are at most those of `until`, which must be of the same topic. */
export async function letterEnds(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  until?: LetterEnds,
): Promise<LetterEnds> {
  const { topic } = partitions[0]!;
  const { topicId } = (await client.metadata([topic])).topics[0]!;
  const offsets = await requireOffsets(client, partitions, 'latest');
  if (until === undefined) return { topicId, offsets };
  if (until.topicId !== topicId)
    throw new Error(`The dead-letter topic ${topic} is not the one whose jobs were counted. Check the jobs again`);
  return { topicId, offsets: offsets.map((end, partition) => Math.min(end, until.offsets[partition] ?? 0)) };
}
