import type { BrokerId } from '../../std/brands.ts';
import type { PartitionPlacement } from './metadata-image.ts';

/** The brokers of a partition's target, preferred leader first. */
export function brokersOf({ replicas }: Pick<PartitionPlacement, 'replicas'>): BrokerId[] {
  return replicas.map(({ brokerId }) => brokerId);
}
