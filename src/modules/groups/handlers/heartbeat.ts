/** Heartbeat (12): renews a member's session. REBALANCE_IN_PROGRESS tells it to rejoin. */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { heartbeatApi } from '../../../kafka-protocol/messages/heartbeat.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function heartbeatHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: heartbeatApi,
    access: [GROUP.read],
    handle({ groupId, generationId, ...identity }, context) {
      if (!context.isAllowed(GROUP.read, groupId)) return { errorCode: GROUP.read.errorCode };
      if (groupId === '') return { errorCode: ErrorCode.INVALID_GROUP_ID };
      const shard = coordinator.shardOf(groupId);
      if (typeof shard === 'number') return { errorCode: shard };
      return { errorCode: shard.heartbeat(groupId, identity, generationId) };
    },
  });
}
