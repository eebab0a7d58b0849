import type { MetadataImage, PartitionPlacement, ReplicaPlacement } from '../cluster/metadata/metadata-image.ts';
import { firstReplicasOf } from '../cluster/placement/first-replicas.ts';
import type { Survey } from './replica-survey.ts';

/**
 * The replicas that their brokers may still create. A recovery waits for them, because first replicas that appear after
 * an appointment could elect a second leader. A broker whose metadata is behind may act on an earlier target.
 */
export function expectedReplicas(
  image: Pick<MetadataImage, 'appliedIndex' | 'retiredStores'>,
  placement: PartitionPlacement,
  { stores }: Pick<Survey, 'stores'>,
): ReplicaPlacement[] {
  const first = firstReplicasOf(image, placement) ?? [];
  const isBehind = (storeId: string): boolean =>
    (stores.get(storeId)?.metadataIndex ?? image.appliedIndex) < image.appliedIndex;
  return [
    ...placement.replicas,
    ...placement.removing.filter((each) => first.includes(each) || isBehind(each.storeId)),
  ];
}
