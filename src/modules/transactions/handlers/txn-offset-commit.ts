/**
 * TxnOffsetCommit (28): like OffsetCommit, but the offsets take effect when the transaction commits. Membership is
 * checked only if the request identifies a member; otherwise the producer epoch is enough.
 *
 * Version notes: 3+ member and generation; 4+ TRANSACTION_ABORTABLE; 5+ adds the group to the transaction; 6+ topic ids.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP, TOPIC, TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type TxnOffsetCommitResponse,
  txnOffsetCommitApi,
} from '../../../kafka-protocol/messages/txn-offset-commit.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import { offsetsToCommit, refuseCommit } from '../../groups/handlers/offsets-to-commit.ts';
import { withTopicNames } from '../../groups/handlers/with-topic-names.ts';
import type { ConnectionOrder } from '../connection-order.ts';

const ABORTABLE_SINCE_VERSION = 4;
const JOINING_SINCE_VERSION = 5;
const TOPIC_IDS_SINCE_VERSION = 6;

export function txnOffsetCommitHandler(coordinator: GroupCoordinator, connections: ConnectionOrder): AnyHandler {
  return defineHandler({
    api: txnOffsetCommitApi,
    access: [TRANSACTIONAL_ID.write, GROUP.read, TOPIC.read],
    async handle(request, context) {
      const { topics, ...commit } = request;
      if (!context.isAllowed(TRANSACTIONAL_ID.write, commit.transactionalId)) {
        return refuseCommit(topics, TRANSACTIONAL_ID.write.errorCode);
      }
      if (!context.isAllowed(GROUP.read, commit.groupId)) return refuseCommit(topics, GROUP.read.errorCode);
      const named = context.apiVersion >= TOPIC_IDS_SINCE_VERSION ? await withTopicNames(topics, coordinator) : topics;
      if (named === undefined) return refuseCommit(topics, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      const { offsets, respond } = offsetsToCommit(named, coordinator, context);
      const shard = coordinator.shardForConsumers(commit.groupId);
      if (typeof shard === 'number') return respond(shard);
      if (offsets.length === 0) return respond(shard.availability());
      if (commit.generationId < 0 && coordinator.refuseNewGroup(commit.groupId, context) !== undefined) {
        return respond(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
      }
      const { transactionalId, producerId, producerEpoch } = commit;
      const identity = { producerId, producerEpoch };
      if (connections.closeIfLate(transactionalId, identity, context)) return respond(ErrorCode.NOT_COORDINATOR);
      const isJoining = context.apiVersion >= JOINING_SINCE_VERSION;
      const takenOverMs = isJoining ? undefined : coordinator.takenOverMs(commit.groupId);
      if (connections.closeIfBeforeTakeover(transactionalId, txnOffsetCommitApi.key, context, takenOverMs)) {
        return respond(ErrorCode.NOT_COORDINATOR);
      }
      return new Promise<TxnOffsetCommitResponse>((resolve) => {
        const { generationId: generation } = commit;
        shard.offsets.commitInTransaction({ ...commit, generation, isJoining, offsets }, (errorCode) => {
          if (errorCode === ErrorCode.NONE) connections.accept(transactionalId, identity, context);
          const isUnknown =
            errorCode === ErrorCode.TRANSACTION_ABORTABLE && context.apiVersion < ABORTABLE_SINCE_VERSION;
          resolve(respond(isUnknown ? ErrorCode.INVALID_TXN_STATE : errorCode));
        });
      });
    },
  });
}
