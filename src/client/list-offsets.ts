/** Looks up earliest, latest and timestamp offsets, batched per leader. */
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { listOffsetsApi } from '../kafka-protocol/messages/list-offsets.ts';
import type { KafkaClient } from './kafka-client.ts';
import { askLeaders, errorOf } from './leaders.ts';
import { nameOf, perTopic, type TopicPartition } from './topic-partition.ts';

export const ISOLATION_LEVELS = { read_uncommitted: 0, read_committed: 1 } as const;
export type Isolation = keyof typeof ISOLATION_LEVELS;

/** A timestamp in milliseconds means the first record at or after it, or the end if there is none. */
export type OffsetSpec = 'earliest' | 'latest' | number;

export interface OffsetOptions {
  readonly isolation?: Isolation | undefined;
  readonly timeoutMs?: number | undefined;
}

const TIMESTAMPS = { latest: -1, earliest: -2 } as const;
const NO_OFFSET = -1;

/** Results are in the order of `partitions`, with null where the lookup failed. */
export async function listOffsets(...question: Parameters<typeof offsetsAt>): Promise<(number | null)[]> {
  return (await offsetsAt(...question)).map((offset) => (offset instanceof Error ? null : offset));
}

/** Like {@link listOffsets}, but throws if any lookup fails. */
export async function requireOffsets(...question: Parameters<typeof offsetsAt>): Promise<number[]> {
  return (await offsetsAt(...question)).map((offset) => {
    if (offset instanceof Error) throw offset;
    return offset;
  });
}

/** Like {@link listOffsets}, with the error of each lookup that has failed. */
export async function offsetsAt(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  place: OffsetSpec,
  { isolation = 'read_uncommitted', timeoutMs }: OffsetOptions = {},
): Promise<(number | Error)[]> {
  return askLeaders<TopicPartition, number>(client, partitions, {
    timeoutMs,
    async ask(leader, share, attemptMs) {
      const offsets = new Map<string, number | Error>();
      // Fetch the end offset first. Fetched second, it could skip a record written between the two requests.
      for (const timestamp of typeof place === 'number'
        ? [TIMESTAMPS.latest, Math.max(0, place)]
        : [TIMESTAMPS[place]]) {
        const topics = perTopic(share, ({ partition }) => ({ partitionIndex: partition, timestamp }));
        const body = { replicaId: -1, isolationLevel: ISOLATION_LEVELS[isolation], topics };
        const response = await client.askOnce(leader, { api: listOffsetsApi, body }, attemptMs);
        for (const topic of response.topics) {
          for (const { partitionIndex, errorCode, offset } of topic.partitions) {
            const answered = { topic: topic.name, partition: partitionIndex };
            if (errorCode !== ErrorCode.NONE) offsets.set(nameOf(answered), errorOf(answered, errorCode));
            else if (offset !== NO_OFFSET) offsets.set(nameOf(answered), offset);
          }
        }
      }
      return offsets;
    },
  });
}
