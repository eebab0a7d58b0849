/**
 * ConsumerGroupDescribe (69): the epochs, members and targets of KIP-848 groups. Any other group gets
 * GROUP_ID_NOT_FOUND, upon which clients ask DescribeGroups.
 *
 * Version notes: 1+ the protocol of each member.
 */

import { operationsOnGroup } from '../../../broker/handlers/authorized-operations.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { consumerGroupDescribeApi } from '../../../kafka-protocol/messages/consumer-group-describe.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { ConsumerGroupDescription } from '../consumer/describe-consumer-group.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function consumerGroupDescribeHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: consumerGroupDescribeApi,
    access: [GROUP.describe, TOPIC.describe],
    async handle({ groupIds, includeAuthorizedOperations }, context) {
      const groups = await mapInBatches([...new Set(groupIds)], (groupId) => describe(coordinator, groupId, context));
      return {
        groups: groups.map((group) =>
          includeAuthorizedOperations && group.errorCode === ErrorCode.NONE
            ? { ...group, authorizedOperations: operationsOnGroup(context.rights, group.groupId) }
            : group,
        ),
      };
    },
  });
}

async function describe(
  coordinator: GroupCoordinator,
  groupId: string,
  context: RequestContext,
): Promise<ConsumerGroupDescription> {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null): ConsumerGroupDescription => {
    return { errorCode, errorMessage, groupId, members: [] };
  };
  if (!context.isAllowed(GROUP.describe, groupId)) return failed(GROUP.describe.errorCode);
  const shard = coordinator.shardOf(groupId);
  if (typeof shard === 'number') return failed(shard);
  const group = await new Promise<ConsumerGroupDescription | ErrorCode>((done) =>
    shard.describeConsumers(groupId, done),
  );
  if (group === ErrorCode.GROUP_ID_NOT_FOUND) return failed(group, `Group ${groupId} is not a consumer group`);
  if (typeof group === 'number') return failed(group);
  const topics = group.members.flatMap(({ assignment, targetAssignment }) =>
    [...assignment.topicPartitions, ...targetAssignment.topicPartitions].map(({ topicName }) => topicName),
  );
  if ([...new Set(topics)].every((name) => context.isAllowed(TOPIC.describe, name))) return group;
  return failed(TOPIC.describe.errorCode, 'The group consumes topics that the client may not describe');
}
