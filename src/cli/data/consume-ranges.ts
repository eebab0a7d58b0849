import type { ReadRange } from '../../client/consumer/fetched-pieces.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type Isolation, type OffsetSpec, requireOffsets } from '../../client/list-offsets.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import { isTimestamp } from '../option-values.ts';

export type Bound = OffsetSpec | { readonly offset: number };

export interface RangeOptions {
  readonly from?: Bound;
  readonly until?: Bound;
  readonly follow?: boolean;
  readonly isolation: Isolation;
}

/** The offsets that the options of `consume` select in each partition. */
export async function consumeRanges(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  { follow, from = follow ? 'latest' : 'earliest', until = 'latest', isolation }: RangeOptions,
): Promise<(ReadRange & { readonly earliest: number })[]> {
  const ask = (place: OffsetSpec): Promise<number[]> => requireOffsets(client, partitions, place, { isolation });
  const [earliest, latest] = await Promise.all([ask('earliest'), ask('latest')]);
  const offsetsOf = async (bound: Bound): Promise<number[]> => {
    if (typeof bound === 'string') return { earliest, latest }[bound];
    if (typeof bound === 'number') return ask(bound);
    const isTime = isTimestamp(`${bound.offset}`) && latest.every((end) => `${end}`.length < `${bound.offset}`.length);
    return isTime ? ask(bound.offset) : latest.map((end) => Math.min(end, bound.offset));
  };
  const ends = await offsetsOf(until);
  const starts = await offsetsOf(from);
  return partitions.map((partition, index) => ({
    ...partition,
    earliest: earliest[index]!,
    from: Math.max(starts[index]!, earliest[index]!),
    to: follow ? undefined : ends[index],
  }));
}
