/** A partition's leader and replicas, as Metadata and DescribeTopicPartitions report them. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import type { LeaderAnnouncement } from '../../raft/raft-group.ts';
import { reachableBrokers } from '../cluster/cluster.ts';
import type { MetadataImage, PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { getsPresumedLeaders } from '../network/known-clients.ts';
import type { HandlerServices } from './handler-services.ts';

type PartitionResponse = MetadataResponse['topics'][number]['partitions'][number];

/** `errorCode` is for a partition whose leader does not have the listener. */
export function partitionDescriber(
  { cluster }: HandlerServices,
  apiKey: number,
  context: RequestContext,
  errorCode: ErrorCode,
): (placement: PartitionPlacement) => PartitionResponse {
  const live = new Set(reachableBrokers(cluster));
  const brokers = [...cluster.image.brokers.keys()];
  const listed = new Set<number>(brokers.filter((broker) => cluster.addressOf(broker, context.listener) !== undefined));
  const presumes = getsPresumedLeaders(apiKey, context);
  const leaderOf = (placement: PartitionPlacement): LeaderAnnouncement | undefined => {
    const announcement = cluster.routes.leaderOf(placement.groupId);
    if (announcement !== undefined && live.has(announcement.leader)) return announcement;
    return presumes ? cluster.leaderHistory.presumedLeaderOf(placement) : undefined;
  };
  const reachable = (partition: PartitionResponse): PartitionResponse =>
    partition.leaderId === -1 || listed.has(partition.leaderId) ? partition : { ...partition, errorCode, leaderId: -1 };
  return (placement) => reachable(describePartition(cluster.image, placement, leaderOf(placement), live));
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
  image: MetadataImage,
  placement: PartitionPlacement,
  leader: LeaderAnnouncement | undefined,
  live: ReadonlySet<number>,
): PartitionResponse {
  const replicaNodes = placement.replicas.map((replica) => replica.brokerId);
  const isrNodes = leader?.inSync ?? presumedInSync(image, placement, live);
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
