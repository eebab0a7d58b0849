import type { BrokerId } from '../../std/brands.ts';
import type { MetadataImage, PartitionPlacement } from '../cluster/metadata/metadata-image.ts';

/** The sorted names of the partitions that are assigned to a broker. */
export function partitionsOn(
  { topics }: Pick<MetadataImage, 'topics'>,
  broker: BrokerId,
  counts: (partition: PartitionPlacement) => boolean = () => true,
): string[] {
  const names = [...topics.values()].flatMap(({ name, partitions }) =>
    partitions
      .filter((each) => each.replicas.some(({ brokerId }) => brokerId === broker) && counts(each))
      .map(({ partition }) => `${name}-${partition}`),
  );
  return names.sort();
}
