/**
 * A former coordinator passes kafkajs's offset commits on to the new one. `commitOffsets()` would retry NOT_COORDINATOR
 * at the same broker for ten seconds, and the consumer would repeat its records. It rejoins at its next heartbeat.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../kafka-protocol/messages/offset-commit.ts';
import type { Coordinator } from '../coordinator/coordinator.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { isKafkajs } from '../network/known-clients.ts';
import { type GatewayParts, HOLD_MS_MAX } from './gateway-parts.ts';
import { askBroker } from './leader-requests.ts';

export function withForwardedCommits(parts: GatewayParts, ordinary: AnyHandler, groups: Coordinator): AnyHandler {
  const { cluster, timers } = parts;
  const commit = async (request: OffsetCommitRequest, context: RequestContext): Promise<OffsetCommitResponse> => {
    const local = (await ordinary.handle(request, context)) as OffsetCommitResponse;
    // Only a partition that has passed authorization gets this code.
    const hasMoved = local.topics.every(({ partitions }) =>
      partitions.every(({ errorCode }) => errorCode === ErrorCode.NOT_COORDINATOR),
    );
    const successor = hasMoved && !context.isClosed ? groups.leaderOf(request.groupId) : undefined;
    if (successor === undefined || successor === cluster.brokerId) return local;
    const { response, cancel } = askBroker<OffsetCommitResponse>(parts, successor, ordinary, request, context);
    const timer = timers.after(HOLD_MS_MAX, cancel);
    return (await response.finally(() => timer.cancel())) ?? local;
  };
  const handle = (request: unknown, context: RequestContext): unknown =>
    isKafkajs(ordinary.api.key, context)
      ? commit(request as OffsetCommitRequest, context)
      : ordinary.handle(request, context);
  return { ...ordinary, handle };
}

/** Serves them at the new coordinator. Once the member has arrived there, one could overwrite its newer commits. */
export function forwardedCommitHandler(ordinary: AnyHandler, groups: Coordinator): AnyHandler {
  const handle = (request: unknown, context: RequestContext): unknown => {
    const { groupId, memberId } = request as OffsetCommitRequest;
    return groups.awaitsMember(groupId, memberId) ? ordinary.handle(request, context) : undefined;
  };
  return { ...ordinary, handle };
}
