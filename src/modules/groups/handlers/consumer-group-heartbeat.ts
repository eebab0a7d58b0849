/**
 * ConsumerGroupHeartbeat (68): the only request of a KIP-848 member. Clients treat most errors as fatal, so passing
 * trouble is always one of the three coordinator errors.
 *
 * Version notes: 0 may join without a member id and gets one; 1+ regexes.
 */

import { compileClientPattern } from '../../../broker/client-pattern.ts';
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type ConsumerGroupHeartbeatRequest,
  consumerGroupHeartbeatApi,
} from '../../../kafka-protocol/messages/consumer-group-heartbeat.ts';
import { type HeartbeatResult, heartbeatError } from '../consumer/consumer-protocol.ts';
import { STATIC_LEAVE_EPOCH } from '../consumer/consumer-state.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function consumerGroupHeartbeatHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: consumerGroupHeartbeatApi,
    access: [GROUP.read, TOPIC.describe],
    handle(request, context) {
      if (!context.isAllowed(GROUP.read, request.groupId)) return heartbeatError(GROUP.read.errorCode);
      if (request.subscribedTopicNames?.some((name) => !context.isAllowed(TOPIC.describe, name))) {
        return heartbeatError(TOPIC.describe.errorCode);
      }
      const refusal = refuse(request, context.apiVersion, coordinator.config.assignors);
      if (refusal !== undefined) return refusal;
      const shard = coordinator.shardForConsumers(request.groupId);
      if (typeof shard === 'number') return heartbeatError(shard);
      const noRoom = request.memberEpoch === 0 ? coordinator.refuseNewGroup(request.groupId, context) : undefined;
      if (noRoom !== undefined) return heartbeatError(ErrorCode.GROUP_MAX_SIZE_REACHED, noRoom);
      const { clientId, clientHost, principal } = context;
      const client = { clientId: clientId ?? '', clientHost: `/${clientHost}`, principal };
      const mayDescribe = (topic: string): boolean => context.rights.has(TOPIC.describe, topic);
      return new Promise<HeartbeatResult>((resolve) =>
        shard.consumerHeartbeat({ ...request, client, connection: context, mayDescribe }, (result) =>
          resolve(coordinator.countIfFull('consumer', context, result)),
        ),
      );
    },
  });
}

function refuse(
  request: ConsumerGroupHeartbeatRequest,
  apiVersion: number,
  assignors: readonly string[],
): HeartbeatResult | undefined {
  const { serverAssignor, subscribedTopicRegex: regex } = request;
  const problem = formProblem(request, apiVersion);
  if (problem !== undefined) return heartbeatError(ErrorCode.INVALID_REQUEST, problem);
  if (serverAssignor !== null && !assignors.includes(serverAssignor)) {
    const message = `Assignor ${serverAssignor} is not supported. Set group.remote.assignor to ${assignors.join(' or ')}`;
    return heartbeatError(ErrorCode.UNSUPPORTED_ASSIGNOR, message);
  }
  const pattern = regex ? compileClientPattern(regex) : undefined;
  if (typeof pattern !== 'string') return undefined;
  return heartbeatError(ErrorCode.INVALID_REGULAR_EXPRESSION, `The regular expression ${regex} is invalid: ${pattern}`);
}

function formProblem(request: ConsumerGroupHeartbeatRequest, apiVersion: number): string | undefined {
  const { groupId, memberId, memberEpoch, instanceId, rackId, rebalanceTimeoutMs } = request;
  if (groupId.trim() === '') return 'GroupId must not be empty';
  if (memberId === '' && (apiVersion >= 1 || memberEpoch !== 0)) return 'MemberId must not be empty';
  if (instanceId === '') return 'InstanceId must not be empty';
  if (rackId === '') return 'RackId must not be empty';
  if (memberEpoch < STATIC_LEAVE_EPOCH) return `MemberEpoch must be at least ${STATIC_LEAVE_EPOCH}`;
  if (memberEpoch !== 0) return undefined;
  if (rebalanceTimeoutMs < 0) return 'RebalanceTimeoutMs is required to join';
  if (request.topicPartitions?.length !== 0) return 'TopicPartitions must be an empty list to join';
  const hasSubscription = (request.subscribedTopicNames ?? request.subscribedTopicRegex) !== null;
  return hasSubscription ? undefined : 'SubscribedTopicNames or SubscribedTopicRegex is required to join';
}
