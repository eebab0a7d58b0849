/** Counts the delayed jobs that are not due by reading them, for when no share group's leader has done so. */
import { LISTED_OFFSETS } from '../../kafka-protocol/job-ids-api.ts';
import { runAtIn } from '../../kafka-protocol/run-at-header.ts';
import { visibleTopicConfigs } from '../configs.ts';
import { delayModeIn } from '../expect-delays.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { type ReadRange, readPartitions } from './read-partitions.ts';

const READ_MAX = { jobsPerPartition: LISTED_OFFSETS, bytes: 16 * 2 ** 20 };

export interface ScheduledCount {
  readonly count: number;
  /** If false, the ranges were too long to read, and may have more. */
  readonly isComplete: boolean;
}

/** The ranges belong to one topic. It needs Read if the topic may have delays, and throws if a range is unreadable. */
export async function countScheduled(
  client: KafkaClient,
  ranges: readonly (ReadRange & { readonly to: number })[],
  isCancelled?: (partition: number, offset: number) => boolean,
): Promise<ScheduledCount> {
  const filled = ranges.filter(({ from, to }) => from < to);
  if (filled.length === 0 || !(await mayHaveDelays(client, filled[0]!.topic))) return { count: 0, isComplete: true };
  const read = filled.map((each) => ({ ...each, to: Math.min(each.to, each.from + READ_MAX.jobsPerPartition) }));
  const nowMs = client.clock.wallMs();
  let count = 0;
  let bytes = 0;
  for await (const { partition, records, problem } of readPartitions(client, read, { isolation: 'read_committed' })) {
    if (problem !== undefined) throw new Error(`The jobs cannot be counted. ${problem}`);
    for (const { offset, headers, value } of records) {
      if ((runAtIn(headers) ?? 0) > nowMs && !isCancelled?.(partition, offset)) count++;
      bytes += value?.length ?? 0;
    }
    if (bytes >= READ_MAX.bytes) return { count, isComplete: false };
  }
  return { count, isComplete: read.every(({ to }, at) => to === filled[at]!.to) };
}

async function mayHaveDelays(client: KafkaClient, topic: string): Promise<boolean> {
  const configs = await visibleTopicConfigs(client, topic);
  return configs.size === 0 || delayModeIn(configs) !== 'false';
}
