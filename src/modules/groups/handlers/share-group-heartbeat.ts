/** ShareGroupHeartbeat (76): joins a share group, stays in it, or leaves it. */
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type ShareGroupHeartbeatRequest,
  shareGroupHeartbeatApi,
} from '../../../kafka-protocol/messages/share-group-heartbeat.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function shareGroupHeartbeatHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: shareGroupHeartbeatApi,
    access: [GROUP.read, TOPIC.describe],
    handle(request, context) {
      if (!context.isAllowed(GROUP.read, request.groupId)) return { errorCode: GROUP.read.errorCode };
      if (request.subscribedTopicNames?.some((name) => !context.isAllowed(TOPIC.describe, name))) {
        return { errorCode: TOPIC.describe.errorCode };
      }
      const errorMessage = formProblem(request);
      if (errorMessage !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
      const groups = coordinator.shareGroupsOf(request.groupId);
      if ('errorCode' in groups) return groups;
      const noRoom = request.memberEpoch === 0 ? coordinator.refuseNewGroup(request.groupId, context) : undefined;
      if (noRoom !== undefined) return { errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED, errorMessage: noRoom };
      return groups
        .heartbeat({ ...request, clientId: context.clientId ?? '', clientHost: `/${context.clientHost}` })
        .then((result) => coordinator.countIfFull('share', context, result));
    },
  });
}

function formProblem({
  groupId,
  memberId,
  memberEpoch,
  rackId,
  subscribedTopicNames,
}: ShareGroupHeartbeatRequest): string | undefined {
  if (groupId.trim() === '') return 'GroupId must not be empty';
  if (memberId === '') return 'MemberId must not be empty';
  if (rackId === '') return 'RackId must not be empty';
  if (memberEpoch < -1) return 'MemberEpoch must be at least -1';
  return memberEpoch === 0 && !subscribedTopicNames?.length ? 'SubscribedTopicNames is required to join' : undefined;
}
