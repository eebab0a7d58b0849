/** Counts the jobs of partitions in which a group has not started. No leader has read them yet, so the client does. */
import { type Cancelled, JobsById } from '../../client/admin/job-ids.ts';
import type { Config } from '../../client/configs.ts';
import { countScheduled } from '../../client/consumer/count-scheduled.ts';
import type { ReadRange } from '../../client/consumer/read-partitions.ts';
import { readFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type OffsetSpec, requireOffsets } from '../../client/list-offsets.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import { offsetResetIn } from '../../kafka-protocol/share-offset-reset.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { contains } from '../../std/offset-range.ts';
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
  const denied = needs(
    `Read on topic ${partitions[0]!.topic}, to count its jobs before a worker has started`,
    [],
    'queue',
  );
  const cancelled = await cancelledIn(
    client,
    backlogs.filter(({ from, to }) => from < to),
  ).catch(denied);
  const isCancelled = (partition: number, offset: number): boolean =>
    cancelled.get(partition)?.ranges.some((range) => contains(range, offset)) === true;
  // Delayed jobs after a long backlog count as waiting.
  const { count: scheduled } = await countScheduled(client, backlogs, isCancelled).catch(denied);
  const unfinished = backlogs.reduce(
    (sum, { partition, from, to }) => sum + Math.max(0, to - from - (cancelled.get(partition)?.count ?? 0)),
    0,
  );
  return { waiting: Math.max(0, unfinished - scheduled), scheduled };
}

async function cancelledIn(client: KafkaClient, backlogs: readonly ReadRange[]): Promise<Map<number, Cancelled>> {
  if (backlogs.length === 0 || (await readFeatureLevel(client)).before < LEVEL.cancelledJobs) return new Map();
  const jobs = new JobsById(client, backlogs[0]!.topic);
  const cancelled = new Map<number, Cancelled>();
  for (const { partition, from } of backlogs) cancelled.set(partition, await jobs.cancelledIn(partition, from));
  return cancelled;
}

/** A worker starts at the earliest record, unless the group has a value of its own. */
function startOf(reset: Config | undefined, nowMs: number): OffsetSpec {
  const start = reset?.source === 'group' ? offsetResetIn(reset.value ?? '') : undefined;
  return typeof start === 'number' ? Math.floor(nowMs - start) : (start ?? 'earliest');
}
