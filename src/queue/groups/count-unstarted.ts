/** Counts the jobs of partitions in which a group has not started. No leader has read them yet, so the client does. */
import { type Config, visibleTopicConfigs } from '../../client/configs.ts';
import { type ReadRange, readPartitions } from '../../client/consumer/read-partitions.ts';
import { DELAYS } from '../../client/expect-delays.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type OffsetSpec, requireOffsets } from '../../client/list-offsets.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import { runAtIn } from '../../kafka-protocol/run-at-header.ts';
import { offsetResetIn } from '../../kafka-protocol/share-offset-reset.ts';
import { needs } from '../permissions.ts';
import type { JobCounts } from '../queue.d.cts';

export const RESET = 'share.auto.offset.reset';
/** Delayed jobs beyond these limits count as waiting, like those that a leader has not read yet. */
const READ_MAX = { jobsPerPartition: 10_000, bytes: 16 * 2 ** 20 };

type Backlog = ReadRange & { readonly to: number };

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
  const backlogs = partitions
    .map(({ topic, partition }, at) => ({ topic, partition, from: starts[at]!, to: ends[at]! }))
    .filter(({ from, to }) => from < to);
  const { topic } = partitions[0]!;
  const scheduled =
    backlogs.length > 0 && (await mayHaveDelays(client, topic))
      ? await countScheduled(client, backlogs).catch(
          needs(`Read on topic ${topic}, to count its delayed jobs before a worker has started`, [], 'queue'),
        )
      : 0;
  return { waiting: backlogs.reduce((sum, { from, to }) => sum + to - from, 0) - scheduled, scheduled };
}

/** A worker starts at the earliest record, unless the group has a value of its own. */
function startOf(reset: Config | undefined, nowMs: number): OffsetSpec {
  const start = reset?.source === 'group' ? offsetResetIn(reset.value ?? '') : undefined;
  return typeof start === 'number' ? Math.floor(nowMs - start) : (start ?? 'earliest');
}

async function mayHaveDelays(client: KafkaClient, topic: string): Promise<boolean> {
  const configs = await visibleTopicConfigs(client, topic);
  return configs.size === 0 || configs.get(DELAYS)?.trim().toLowerCase() === 'true';
}

async function countScheduled(client: KafkaClient, backlogs: readonly Backlog[]): Promise<number> {
  const ranges = backlogs.map((each) => ({ ...each, to: Math.min(each.to, each.from + READ_MAX.jobsPerPartition) }));
  const nowMs = client.clock.wallMs();
  let scheduled = 0;
  let bytes = 0;
  for await (const { records, problem } of readPartitions(client, ranges, { isolation: 'read_committed' })) {
    if (problem !== undefined) throw new Error(`The jobs cannot be counted. ${problem}`);
    for (const { headers, value } of records) {
      if ((runAtIn(headers) ?? 0) > nowMs) scheduled++;
      bytes += value?.length ?? 0;
    }
    if (bytes >= READ_MAX.bytes) break;
  }
  return scheduled;
}
