/** DescribeShareGroupOffsets (90), AlterShareGroupOffsets (91) and DeleteShareGroupOffsets (92). */

import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { distinctBy } from '../../../broker/handlers/distinct.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import type { AuditLog } from '../../../broker/security/audit-log.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import type { RequestOf, ResponseOf } from '../../../kafka-protocol/api.ts';
import { ZERO_UUID } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
} from '../../../kafka-protocol/messages/share-group-offsets.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { ShareResult } from '../share/share-calls.ts';
import type { ShareGroups } from '../share/share-groups.ts';

type RequestedGroup = RequestOf<typeof describeShareGroupOffsetsApi>['groups'][number];
type DescribedGroup = ResponseOf<typeof describeShareGroupOffsetsApi>['groups'][number];

const NOT_STARTED = { startOffset: -1, leaderEpoch: -1 };

export function describeShareGroupOffsetsHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: describeShareGroupOffsetsApi,
    access: [GROUP.describe, TOPIC.describe, TOPIC.read],
    handle: async ({ groups, includeFailures }, context) => ({
      groups: await mapInBatches(
        distinctBy(groups, (each) => each.groupId),
        (group) => describe(coordinator, group, includeFailures, context),
      ),
    }),
  });
}

export function alterShareGroupOffsetsHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: alterShareGroupOffsetsApi,
    access: [GROUP.read, TOPIC.read],
    handle({ groupId, topics }, context) {
      if (!context.isAllowed(GROUP.read, groupId)) return { errorCode: GROUP.read.errorCode, responses: [] };
      return changeTopics(coordinator, groupId, topics, async (groups, { topicName, partitions: all }) => {
        const partitions = distinctBy(all, (each) => each.partitionIndex);
        const topic = readableTopic(coordinator, topicName, context);
        const topicId = typeof topic === 'number' ? ZERO_UUID : topic.topicId;
        const targets = partitions.map((each) => ({
          topicId,
          partition: each.partitionIndex,
          offset: each.startOffset,
        }));
        const results =
          typeof topic === 'number'
            ? targets.map(() => ({ errorCode: topic }))
            : await coordinator.shareOffsets.reset(groups, groupId, topic, targets);
        return {
          topicName,
          topicId,
          partitions: results.map(({ errorCode }, at) => ({ partitionIndex: targets[at]!.partition, errorCode })),
        };
      });
    },
  });
}

export function deleteShareGroupOffsetsHandler(coordinator: GroupCoordinator, audit: AuditLog): AnyHandler {
  return defineHandler({
    api: deleteShareGroupOffsetsApi,
    access: [GROUP.delete, TOPIC.read],
    handle({ groupId, topics }, context) {
      if (!context.isAllowed(GROUP.delete, groupId)) return { errorCode: GROUP.delete.errorCode, responses: [] };
      return changeTopics(coordinator, groupId, topics, async (groups, { topicName }) => {
        const topic = readableTopic(coordinator, topicName, context);
        if (typeof topic === 'number') return { topicName, topicId: ZERO_UUID, errorCode: topic };
        const errorCode = await coordinator.shareOffsets.deleteTopics(groups, groupId, [topic]);
        if (errorCode === ErrorCode.NONE)
          audit.changed(context, 'offsets', { group: shortened(groupId), deleted: [topicName] });
        return { topicName, topicId: topic.topicId, errorCode };
      });
    },
  });
}

async function describe(
  coordinator: GroupCoordinator,
  { groupId, topics: named }: RequestedGroup,
  includeFailures: boolean,
  context: RequestContext,
): Promise<DescribedGroup> {
  const { shareOffsets } = coordinator;
  if (!context.isAllowed(GROUP.describe, groupId)) return { groupId, topics: [], errorCode: GROUP.describe.errorCode };
  const groups = coordinator.shareGroupsOf(groupId);
  if ('errorCode' in groups) return { groupId, topics: [], ...groups };
  const errorCode = await groups.confirm();
  if (errorCode !== ErrorCode.NONE) return { groupId, topics: [], errorCode };
  const wanted =
    named ??
    shareOffsets
      .topicsOf(groups, groupId)
      .filter(({ name }) => context.rights.has(TOPIC.describe, name))
      .map(({ name, partitions }) => ({ topicName: name, partitions: [...partitions.keys()] }));
  // A partition that is offline or has not started is paused too.
  const pause = groups.isPaused(groupId) && { heldBy: 'pause' };
  const topics = distinctBy(wanted, (each) => each.topicName).map(async ({ topicName, partitions: all }) => {
    const indexes = [...new Set(all)];
    const denial = context.isAllowed(TOPIC.describe, topicName) ? ErrorCode.NONE : TOPIC.describe.errorCode;
    const topic = denial === ErrorCode.NONE ? shareOffsets.topicNamed(topicName) : undefined;
    // A reason can quote its record.
    const withFailures = includeFailures && context.rights.has(TOPIC.read, topicName);
    const results = topic === undefined ? [] : await shareOffsets.describe(groupId, topic, indexes, withFailures);
    const partitions = indexes.map((partitionIndex, at) => {
      const { progress, ...result }: ShareResult = results[at] ?? { errorCode: denial };
      return { partitionIndex, ...result, ...(progress ?? NOT_STARTED), ...pause };
    });
    return { topicName, topicId: topic?.topicId ?? ZERO_UUID, partitions };
  });
  return { groupId, topics: await Promise.all(topics), errorCode };
}

async function changeTopics<Topic extends { readonly topicName: string }, Response>(
  coordinator: GroupCoordinator,
  groupId: string,
  topics: readonly Topic[],
  change: (groups: ShareGroups, topic: Topic) => Promise<Response>,
): Promise<{ errorCode: ErrorCode; responses: Response[] }> {
  const groups = coordinator.shareGroupsOf(groupId);
  if ('errorCode' in groups) return { ...groups, responses: [] };
  const result = await groups.whileEmpty(groupId, () =>
    Promise.all(distinctBy(topics, (each) => each.topicName).map((topic) => change(groups, topic))),
  );
  return typeof result === 'number'
    ? { errorCode: result, responses: [] }
    : { errorCode: ErrorCode.NONE, responses: result };
}

function readableTopic(coordinator: GroupCoordinator, name: string, context: RequestContext): TopicImage | ErrorCode {
  if (!context.isAllowed(TOPIC.read, name)) return TOPIC.read.errorCode;
  return coordinator.shareOffsets.topicNamed(name) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}
