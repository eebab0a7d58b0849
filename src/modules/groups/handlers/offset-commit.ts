/**
 * OffsetCommit (8): stores a group's offsets, and responds when they are committed and applied.
 *
 * Unknown partitions and oversized metadata fail individually, and the rest is committed atomically. The member and
 * generation are checked here and again at apply. As in Kafka, the metadata limit counts UTF-16 units, not bytes.
 *
 * Version notes: 1 has a timestamp, which is ignored; 2–4 a retention time, −1 for the default; 6+ leader epochs; 7+
 * static members; 9+ member epochs, and GROUP_ID_NOT_FOUND for an unknown group; 10+ topic ids.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import type { AuditLog } from '../../../broker/security/audit-log.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  offsetCommitApi,
} from '../../../kafka-protocol/messages/offset-commit.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { GroupShard } from '../group-shard.ts';
import { offsetsToCommit, refuseCommit } from './offsets-to-commit.ts';
import { TOPIC_IDS_SINCE_VERSION, withTopicNames } from './with-topic-names.ts';

export function offsetCommitHandler(coordinator: GroupCoordinator, audit: AuditLog): AnyHandler {
  return defineHandler({
    api: offsetCommitApi,
    access: [GROUP.read, TOPIC.read],
    async handle(request, context) {
      if (!context.isAllowed(GROUP.read, request.groupId)) return refuseCommit(request.topics, GROUP.read.errorCode);
      const hasIds = context.apiVersion >= TOPIC_IDS_SINCE_VERSION;
      const topics = hasIds ? await withTopicNames(request.topics, coordinator) : request.topics;
      if (topics === undefined) return refuseCommit(request.topics, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      // With outdated metadata, a mirror could overwrite the offsets of a promoted group.
      if (request.mirrorState && !(await coordinator.refreshTopics()))
        return refuseCommit(topics, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      const { offsets, respond } = offsetsToCommit(topics, coordinator, context);
      const shard = shardFor(coordinator, request);
      if (typeof shard === 'number') return respond(shard);
      if (offsets.length === 0) return respond(shard.availability());
      if (request.generationIdOrMemberEpoch < 0 && coordinator.refuseNewGroup(request.groupId, context) !== undefined) {
        return respond(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
      }
      return new Promise<OffsetCommitResponse>((resolve) => {
        shard.offsets.commit(
          {
            groupId: request.groupId,
            generation: request.generationIdOrMemberEpoch,
            memberId: request.memberId,
            groupInstanceId: request.groupInstanceId,
            offsets,
            retentionMs: request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs,
            knowsMemberEpochs: context.apiVersion >= 9,
          },
          (errorCode) => {
            if (errorCode === ErrorCode.NONE && request.memberId === '' && request.mirrorState !== 'following')
              audit.movedOffsets(context, request.groupId);
            resolve(respond(errorCode));
          },
        );
      });
    },
  });
}

function shardFor(
  coordinator: GroupCoordinator,
  { groupId, mirrorState }: OffsetCommitRequest,
): GroupShard | ErrorCode {
  if (!mirrorState) return coordinator.shardForConsumers(groupId);
  return coordinator.mirrorStateOf(groupId) === mirrorState ? coordinator.shardOf(groupId) : ErrorCode.POLICY_VIOLATION;
}
