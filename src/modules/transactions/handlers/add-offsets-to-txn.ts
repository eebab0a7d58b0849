/** AddOffsetsToTxn (25): adds the group's `__consumer_offsets` partition to a transaction. */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { GROUP, TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { addOffsetsToTxnApi } from '../../../kafka-protocol/messages/add-offsets-to-txn.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import { joinTransaction } from './join-transaction.ts';

export function addOffsetsToTxnHandler(transactions: TransactionCoordinator, groups: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: addOffsetsToTxnApi,
    access: [TRANSACTIONAL_ID.write, GROUP.read],
    async handle({ transactionalId, producerId, producerEpoch, groupId }, context) {
      if (!context.isAllowed(TRANSACTIONAL_ID.write, transactionalId)) {
        return { errorCode: TRANSACTIONAL_ID.write.errorCode };
      }
      if (!context.isAllowed(GROUP.read, groupId)) return { errorCode: GROUP.read.errorCode };
      const place = await groups.placeOf(groupId);
      if (place === undefined) return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
      const identity = { producerId, producerEpoch };
      return {
        errorCode: await joinTransaction(transactions, { transactionalId, identity, partitions: [place] }, context),
      };
    },
  });
}
