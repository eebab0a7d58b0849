/**
 * DescribeTransactions (65): a linearizable read of transactional ids. The start time is −1 unless a transaction is
 * open or ending. Deleted topics are omitted.
 */

import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { TOPIC, TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  type DescribeTransactionsResponse,
  describeTransactionsApi,
} from '../../../kafka-protocol/messages/describe-transactions.ts';
import { mapInBatches } from '../../../std/map-in-batches.ts';
import type { TransactionPartition } from '../transaction-command.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { TransactionalId } from '../transactional-id.ts';
import { STATE_NAMES } from './transaction-names.ts';

type Described = DescribeTransactionsResponse['transactionStates'][number];

export function describeTransactionsHandler(
  coordinator: TransactionCoordinator,
  cluster: { readonly image: MetadataImage },
): AnyHandler {
  return defineHandler({
    api: describeTransactionsApi,
    access: [TRANSACTIONAL_ID.describe, TOPIC.describe],
    async handle({ transactionalIds }, context) {
      const describe = async (transactionalId: string): Promise<Described> => {
        if (!context.isAllowed(TRANSACTIONAL_ID.describe, transactionalId)) {
          return failed(transactionalId, TRANSACTIONAL_ID.describe.errorCode);
        }
        const known = await find(coordinator, transactionalId);
        if (typeof known === 'number') return failed(transactionalId, known);
        const topics = byTopic(known.partitions, cluster.image);
        return {
          errorCode: ErrorCode.NONE,
          transactionalId,
          transactionState: STATE_NAMES[known.status],
          transactionTimeoutMs: known.timeoutMs,
          transactionStartTimeMs: known.partitions.length === 0 ? -1 : known.startedMs,
          ...known.current,
          topics: topics.filter(({ topic }) => context.rights.has(TOPIC.describe, topic)),
        };
      };
      return { transactionStates: await mapInBatches([...new Set(transactionalIds)], describe) };
    },
  });
}

function find(coordinator: TransactionCoordinator, transactionalId: string): Promise<TransactionalId | ErrorCode> {
  const shard = coordinator.shardOf(transactionalId);
  if (typeof shard === 'number') return Promise.resolve(shard);
  return new Promise((resolve) => {
    shard.read((errorCode, state) => {
      if (errorCode !== ErrorCode.NONE) resolve(errorCode);
      else resolve(state.get(transactionalId) ?? ErrorCode.TRANSACTIONAL_ID_NOT_FOUND);
    });
  });
}

function failed(transactionalId: string, errorCode: ErrorCode): Described {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: -1,
    producerId: -1,
    producerEpoch: -1,
    topics: [],
  };
}

function byTopic(places: readonly TransactionPartition[], image: MetadataImage) {
  return [...Map.groupBy(places, ({ topicId }) => topicId)].flatMap(([topicId, own]) => {
    const topic = image.topicById(topicId)?.name;
    return topic === undefined ? [] : { topic, partitions: own.map(({ partition }) => partition) };
  });
}
