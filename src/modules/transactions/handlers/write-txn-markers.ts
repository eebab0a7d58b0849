/**
 * WriteTxnMarkers (27), for `kafka-transactions abort`. Kafka writes the marker into the one partition, which breaks
 * the transaction's atomicity. Here the partition only identifies the transaction, and its coordinator aborts all of
 * it. A commit is rejected, because only the producer knows that a transaction is complete.
 */
import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import { confirmed, ledPartition } from '../../../broker/handlers/partition-access.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import type { PartitionLog, ProducerDescription } from '../../../broker/partition/partition-log.ts';
import { CLUSTER } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type WriteTxnMarkersRequest, writeTxnMarkersApi } from '../../../kafka-protocol/messages/write-txn-markers.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';

type Services = Pick<HandlerServices, 'cluster' | 'audit'>;
type Marker = WriteTxnMarkersRequest['markers'][number];
type Producers = ReadonlyMap<number, ProducerDescription>;

export function writeTxnMarkersHandler(coordinator: TransactionCoordinator, services: Services): AnyHandler {
  return defineHandler({
    api: writeTxnMarkersApi,
    access: [CLUSTER.alter, CLUSTER.clusterAction],
    async handle({ markers }, context) {
      const isAllowed = context.rights.has(CLUSTER.clusterAction) || context.isAllowed(CLUSTER.alter);
      const abort = aborter(coordinator, services, context);
      const outcomeOf = (marker: Marker, topic: string, partition: number): ErrorCode | Promise<ErrorCode> => {
        if (!isAllowed) return CLUSTER.alter.errorCode;
        return marker.transactionResult ? ErrorCode.INVALID_REQUEST : abort(marker, topic, partition);
      };
      const results = [];
      // One at a time, so that a large request does not use up the requests that brokers may send to each other.
      for (const marker of markers) {
        const topics = [];
        for (const { name, partitionIndexes } of marker.topics) {
          const partitions = [];
          for (const partitionIndex of partitionIndexes) {
            if (context.isClosed) return undefined;
            partitions.push({ partitionIndex, errorCode: await outcomeOf(marker, name, partitionIndex) });
          }
          topics.push({ name, partitions });
        }
        results.push({ producerId: marker.producerId, topics });
      }
      return { markers: results };
    },
  });
}

/** Serves one request. However often they are named, each partition is read and each transaction aborted once. */
function aborter(
  { forcedAborts }: TransactionCoordinator,
  { cluster, audit }: Services,
  context: RequestContext,
): (marker: Marker, topic: string, partition: number) => Promise<ErrorCode> {
  const seen = new Map<PartitionLog, Producers | undefined>();
  const outcomes = new Map<string, ErrorCode>();
  return async ({ producerId, producerEpoch, coordinatorEpoch }, topic, partition) => {
    const access = ledPartition(cluster, cluster.image.topics.get(topic), partition, -1);
    if (access.kind === 'error') return access.errorCode;
    const { log } = access;
    if (!seen.has(log)) seen.set(log, await producersOf(log));
    const producers = seen.get(log);
    if (producers === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    // The abort in another partition of this request has ended the transaction here too, and raised the epoch.
    const key = `${producerId} ${producerEpoch}`;
    if (outcomes.get(key) === ErrorCode.NONE) return ErrorCode.NONE;
    const producer = producers.get(producerId);
    if (producer === undefined) return ErrorCode.INVALID_TXN_STATE;
    if (producerEpoch !== producer.producerEpoch) return ErrorCode.INVALID_PRODUCER_EPOCH;
    if (coordinatorEpoch < producer.coordinatorTerm) return ErrorCode.TRANSACTION_COORDINATOR_FENCED;
    if (producer.openNumber === 0) return ErrorCode.INVALID_TXN_STATE;
    const outcome = outcomes.get(key) ?? (await forcedAborts.abort({ producerId, number: producer.openNumber }));
    outcomes.set(key, outcome);
    if (outcome === ErrorCode.NONE) {
      audit.changed(context, 'transactions', { aborted: { producerId, producerEpoch, topic, partition } });
    }
    return outcome;
  };
}

async function producersOf(log: PartitionLog): Promise<Producers | undefined> {
  if (!(await confirmed(log))) return undefined;
  return new Map(log.describeProducers().map((producer) => [producer.producerId, producer]));
}
