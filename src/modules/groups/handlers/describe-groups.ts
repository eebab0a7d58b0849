/**
 * DescribeGroups (15): the state and members of groups. KIP-848 groups are shown in the classic form.
 *
 * Version notes: 3+ authorized operations; 6+ an unknown group gets GROUP_ID_NOT_FOUND instead of just `Dead`.
 */

import { operationsOnGroup } from '../../../broker/handlers/authorized-operations.ts';
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type DescribeGroupsResponse, describeGroupsApi } from '../../../kafka-protocol/messages/describe-groups.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { GroupDescription } from '../group-requests.ts';

type DescribedGroup = DescribeGroupsResponse['groups'][number];

export function describeGroupsHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: describeGroupsApi,
    access: [GROUP.describe],
    async handle({ groups, includeAuthorizedOperations }, context) {
      const described = await mapInBatches([...new Set(groups)], (groupId) =>
        context.isAllowed(GROUP.describe, groupId)
          ? describeGroup(coordinator, groupId, context.apiVersion)
          : withoutMembers(groupId, '', GROUP.describe.errorCode),
      );
      if (!includeAuthorizedOperations) return { groups: described };
      return {
        groups: described.map((group) =>
          group.errorCode === ErrorCode.NONE
            ? { ...group, authorizedOperations: operationsOnGroup(context.rights, group.groupId) }
            : group,
        ),
      };
    },
  });
}

function describeGroup(coordinator: GroupCoordinator, groupId: string, apiVersion: number): Promise<DescribedGroup> {
  return new Promise((resolve) => {
    const shard = coordinator.shardOf(groupId);
    if (typeof shard === 'number') return resolve(withoutMembers(groupId, '', shard));
    shard.describe(groupId, (group) => {
      if (typeof group !== 'number') return resolve(toDescribed(group));
      if (group !== ErrorCode.GROUP_ID_NOT_FOUND) return resolve(withoutMembers(groupId, '', group));
      if (apiVersion < 6) return resolve(withoutMembers(groupId, 'Dead', ErrorCode.NONE));
      const errorMessage = `Group ${groupId} does not exist`;
      resolve({ ...withoutMembers(groupId, 'Dead', ErrorCode.GROUP_ID_NOT_FOUND), errorMessage });
    });
  });
}

function withoutMembers(groupId: string, groupState: string, errorCode: ErrorCode): DescribedGroup {
  return { errorCode, groupId, groupState, protocolType: '', protocolData: '', members: [] };
}

function toDescribed({ groupId, state, protocolType, protocol, members }: GroupDescription): DescribedGroup {
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: state,
    protocolType,
    protocolData: protocol,
    members: members.map(({ metadata, assignment, ...member }) => ({
      ...member,
      memberMetadata: metadata,
      memberAssignment: assignment,
    })),
  };
}
