import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import type { AnyHandler } from '../../../broker/network/dispatch.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import { addOffsetsToTxnHandler } from './add-offsets-to-txn.ts';
import { addPartitionsToTxnHandler } from './add-partitions-to-txn.ts';
import { describeProducersHandler } from './describe-producers.ts';
import { describeTransactionsHandler } from './describe-transactions.ts';
import { endTxnHandler } from './end-txn.ts';
import { initProducerIdHandler } from './init-producer-id.ts';
import { listTransactionsHandler } from './list-transactions.ts';
import { txnOffsetCommitHandler } from './txn-offset-commit.ts';
import { writeTxnMarkersHandler } from './write-txn-markers.ts';

export interface TransactionHandlersOptions extends Pick<HandlerServices, 'cluster' | 'audit' | 'clock' | 'timers'> {
  readonly transactions: TransactionCoordinator;
  readonly groups: GroupCoordinator;
}

export function transactionHandlers(options: TransactionHandlersOptions): AnyHandler[] {
  const { transactions, groups, cluster } = options;
  return [
    initProducerIdHandler(transactions, cluster),
    addPartitionsToTxnHandler(transactions, cluster),
    addOffsetsToTxnHandler(transactions, groups),
    endTxnHandler(transactions),
    txnOffsetCommitHandler(groups, transactions.groupConnections),
    describeProducersHandler(cluster),
    describeTransactionsHandler(transactions, cluster),
    listTransactionsHandler(transactions, options),
    writeTxnMarkersHandler(transactions, options),
  ];
}
