/**
 * EndTxn (26): commits or aborts a transaction.
 *
 * Behaviour: answered when its records can be read, or are dropped, in all partitions; after transaction.settle.wait.ms also if one of them has no quorum. The decision is durable then and reaches the rest by
 * itself. Repeated with the same decision it succeeds again.
 *
 * Version notes: 5 gives the producer a new identity, so that each transaction has its own (KIP-890).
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
      const isGone = () =>
        context.isClosed || (!isRenewing && connections.closeIfLate(transactionalId, identity, context));
      const { errorCode, identity: next } = await new Promise<TransactionResult>((resolve) => {
        shard.end({ transactionalId, identity, isCommitted: committed, isRenewing, isGone }, resolve);
      });
      if (errorCode === ErrorCode.NONE) connections.accept(transactionalId, next, context);
      return { errorCode: fencedCode(errorCode, context.apiVersion >= FENCED_SINCE_VERSION), ...next };
    },
  });
}
