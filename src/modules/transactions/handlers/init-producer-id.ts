/**
 * InitProducerId (22): assigns a producer id and epoch.
 *
 * An idempotent producer always gets a new id (KIP-360). A transactional id gets its next epoch, which
 * fences the previous producer. An open transaction is aborted first.
 *
 * Version notes: 3+ may carry the client's current id and epoch; 4+ PRODUCER_FENCED.
 */

import type { Cluster } from '../../../broker/cluster/cluster.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { CLUSTER, TOPIC, TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type InitProducerIdRequest, initProducerIdApi } from '../../../kafka-protocol/messages/init-producer-id.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { TransactionResult } from '../transaction-shard.ts';
import { fencedCode } from './fenced-code.ts';

const ALLOCATE_TIMEOUT_MS = 10_000;
const FENCED_SINCE_VERSION = 4;
const NONE = -1;

const failed = (errorCode: ErrorCode) => ({ errorCode, producerId: NONE, producerEpoch: NONE });

export function initProducerIdHandler(transactions: TransactionCoordinator, cluster: Cluster): AnyHandler {
  return defineHandler({
    api: initProducerIdApi,
    access: [CLUSTER.idempotentWrite, TOPIC.write, TRANSACTIONAL_ID.write],
    async handle(request, context) {
      const { transactionalId } = request;
      if (transactionalId !== null) {
        if (!context.isAllowed(TRANSACTIONAL_ID.write, transactionalId))
          return failed(TRANSACTIONAL_ID.write.errorCode);
        if (transactionalId === '') return failed(ErrorCode.INVALID_REQUEST);
        return initTransactionalId(transactions, transactionalId, request, context);
      }
      if (!context.rights.hasSomewhere(TOPIC.write) && !context.isAllowed(CLUSTER.idempotentWrite)) {
        return failed(CLUSTER.idempotentWrite.errorCode);
      }
      const { errorCode, producerId } = await cluster.allocateProducerId(ALLOCATE_TIMEOUT_MS);
      if (errorCode !== ErrorCode.NONE) return failed(errorCode);
      return { errorCode, producerId, producerEpoch: 0 };
    },
  });
}

async function initTransactionalId(
  coordinator: TransactionCoordinator,
  transactionalId: string,
  { transactionTimeoutMs: timeoutMs, producerId, producerEpoch }: InitProducerIdRequest,
  context: RequestContext,
) {
  if (producerId < 0 !== producerEpoch < 0) return failed(ErrorCode.INVALID_REQUEST);
  if (timeoutMs <= 0 || timeoutMs > coordinator.config.timeoutMaxMs)
    return failed(ErrorCode.INVALID_TRANSACTION_TIMEOUT);
  const shard = coordinator.shardOf(transactionalId);
  if (typeof shard === 'number') return failed(shard);
  // @platformatic/kafka sends 0 for "no producer id", so 0 is never assigned to a transactional id.
  const isNewcomer = producerId <= 0;
  const { connections } = coordinator;
  const isGone = () => context.isClosed || (isNewcomer && connections.mustRetryInit(transactionalId, context));
  const { errorCode, identity } = await new Promise<TransactionResult>((resolve) => {
    const known = isNewcomer ? undefined : { producerId, producerEpoch };
    shard.init({ transactionalId, identity: known, timeoutMs, client: context, isGone }, resolve);
  });
  if (errorCode === ErrorCode.NONE) connections.accept(transactionalId, identity, context);
  return { errorCode: fencedCode(errorCode, context.apiVersion >= FENCED_SINCE_VERSION), ...identity };
}
