/**
 * JoinGroup (11): parked until the members of the next generation have joined.
 *
 * Version notes: 0 uses the session timeout as the rebalance timeout; 4+ a dynamic member rejoins with its assigned id
 * (KIP-394); 5+ static members; 7+ protocol type in the response and a nullable protocol name; 9+ a returning static
 * leader may skip the assignment.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type JoinGroupResponse, joinGroupApi } from '../../../kafka-protocol/messages/join-group.ts';
import { joinError } from '../group-answers.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { JoinResult } from '../group-requests.ts';

export function joinGroupHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: joinGroupApi,
    access: [GROUP.read],
    handle(request, context) {
      const { apiVersion, clientId, clientHost } = context;
      return new Promise<JoinGroupResponse>((resolve) => {
        const answer = (result: JoinResult): void => resolve(toResponse(result, apiVersion));
        const { groupId, memberId } = request;
        if (!context.isAllowed(GROUP.read, groupId)) return answer(joinError(GROUP.read.errorCode, memberId));
        if (groupId === '') return answer(joinError(ErrorCode.INVALID_GROUP_ID, memberId));
        const shard = coordinator.shardForConsumers(groupId);
        if (typeof shard === 'number') return answer(joinError(shard, memberId));
        if (memberId === '' && coordinator.refuseNewGroup(groupId, context) !== undefined) {
          return answer(joinError(ErrorCode.GROUP_MAX_SIZE_REACHED, memberId));
        }
        shard.join(
          {
            groupId,
            memberId,
            groupInstanceId: request.groupInstanceId,
            clientId: clientId ?? '',
            clientHost: `/${clientHost}`,
            sessionTimeoutMs: request.sessionTimeoutMs,
            rebalanceTimeoutMs: apiVersion === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
            protocolType: request.protocolType,
            // Copy the metadata: it is a view of the request, and the member retains it.
            protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: Uint8Array.from(metadata) })),
            requiresKnownMemberId: apiVersion >= 4,
            supportsSkippingAssignment: apiVersion >= 9,
          },
          (result) => answer(coordinator.countIfFull('classic', context, result)),
        );
      });
    },
  });
}

function toResponse(result: JoinResult, apiVersion: number): JoinGroupResponse {
  const { generation, protocolName, members, ...rest } = result;
  return {
    ...rest,
    generationId: generation,
    protocolName: protocolName ?? (apiVersion >= 7 ? null : ''),
    members,
  };
}
