/**
 * OffsetCommit (8): stores a group's offsets, and responds when they are committed and applied.
 *
 * Unknown partitions and oversized metadata fail individually, and the rest is committed atomically. The member and
 * generation are checked here and again at apply. As in Kafka, the metadata limit counts UTF-16 units, not bytes.
 *
 * Version notes: 1 has a timestamp, which is ignored; 2–4 a retention time, −1 for the default; 6+ leader epochs; 7+
 * static members; 9 GROUP_ID_NOT_FOUND for an unknown group.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import type { AuditLog } from '../../../broker/security/audit-log.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type OffsetCommitResponse, offsetCommitApi } from '../../../kafka-protocol/messages/offset-commit.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import { offsetsToCommit, refuseCommit } from './offsets-to-commit.ts';

export function offsetCommitHandler(coordinator: GroupCoordinator, audit: AuditLog): AnyHandler {
  return defineHandler({
    api: offsetCommitApi,
    access: [GROUP.read, TOPIC.read],
    handle(request, context) {
      if (!context.isAllowed(GROUP.read, request.groupId)) return refuseCommit(request.topics, GROUP.read.errorCode);
      const { offsets, respond } = offsetsToCommit(request.topics, coordinator, context);
      const shard = coordinator.shardOf(request.groupId);
      if (typeof shard === 'number') return respond(shard);
      if (offsets.length === 0) return respond(shard.availability());
      return new Promise<OffsetCommitResponse>((resolve) => {
        shard.commit(
          {
            groupId: request.groupId,
            generation: request.generationIdOrMemberEpoch,
            memberId: request.memberId,
            groupInstanceId: request.groupInstanceId,
            offsets,
            retentionMs: request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs,
            unknownGroupError: context.apiVersion >= 9 ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION,
          },
          (errorCode) => {
            if (errorCode === ErrorCode.NONE && request.memberId === '') audit.movedOffsets(context, request.groupId);
            resolve(respond(errorCode));
          },
        );
      });
    },
  });
}
