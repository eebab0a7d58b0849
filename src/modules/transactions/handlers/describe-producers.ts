/**
 * DescribeProducers (61): a replica's producers and the first offsets of their open transactions. A follower responds
 * from its applied state, because tools can pick a broker. As in Kafka, the coordinator epoch is that of the producer's
 * last marker, and −1 before the first.
 */

import type { Cluster } from '../../../broker/cluster/cluster.ts';
import { distinctPartitions } from '../../../broker/handlers/distinct.ts';
import { confirmed, localPartition } from '../../../broker/handlers/partition-access.ts';
import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { describeProducersApi } from '../../../kafka-protocol/messages/describe-producers.ts';

export function describeProducersHandler(cluster: Cluster): AnyHandler {
  return defineHandler({
    api: describeProducersApi,
    access: [TOPIC.read],
    async handle({ topics }, context) {
      const describe = async (name: string, partitionIndex: number) => {
        const failed = (errorCode: ErrorCode) => ({ partitionIndex, errorCode, activeProducers: [] });
        if (!context.isAllowed(TOPIC.read, name)) return failed(TOPIC.read.errorCode);
        const access = localPartition(cluster, cluster.image.topics.get(name), partitionIndex);
        if (access.kind === 'error') return failed(access.errorCode);
        if (access.log.isLeader && !(await confirmed(access.log))) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
        const activeProducers = access.log.describeProducers().map((producer) => ({
          producerId: producer.producerId,
          producerEpoch: producer.producerEpoch,
          lastSequence: producer.lastSequence,
          lastTimestamp: producer.lastTimeMs,
          coordinatorEpoch: producer.coordinatorTerm,
          currentTxnStartOffset: producer.openOffset,
        }));
        return { partitionIndex, errorCode: ErrorCode.NONE, activeProducers };
      };
      return {
        topics: await Promise.all(
          distinctPartitions(topics).map(async ({ name, partitionIndexes }) => ({
            name,
            partitions: await Promise.all(partitionIndexes.map((partition) => describe(name, partition))),
          })),
        ),
      };
    },
  });
}
