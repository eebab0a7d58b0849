/** Counts the jobs of partitions in which a group has not started. No leader has read them yet, so the client does. */
import type { Config } from '../../client/configs.ts';
import { countScheduled } from '../../client/consumer/count-scheduled.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type OffsetSpec, requireOffsets } from '../../client/list-offsets.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import { offsetResetIn } from '../../kafka-protocol/share-offset-reset.ts';
import { needs } from '../permissions.ts';
import type { JobCounts } from '../queue.d.cts';

export const RESET = 'share.auto.offset.reset';

/** The partitions belong to one topic. */
export async function countUnstarted(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  reset: Config | undefined,
): Promise<Pick<JobCounts, 'waiting' | 'scheduled'>> {
  const start = startOf(reset, client.clock.wallMs());
  if (partitions.length === 0 || start === 'latest') return { waiting: 0, scheduled: 0 };
  const starts = await requireOffsets(client, partitions, start);
  const ends = await requireOffsets(client, partitions, 'latest', { isolation: 'read_committed' });
  const backlogs = partitions.map(({ topic, partition }, at) => ({
    topic,
    partition,
    from: starts[at]!,
    to: ends[at]!,
  }));
  // Delayed jobs after a long backlog count as waiting, like those that a leader has not read yet.
  const { count: scheduled } = await countScheduled(client, backlogs).catch(
    needs(`Read on topic ${partitions[0]!.topic}, to count its delayed jobs before a worker has started`, [], 'queue'),
  );
  const unfinished = backlogs.reduce((sum, { from, to }) => sum + Math.max(0, to - from), 0);
  return { waiting: unfinished - scheduled, scheduled };
}

/** A worker starts at the earliest record, unless the group has a value of its own. */
function startOf(reset: Config | undefined, nowMs: number): OffsetSpec {
  const start = reset?.source === 'group' ? offsetResetIn(reset.value ?? '') : undefined;
  return typeof start === 'number' ? Math.floor(nowMs - start) : (start ?? 'earliest');
}
