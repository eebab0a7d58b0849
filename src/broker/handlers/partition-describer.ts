/** A partition's leader and replicas, as Metadata and DescribeTopicPartitions report them. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import { reachableBrokers } from '../cluster/cluster.ts';
import type { MetadataImage, PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import type { HandlerServices } from './handler-services.ts';

type PartitionResponse = MetadataResponse['topics'][number]['partitions'][number];

/** `errorCode` is for a partition whose leader does not have the listener. */
export function partitionDescriber(
  services: HandlerServices,
  listener: string,
  errorCode: ErrorCode,
): (placement: PartitionPlacement) => PartitionResponse {
  const { cluster } = services;
  const live = new Set(reachableBrokers(cluster));
  const listed = new Set<number>([...live].filter((broker) => cluster.addressOf(broker, listener) !== undefined));
  const reachable = (partition: PartitionResponse): PartitionResponse =>
    partition.leaderId === -1 || listed.has(partition.leaderId) ? partition : { ...partition, errorCode, leaderId: -1 };
  return (placement) => reachable(describePartition(services, placement, live));
}

/** For a partition without a leader. A broker whose data directory was lost has none of its records. */
function presumedInSync(
  { retiredStores }: MetadataImage,
  { replicas, removing }: PartitionPlacement,
  live: ReadonlySet<number>,
): number[] {
  const lost = [...replicas, ...removing].filter(({ storeId }) => retiredStores.has(storeId));
  const holders = replicas
    .map(({ brokerId }) => brokerId)
    .filter((id) => lost.every(({ brokerId }) => brokerId !== id));
  return holders.some((id) => live.has(id)) ? holders.filter((id) => live.has(id)) : holders;
}

function describePartition(
  { cluster }: HandlerServices,
  placement: PartitionPlacement,
  live: ReadonlySet<number>,
): PartitionResponse {
  const announcement = cluster.routes.leaderOf(placement.groupId);
  const leader = announcement !== undefined && live.has(announcement.leader) ? announcement : undefined;
  const replicaNodes = placement.replicas.map((replica) => replica.brokerId);
  const isrNodes = leader?.inSync ?? presumedInSync(cluster.image, placement, live);
  return {
    errorCode: leader === undefined ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE,
    partitionIndex: placement.partition,
    leaderId: leader?.leader ?? -1,
    leaderEpoch: leader?.term ?? -1,
    replicaNodes,
    isrNodes,
    offlineReplicas: replicaNodes.filter((replica) => !live.has(replica)),
  };
}
