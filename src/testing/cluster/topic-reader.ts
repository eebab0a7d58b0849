import { readPartitions } from '../../client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type Isolation, requireOffsets } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import type { PartitionRecord } from '../messages.ts';

/** Reads a topic up to its current end, and continues from there the next time. */
export class TopicReader {
  /** The next offset by partition. Without one, reading begins at the log start. */
  readonly positions = new Map<number, number>();
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #isolation: Isolation;

  constructor(client: KafkaClient, topic: string, uncommitted = false) {
    this.#client = client;
    this.#topic = topic;
    this.#isolation = uncommitted ? 'read_uncommitted' : 'read_committed';
  }

  async *read(): AsyncGenerator<PartitionRecord[]> {
    const client = this.#client;
    const options = { isolation: this.#isolation };
    const partitions = await partitionsOf(client, this.#topic);
    const starts = await requireOffsets(client, partitions, 'earliest');
    const ends = await requireOffsets(client, partitions, 'latest', options);
    const ranges = partitions.map((each, at) => ({
      ...each,
      from: Math.max(starts[at]!, this.positions.get(each.partition) ?? 0),
      to: ends[at],
    }));
    for await (const { partition, records, next, problem } of readPartitions(client, ranges, options)) {
      if (problem !== undefined) throw new Error(problem);
      this.positions.set(partition, next);
      yield records.map((record) => ({ ...record, partition }));
    }
  }
}
