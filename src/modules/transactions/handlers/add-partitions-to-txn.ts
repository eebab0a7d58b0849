/**
 * AddPartitionsToTxn (24): adds partitions to a transaction, and opens one if needed. If any partition is unknown or
 * not authorized, the others get OPERATION_NOT_ATTEMPTED.
 */

import type { Cluster } from '../../../broker/cluster/cluster.ts';
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { TOPIC, TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { addPartitionsToTxnApi } from '../../../kafka-protocol/messages/add-partitions-to-txn.ts';
import type { TransactionPartition } from '../transaction-command.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import { joinTransaction } from './join-transaction.ts';

const REFRESH_TIMEOUT_MS = 2_000;

export function addPartitionsToTxnHandler(coordinator: TransactionCoordinator, cluster: Cluster): AnyHandler {
  return defineHandler({
    api: addPartitionsToTxnApi,
    access: [TRANSACTIONAL_ID.write, TOPIC.write],
    async handle(request, context) {
      const {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: topics,
      } = request;
      const respond = (codeOf: (topic: string, partition: number) => ErrorCode) => ({
        resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => ({
          name,
          resultsByPartition: partitions.map((partitionIndex) => ({
            partitionIndex,
            partitionErrorCode: codeOf(name, partitionIndex),
          })),
        })),
      });
      if (!context.isAllowed(TRANSACTIONAL_ID.write, transactionalId)) {
        return respond(() => TRANSACTIONAL_ID.write.errorCode);
      }
      const wanted = topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ name, partition })));
      const isUnknown = ({ name, partition }: (typeof wanted)[number]) =>
        cluster.image.topics.get(name)?.partitions[partition] === undefined;
      // This broker's metadata may be stale.
      if (wanted.some(isUnknown)) await cluster.refresh(REFRESH_TIMEOUT_MS);
      const forbidden = new Set(topics.map(({ name }) => name).filter((name) => !context.isAllowed(TOPIC.write, name)));
      const refusalOf = (name: string, partition: number): ErrorCode => {
        if (forbidden.has(name)) return TOPIC.write.errorCode;
        return isUnknown({ name, partition }) ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.NONE;
      };
      if (wanted.some(({ name, partition }) => refusalOf(name, partition) !== ErrorCode.NONE)) {
        return respond((name, partition) => {
          const refusal = refusalOf(name, partition);
          return refusal === ErrorCode.NONE ? ErrorCode.OPERATION_NOT_ATTEMPTED : refusal;
        });
      }
      const partitions = wanted.map(({ name, partition }): TransactionPartition => {
        return { topicId: cluster.image.topics.get(name)!.topicId, partition };
      });
      const identity = { producerId, producerEpoch };
      const errorCode = await joinTransaction(coordinator, { transactionalId, identity, partitions }, context);
      return respond(() => errorCode);
    },
  });
}
