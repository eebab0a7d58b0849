import type { ReadRange } from '../../../client/consumer/fetched-pieces.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { requireOffsets } from '../../../client/list-offsets.ts';
import type { TopicPartition } from '../../../client/topic-partition.ts';
import { consumeRanges, type RangeOptions } from '../consume-ranges.ts';
import type { PrintOptions } from '../record-printer.ts';
import type { FindMatches } from './backward-search.ts';
import { lastOfAll, type OffsetsAt } from './last-of-all.ts';
import { lastOfEach } from './last-of-each.ts';

/** The offsets that `consume --last` prints. The search keeps no records, so printing reads them again. */
export async function lastRanges(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  { last, key, contains, until, follow, isolation }: RangeOptions & PrintOptions & { readonly last: number },
  find: FindMatches,
): Promise<ReadRange[]> {
  const whole = await consumeRanges(client, partitions, { isolation, ...(until !== undefined && { until }) });
  const ranges = whole.map((range) => ({ ...range, to: range.to! }));
  const offsetsAt: OffsetsAt = (some, timestamp) => requireOffsets(client, some, timestamp, { isolation });
  const search = key === undefined && contains === undefined ? lastOfEach : lastOfAll;
  const starts = last === 0 ? ranges.map(({ to }) => to) : await search(ranges, last, find, offsetsAt);
  return ranges.map(({ topic, partition, from, to }, index) => ({
    topic,
    partition,
    from: Math.max(from, starts[index]!),
    to: follow ? undefined : to,
  }));
}
