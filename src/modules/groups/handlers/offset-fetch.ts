/**
 * OffsetFetch (9): a linearizable read of committed offsets.
 *
 * A missing offset, group or partition gives offset −1 without an error. A coordinator that is not ready must return an
 * error instead, per partition before version 2, or consumers would reset their position.
 *
 * Version notes: 2+ null topics mean all, and a request-level error; 5+ leader epochs; 7+ requireStable gives
 * UNSTABLE_OFFSET_COMMIT for offsets in an open transaction; 8+ several groups; 9+ member epochs; 10+ topic ids.
 */

import { distinctBy, distinctPartitions } from '../../../broker/handlers/distinct.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import type { RequestOf } from '../../../kafka-protocol/api.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type OffsetFetchResponse, offsetFetchApi } from '../../../kafka-protocol/messages/offset-fetch.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { OffsetAnswer } from '../group-offsets.ts';
import { TOPIC_IDS_SINCE_VERSION, withTopicNames } from './with-topic-names.ts';

type WantedTopics = readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[] | null;
interface WantedGroup {
  readonly groupId: string;
  readonly topics: WantedTopics;
  readonly requireStable: boolean;
  readonly memberId?: string | null;
  readonly memberEpoch?: number;
}

type GroupAnswer = NonNullable<OffsetFetchResponse['groups']>[number];

export function offsetFetchHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: offsetFetchApi,
    access: [GROUP.describe, TOPIC.describe],
    async handle(request, context) {
      const { requireStable } = request;
      if (context.apiVersion >= 8) {
        const fetch = context.apiVersion >= TOPIC_IDS_SINCE_VERSION ? fetchGroupByIds : fetchGroup;
        const wanted = distinctBy(request.groups, (group) => (group.topics === null ? group.groupId : group));
        const groups = await mapInBatches(wanted, (group) => fetch(coordinator, { ...group, requireStable }, context));
        return { topics: [], groups };
      }
      const { topics, errorCode } = await fetchGroup(coordinator, request, context);
      return { topics, errorCode, groups: [] };
    },
  });
}

async function fetchGroupByIds(
  coordinator: GroupCoordinator,
  group: RequestOf<typeof offsetFetchApi>['groups'][number] & Pick<WantedGroup, 'requireStable'>,
  context: RequestContext,
): Promise<GroupAnswer> {
  const { groupId } = group;
  if (!context.isAllowed(GROUP.describe, groupId)) return { groupId, errorCode: GROUP.describe.errorCode, topics: [] };
  const asked = group.topics && (await withTopicNames(group.topics, coordinator));
  if (asked === undefined) return { groupId, errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, topics: [] };
  const answer = await fetchGroup(
    coordinator,
    { ...group, topics: asked?.filter(({ name }) => name) ?? null },
    context,
  );
  // A topic may have been deleted, and even created again, during the read.
  const unknown = (asked ?? []).filter(({ topicId }) => coordinator.topicNameOf(topicId) === undefined);
  const unknownNames = new Set(unknown.map(({ name }) => name));
  const topics = answer.topics.flatMap(({ name = '', partitions }) => {
    const topicId = coordinator.topicIdOf(name, 0);
    return topicId === undefined || unknownNames.has(name) ? [] : [{ topicId, partitions }];
  });
  const failed = distinctBy(unknown, ({ topicId }) => topicId).flatMap((topic) =>
    withoutOffsets(ErrorCode.UNKNOWN_TOPIC_ID, [topic]).map((each) => ({ ...each, topicId: topic.topicId })),
  );
  return { ...answer, topics: [...topics, ...failed] };
}

/** Topics that the client may not describe get an error, or are omitted if it requests all topics. */
async function fetchGroup(
  coordinator: GroupCoordinator,
  wantedGroup: WantedGroup,
  context: RequestContext,
): Promise<GroupAnswer> {
  const { groupId } = wantedGroup;
  const wanted = wantedGroup.topics && distinctPartitions(wantedGroup.topics);
  if (!context.isAllowed(GROUP.describe, groupId)) {
    const { errorCode } = GROUP.describe;
    return { groupId, errorCode, topics: withoutOffsets(errorCode, wanted ?? []) };
  }
  if (wanted === null) {
    const { rights } = context;
    const answer = await fetchOffsets(coordinator, wantedGroup);
    return { ...answer, topics: answer.topics.filter(({ name }) => rights.has(TOPIC.describe, name ?? '')) };
  }
  const forbidden = new Set(wanted.filter(({ name }) => !context.isAllowed(TOPIC.describe, name)));
  const allowed = forbidden.size === 0 ? wanted : wanted.filter((topic) => !forbidden.has(topic));
  const answer = await fetchOffsets(coordinator, { ...wantedGroup, topics: allowed });
  if (forbidden.size === 0) return answer;
  return { ...answer, topics: [...answer.topics, ...withoutOffsets(TOPIC.describe.errorCode, [...forbidden])] };
}

function fetchOffsets(
  coordinator: GroupCoordinator,
  { groupId, topics, requireStable, memberId, memberEpoch = -1 }: WantedGroup,
): Promise<GroupAnswer> {
  const wanted = topics?.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  return new Promise((resolve) => {
    const answer = (errorCode: ErrorCode, offsets: readonly OffsetAnswer[]): void =>
      resolve({ groupId, errorCode, topics: byTopic(errorCode, requireStable ? offsets : offsets.map(asStable)) });
    const failed = (errorCode: ErrorCode): void =>
      answer(
        errorCode,
        (wanted ?? []).map((key) => ({ ...key, value: undefined, isUnstable: false })),
      );
    // Only tools ask for all topics.
    const shard = wanted === undefined ? coordinator.shardOf(groupId) : coordinator.shardForConsumers(groupId);
    if (typeof shard === 'number') return failed(shard);
    const member = memberId ? { memberId, epoch: memberEpoch } : undefined;
    shard.offsets.fetch({ groupId, wanted, member }, (errorCode, offsets) => {
      if (errorCode !== ErrorCode.NONE) failed(errorCode);
      else answer(errorCode, offsets);
    });
  });
}

function withoutOffsets(errorCode: ErrorCode, topics: NonNullable<WantedTopics>): GroupAnswer['topics'] {
  return byTopic(
    errorCode,
    topics.flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition, value: undefined, isUnstable: false })),
    ),
  );
}

function asStable(offset: OffsetAnswer): OffsetAnswer {
  return { ...offset, isUnstable: false };
}

function byTopic(errorCode: ErrorCode, offsets: readonly OffsetAnswer[]): GroupAnswer['topics'] {
  const topics = new Map<string, OffsetAnswer[]>();
  for (const offset of offsets) {
    const known = topics.get(offset.topic);
    if (known === undefined) topics.set(offset.topic, [offset]);
    else known.push(offset);
  }
  return [...topics].map(([name, partitions]) => ({
    name,
    partitions: partitions.map(({ partition, value, isUnstable }) => {
      const known = isUnstable ? undefined : value;
      return {
        partitionIndex: partition,
        committedOffset: known?.offset ?? -1,
        committedLeaderEpoch: known?.leaderEpoch ?? -1,
        metadata: known?.metadata ?? '',
        errorCode: isUnstable ? ErrorCode.UNSTABLE_OFFSET_COMMIT : errorCode,
      };
    }),
  }));
}
