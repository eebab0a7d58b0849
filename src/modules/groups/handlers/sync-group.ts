/**
 * SyncGroup (14): distributes the group leader's assignment. Parked until the assignment is durable.
 *
 * Version notes: 3+ static members; 5+ protocol type and name are compared and returned.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type SyncGroupResponse, syncGroupApi } from '../../../kafka-protocol/messages/sync-group.ts';
import { syncError } from '../group-answers.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function syncGroupHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: syncGroupApi,
    access: [GROUP.read],
    handle({ generationId, ...request }, context) {
      if (!context.isAllowed(GROUP.read, request.groupId)) return syncError(GROUP.read.errorCode);
      if (request.groupId === '') return syncError(ErrorCode.INVALID_GROUP_ID);
      const shard = coordinator.shardOf(request.groupId);
      if (typeof shard === 'number') return syncError(shard);
      return new Promise<SyncGroupResponse>((resolve) => shard.sync({ ...request, generation: generationId }, resolve));
    },
  });
}
