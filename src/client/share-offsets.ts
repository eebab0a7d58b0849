/** Reads and resets the progress of share groups. */
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import {
  alterShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
  type ShareCounts,
} from '../kafka-protocol/messages/share-group-offsets.ts';
import { type CommittedOffset, GroupHasMembersError } from './group-positions.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';
import { byName, nameOf, perTopic, type TopicPartition } from './topic-partition.ts';

/** The figures are null while the partition is offline, and until the group has started in it. */
export interface SharePosition extends TopicPartition {
  readonly isOffline: boolean;
  /** The offset of the oldest unfinished record. Later ones may be finished. */
  readonly start: number | null;
  /** The number of unfinished offsets. */
  readonly lag: number | null;
  /** Kafka reports no counts. */
  readonly counts: ShareCounts | null;
}

type Described = DecodedResponseOf<typeof describeShareGroupOffsetsApi>['groups'][number];

export async function sharePositions(client: KafkaClient, group: string): Promise<SharePosition[]> {
  const { groups } = await client.askCoordinator(group, {
    api: describeShareGroupOffsetsApi,
    body: { groups: [{ groupId: group, topics: null }] },
    codeOf: (response) => response.groups[0]?.errorCode,
  });
  expectNone(`Offsets of group ${group}`, groups[0]!.errorCode, groups[0]!.errorMessage);
  return sharePositionsIn(groups[0]!);
}

export function sharePositionsIn({ topics }: Described): SharePosition[] {
  const positions = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, startOffset, lag, counts }) => {
      const isOffline = errorCode !== ErrorCode.NONE;
      const known = (value: number): number | null => (isOffline || value < 0 ? null : value);
      const figures = { start: known(startOffset), lag: known(lag), counts: counts.waiting < 0 ? null : counts };
      return { topic, partition, isOffline, ...figures };
    }),
  );
  return positions.sort(byName);
}

export function startOffsetsIn(positions: readonly SharePosition[]): CommittedOffset[] {
  return positions.flatMap(({ topic, partition, start }) =>
    start === null ? [] : { topic, partition, offset: start },
  );
}

/** Throws {@link GroupHasMembersError} unless the group is empty. */
export async function setStartOffsets(
  client: KafkaClient,
  group: string,
  offsets: readonly CommittedOffset[],
): Promise<void> {
  const topics = perTopic(offsets, ({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset }));
  const response = await client.askCoordinator(group, {
    api: alterShareGroupOffsetsApi,
    body: { groupId: group, topics: topics.map(({ name, partitions }) => ({ topicName: name, partitions })) },
    codeOf: ({ errorCode, responses }) =>
      errorCode || responses.flatMap(({ partitions }) => partitions).find((each) => each.errorCode)?.errorCode,
  });
  if (response.errorCode === ErrorCode.NON_EMPTY_GROUP) throw new GroupHasMembersError(group);
  expectNone(`Group ${group}`, response.errorCode, response.errorMessage);
  for (const { topicName: topic, partitions } of response.responses) {
    for (const { partitionIndex: partition, errorCode, errorMessage } of partitions)
      expectNone(`Start offset of ${group} in ${nameOf({ topic, partition })}`, errorCode, errorMessage);
  }
}
