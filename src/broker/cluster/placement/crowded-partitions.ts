import { brokersOf, type MetadataImage, type PartitionPlacement } from '../metadata/metadata-image.ts';
import { hostsOf } from './hosts.ts';

export interface CrowdedPartition {
  readonly topic: string;
  readonly placement: PartitionPlacement;
  readonly host: string;
}

/** Partitions with several replicas on one host, which happens only if a broker registers another broker.host. */
export function crowdedPartitions(image: Pick<MetadataImage, 'brokers' | 'topics'>): CrowdedPartition[] {
  const hosts = hostsOf(image);
  if (!hosts.areShared) return [];
  return [...image.topics.values()].flatMap(({ name: topic, partitions }) =>
    partitions.flatMap((placement) => {
      const shared = hosts.sharedBy(brokersOf(placement));
      return shared === undefined ? [] : [{ topic, placement, host: shared.name }];
    }),
  );
}
