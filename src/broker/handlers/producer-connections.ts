/**
 * Drops a transactional Produce request from a connection that its producer has replaced. Clients before Kafka 4.0 keep
 * their epoch after an abort, so a delayed batch would become part of their next transaction.
 */
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { BATCH_HEADER_BYTES, storedProducerEpoch, storedProducerId } from '../partition/log/stored-batch.ts';
import { JOINING_SINCE_VERSION } from '../partition/transaction.ts';
import type { HandlerServices } from './handler-services.ts';

const REMEMBERED_MAX = 100_000;

export function withConnectionOrder(produce: AnyHandler, { config }: Pick<HandlerServices, 'config'>): AnyHandler {
  if (!config['transaction.connection.order.enable']) return produce;
  /** The id of each producer's newest connection, least recently replaced first. */
  const newest = new Map<string, number>();
  const handle = (request: unknown, context: RequestContext): unknown => {
    const producer = producerOf(request as ProduceRequest, context);
    if (producer === undefined) return produce.handle(request, context);
    const newestId = newest.get(producer) ?? -1;
    if (context.connectionId < newestId) {
      return context.closeConnection(
        'The transactional producer has sent batches on a newer connection. If a proxy spreads a client over several connections, set transaction.connection.order.enable=false',
      );
    }
    if (context.connectionId > newestId) {
      newest.delete(producer);
      newest.set(producer, context.connectionId);
      if (newest.size > REMEMBERED_MAX) newest.delete(newest.keys().next().value!);
    }
    return produce.handle(request, context);
  };
  return { ...produce, handle };
}

/** The request is not authorized yet, so the principal keeps one user from outdating another's connection. */
function producerOf(
  { transactionalId, acks, topicData }: ProduceRequest,
  { apiVersion, principal }: RequestContext,
): string | undefined {
  // With acks=0 the client would not retry.
  if (transactionalId === null || acks === 0 || apiVersion >= JOINING_SINCE_VERSION) return undefined;
  const records = topicData[0]?.partitionData[0]?.records;
  if (!records || records.length < BATCH_HEADER_BYTES) return undefined;
  const producerId = storedProducerId(records, 0);
  return producerId < 0 ? undefined : `${producerId} ${storedProducerEpoch(records, 0)} ${principal}`;
}
