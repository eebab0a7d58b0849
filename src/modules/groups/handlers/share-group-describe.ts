/** ShareGroupDescribe (77): the members of share groups. Any other group gets GROUP_ID_NOT_FOUND. */
import { operationsOnGroup } from '../../../broker/handlers/authorized-operations.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type DescribedShareGroup,
  shareGroupDescribeApi,
} from '../../../kafka-protocol/messages/share-group-describe.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function shareGroupDescribeHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: shareGroupDescribeApi,
    access: [GROUP.describe, TOPIC.describe],
    async handle({ groupIds, includeAuthorizedOperations }, context) {
      const groups = await mapInBatches([...new Set(groupIds)], async (groupId) => {
        const group = await describe(coordinator, groupId, context);
        if (!includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group;
        return { ...group, authorizedOperations: operationsOnGroup(context.rights, groupId) };
      });
      return { groups };
    },
  });
}

async function describe(
  coordinator: GroupCoordinator,
  groupId: string,
  context: RequestContext,
): Promise<DescribedShareGroup> {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null): DescribedShareGroup => {
    return { errorCode, errorMessage, groupId, members: [] };
  };
  if (!context.isAllowed(GROUP.describe, groupId)) return failed(GROUP.describe.errorCode);
  const groups = coordinator.shareGroupsOf(groupId);
  if ('errorCode' in groups) return failed(groups.errorCode, groups.errorMessage);
  const group = await groups.describe(groupId);
  if (group === ErrorCode.GROUP_ID_NOT_FOUND) return failed(group, `Group ${groupId} is not a share group`);
  if (typeof group === 'number') return failed(group);
  const topics = group.members.flatMap(({ assignment }) =>
    assignment.topicPartitions.map(({ topicName }) => topicName),
  );
  if ([...new Set(topics)].every((name) => context.isAllowed(TOPIC.describe, name))) return group;
  return failed(TOPIC.describe.errorCode, 'The group consumes topics that the client may not describe');
}
