/**
 * Measures lag from the next record that a consumer would get. Counted from the committed offset, a group that has read
 * everything would lag by the transaction marker after its last record.
 */
import type { CommittedOffset } from '../admin/group-positions.ts';
import type { ReadRange } from '../consumer/fetched-pieces.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { attemptMs } from '../leaders.ts';
import { listOffsets } from '../list-offsets.ts';
import { unlessRejected } from '../request-error.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';

export interface Position extends TopicPartition {
  readonly committed: number;
  /** Null if the partition was deleted or its leader did not respond. */
  readonly end: number | null;
  readonly lag: number | null;
}

interface Search extends ReadRange {
  from: number;
  readonly to: number;
}

const PARTITION_BYTES = 16_384;

/** The offsets may be those of several groups. Results are in the same order. */
export async function measureLag(client: KafkaClient, offsets: readonly CommittedOffset[]): Promise<Position[]> {
  const timeoutMs = attemptMs(client);
  const partitions = [...new Map(offsets.map((each) => [nameOf(each), each])).values()];
  const indexes = new Map(partitions.map((each, index) => [nameOf(each), index]));
  const [starts, stableEnds, ends] = await Promise.all([
    listOffsets(client, partitions, 'earliest', { timeoutMs }),
    listOffsets(client, partitions, 'latest', { timeoutMs, isolation: 'read_committed' }),
    listOffsets(client, partitions, 'latest', { timeoutMs }),
  ]);
  const searches = offsets.map((each) => {
    const at = indexes.get(nameOf(each))!;
    return { ...each, from: Math.max(each.offset, starts[at] ?? 0), to: stableEnds[at] ?? 0, end: ends[at] ?? null };
  });
  await skipToRecords(client, searches, timeoutMs);
  return searches.map(({ topic, partition, offset, from, end }) => {
    return { topic, partition, committed: offset, end, lag: end === null ? null : Math.max(0, end - from) };
  });
}

/** Advances each `from` to a record. Without the time or the permission to read, it stays, and lag is overstated. */
async function skipToRecords(client: KafkaClient, searches: readonly Search[], timeoutMs: number): Promise<void> {
  const lagging = searches.filter(({ from, to }) => from < to);
  const queues = [...Map.groupBy(lagging, nameOf).values()];
  const deadline = new AbortController();
  const timer = client.timers.after(timeoutMs, () => deadline.abort());
  try {
    // A Fetch can name a partition only once.
    for (let turn = 0; !deadline.signal.aborted; turn++) {
      const round = queues.flatMap((queue) => queue[turn] ?? []);
      if (round.length === 0) return;
      await searchOnce(client, round, deadline.signal).catch(unlessRejected);
    }
  } finally {
    timer.cancel();
  }
}

async function searchOnce(client: KafkaClient, searches: readonly Search[], signal: AbortSignal): Promise<void> {
  // Imported lazily, so that other commands do not load the codecs.
  const { readPartitions } = await import('../consumer/read-partitions.ts');
  const open = new Map(searches.map((each) => [nameOf(each), each]));
  const options = { isolation: 'read_committed', partitionBytes: PARTITION_BYTES, signal } as const;
  for await (const piece of readPartitions(client, searches, options)) {
    const search = open.get(nameOf(piece));
    if (search === undefined) continue;
    if (piece.problem === undefined) search.from = piece.records[0]?.offset ?? piece.next;
    if (piece.problem !== undefined || piece.records.length > 0 || piece.next >= search.to) open.delete(nameOf(piece));
    if (open.size === 0) return;
  }
}
