import type { BrokerId } from '../../../std/brands.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';

/**
 * The brokers of a complete ISR. These are the voters, unless a recovery has left fewer voters than the replication
 * factor. Replicas that a reassignment adds do not raise that factor.
 */
export function expectedInSync(
  { topics }: Pick<MetadataImage, 'topics'>,
  { topic, partition, group }: Pick<PartitionLog, 'topic' | 'partition' | 'group'>,
): BrokerId[] {
  const { voters } = group.membership;
  const { replicas = [], movedFrom } = topics.get(topic)?.partitions[partition] ?? {};
  const factor = Math.min(replicas.length, movedFrom?.length ?? replicas.length);
  return (voters.length < factor ? replicas : voters).map(({ brokerId }) => brokerId);
}
