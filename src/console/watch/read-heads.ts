import type { KafkaClient } from '../../client/kafka-client.ts';
import { type ReadRange, readPartitions } from '../../client/read-partitions.ts';
import type { Head } from './position-track.ts';

const PARTITION_BYTES = 16_384;

/** Reads the first record of each range of one topic. Partitions that are not read in time stay `none`. */
export async function readHeads(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  signal: AbortSignal,
): Promise<Map<number, Head>> {
  const heads = new Map<number, Head>(ranges.map(({ partition, from }) => [partition, { kind: 'none', offset: from }]));
  const open = new Map(ranges.map(({ partition, to }) => [partition, to]));
  const options = { isolation: 'read_committed', partitionBytes: PARTITION_BYTES, signal } as const;
  try {
    for await (const {
      partition,
      records: [first],
      next,
    } of readPartitions(client, ranges, options)) {
      if (!open.has(partition)) continue;
      heads.set(
        partition,
        first ? { kind: 'record', offset: first.offset, timeMs: first.timestamp } : { kind: 'none', offset: next },
      );
      if (first !== undefined || next === open.get(partition)) open.delete(partition);
      if (open.size === 0) break;
    }
  } catch {
    // A user may have permission to describe a group but not to read its topics.
    for (const partition of open.keys()) heads.set(partition, { kind: 'unreadable' });
  }
  return heads;
}
