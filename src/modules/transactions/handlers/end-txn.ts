/**
 * EndTxn (26): commits or aborts a transaction.
 *
 * It responds when all partitions have the marker, or after transaction.settle.wait.ms. The decision is durable either
 * way, and the remaining markers follow in the background. A retry with the same decision succeeds.
 *
 * Version notes: 5 bumps the producer epoch, so that each transaction has its own (KIP-890).
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { endTxnApi } from '../../../kafka-protocol/messages/end-txn.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { TransactionResult } from '../transaction-shard.ts';
import { fencedCode } from './fenced-code.ts';

const FENCED_SINCE_VERSION = 2;
const RENEWING_SINCE_VERSION = 5;

export function endTxnHandler(coordinator: TransactionCoordinator): AnyHandler {
  return defineHandler({
    api: endTxnApi,
    access: [TRANSACTIONAL_ID.write],
    async handle({ transactionalId, producerId, producerEpoch, committed }, context) {
      if (!context.isAllowed(TRANSACTIONAL_ID.write, transactionalId)) {
        return { errorCode: TRANSACTIONAL_ID.write.errorCode };
      }
      const shard = coordinator.shardOf(transactionalId);
      if (typeof shard === 'number') return { errorCode: shard };
      const { connections } = coordinator;
      const identity = { producerId, producerEpoch };
      const isRenewing = context.apiVersion >= RENEWING_SINCE_VERSION;
      const isLate = () =>
        connections.closeIfLate(transactionalId, identity, context) ||
        connections.closeIfBeforeTakeover(
          transactionalId,
          endTxnApi.key,
          context,
          coordinator.takenOverMs(transactionalId),
        );
      const isGone = () => context.isClosed || (!isRenewing && isLate());
      const { errorCode, identity: next } = await new Promise<TransactionResult>((resolve) => {
        shard.end({ transactionalId, identity, isCommitted: committed, isRenewing, isGone }, resolve);
      });
      if (errorCode === ErrorCode.NONE) connections.accept(transactionalId, next, context);
      return { errorCode: fencedCode(errorCode, context.apiVersion >= FENCED_SINCE_VERSION), ...next };
    },
  });
}
