/** DeleteGroups (42): deletes empty groups with their offsets, and responds when that is durable. */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import type { AuditLog } from '../../../broker/security/audit-log.ts';
import { GROUP } from '../../../broker/security/rights.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { deleteGroupsApi } from '../../../kafka-protocol/messages/delete-groups.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function deleteGroupsHandler(coordinator: GroupCoordinator, audit: AuditLog): AnyHandler {
  const deleteGroup = async (groupId: string): Promise<ErrorCode> => {
    const shard = coordinator.shardOf(groupId);
    if (typeof shard === 'number') return shard;
    if (shard.shares.has(groupId)) return coordinator.shareOffsets.deleteGroup(shard.shares, groupId);
    return new Promise((resolve) => shard.deleteGroup(groupId, resolve));
  };
  return defineHandler({
    api: deleteGroupsApi,
    access: [GROUP.delete],
    async handle({ groupsNames }, context) {
      const results = await mapInBatches([...new Set(groupsNames)], async (groupId) => ({
        groupId,
        errorCode: context.isAllowed(GROUP.delete, groupId) ? await deleteGroup(groupId) : GROUP.delete.errorCode,
      }));
      const deleted = results
        .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
        .map(({ groupId }) => shortened(groupId));
      if (deleted.length > 0) audit.changed(context, 'groups', { deleted });
      return { throttleTimeMs: 0, results };
    },
  });
}
