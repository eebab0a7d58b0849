import type { RequestContext } from '../../../broker/network/dispatch.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { JoinRequest } from '../transaction-shard.ts';
import { fencedCode } from './fenced-code.ts';

const FENCED_SINCE_VERSION = 2;

/** Shared by AddPartitionsToTxn and AddOffsetsToTxn. */
export async function joinTransaction(
  coordinator: TransactionCoordinator,
  join: Omit<JoinRequest, 'isGone'>,
  context: RequestContext,
): Promise<ErrorCode> {
  const { transactionalId, identity } = join;
  const { connections } = coordinator;
  const shard = coordinator.shardOf(transactionalId);
  if (typeof shard === 'number') return shard;
  const isGone = () => context.isClosed || connections.closeIfLate(transactionalId, identity, context);
  const errorCode = await new Promise<ErrorCode>((resolve) => shard.join({ ...join, isGone }, resolve));
  if (errorCode === ErrorCode.NONE && join.partitions.length > 0)
    connections.accept(transactionalId, identity, context);
  return fencedCode(errorCode, context.apiVersion >= FENCED_SINCE_VERSION);
}
