/** Reads and sets the committed offsets of groups. */
import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../kafka-protocol/messages/offset-fetch.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';
import { byName, nameOf, perTopic, type TopicPartition } from '../topic-partition.ts';
import { isResendGroup } from './resend-group.ts';

export interface CommittedOffset extends TopicPartition {
  readonly offset: number;
  readonly leaderEpoch?: number;
  readonly metadata?: string;
}

export class GroupHasMembersError extends Error {
  override name = 'GroupHasMembersError';

  constructor(group: string) {
    super(`Group ${group} has members: stop them first, or they would overwrite the committed offsets`);
  }
}

const CENTURY_MS = 100 * 365 * 86_400_000;

/** The errors for a request that does not come from a member of the group's current generation. */
export const NOT_IN_GENERATION: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
]);

export async function committedOffsets(client: KafkaClient, group: string): Promise<CommittedOffset[]> {
  const fetched = await client.askCoordinator(group, {
    api: offsetFetchApi,
    body: { groupId: group, topics: null },
    maxVersion: 7,
    codeOf: ({ errorCode }) => errorCode,
  });
  expectNone(`Committed offsets of group ${group}`, fetched.errorCode);
  return offsetsIn(fetched.topics);
}

/** Those of `partitions` for which an open transaction has an offset. Throws if one of them may not be described. */
export async function pendingPartitions(
  client: KafkaClient,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<TopicPartition[]> {
  const topics = perTopic(partitions, ({ partition }) => partition).map((each) => ({
    name: each.name,
    partitionIndexes: each.partitions,
  }));
  const fetched = await client.askCoordinator(group, {
    api: offsetFetchApi,
    body: { groupId: group, topics, requireStable: true },
    maxVersion: 7,
    codeOf: ({ errorCode }) => errorCode,
  });
  expectNone(`Committed offsets of group ${group}`, fetched.errorCode);
  return fetched.topics.flatMap(({ name: topic, partitions: answered }) =>
    answered.flatMap(({ partitionIndex: partition, errorCode }) => {
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) expectNone(`Topic ${topic}`, errorCode);
      return errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT ? { topic, partition } : [];
    }),
  );
}

/** Fetches many groups of one coordinator in one request. Groups with an error are omitted. */
export async function committedOffsetsAt(
  client: KafkaClient,
  broker: number,
  groups: readonly string[],
): Promise<Map<string, CommittedOffset[]>> {
  if (groups.length === 0) return new Map();
  const body = { groups: groups.map((groupId) => ({ groupId, topics: null })) };
  const fetched = await client.askBroker(broker, { api: offsetFetchApi, body, maxVersion: 9 });
  const answered = fetched.groups.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  return new Map(answered.map(({ groupId, topics }) => [groupId, offsetsIn(topics)]));
}

/** Without `member`, throws {@link GroupHasMembersError} unless the group is empty. */
export async function commitOffsets(
  client: KafkaClient,
  group: string,
  offsets: readonly CommittedOffset[],
  member?: { readonly memberId: string; readonly generationId: number },
): Promise<void> {
  if (offsets.length === 0) return;
  const topics = perTopic(offsets, ({ partition, offset, leaderEpoch = -1, metadata = null }) => ({
    partitionIndex: partition,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch,
    committedMetadata: metadata,
  }));
  // If these offsets expired, dead letters would be sent twice. Version 4 is the last with a retention time.
  const isKept = isResendGroup(group);
  const answer = await client.askCoordinator(group, {
    api: offsetCommitApi,
    maxVersion: isKept ? 4 : 9,
    body: {
      retentionTimeMs: isKept ? CENTURY_MS : -1,
      groupId: group,
      memberId: member?.memberId ?? '',
      generationIdOrMemberEpoch: member?.generationId ?? -1,
      topics,
    },
    codeOf: (response) => response.topics[0]?.partitions[0]?.errorCode,
  });
  for (const { name: topic, partitions } of answer.topics) {
    for (const { partitionIndex: partition, errorCode } of partitions) {
      if (member === undefined && NOT_IN_GENERATION.has(errorCode)) throw new GroupHasMembersError(group);
      expectNone(`Committed offset of ${group} in ${nameOf({ topic, partition })}`, errorCode);
    }
  }
}

function offsetsIn(topics: DecodedResponseOf<typeof offsetFetchApi>['topics']): CommittedOffset[] {
  return topics
    .flatMap(({ name, partitions }) =>
      partitions.map((each) => ({ topic: name, partition: each.partitionIndex, offset: each.committedOffset })),
    )
    .filter(({ offset }) => offset >= 0)
    .sort(byName);
}
