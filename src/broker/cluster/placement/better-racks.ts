import type { BrokerId } from '../../../std/brands.ts';
import type { PartitionPlacement } from '../metadata/metadata-image.ts';
import type { Hosts } from './hosts.ts';

/**
 * Finds moves that improve rack spread: from the partition's most crowded rack to racks with at least two fewer
 * replicas. Undefined if there are none. A broker without a rack counts as its own rack.
 */
export function betterRacks(
  { replicas }: Pick<PartitionPlacement, 'replicas'>,
  active: readonly BrokerId[],
  racks: ReadonlyMap<BrokerId, string | null>,
  hosts: Hosts,
): { readonly from: readonly BrokerId[]; readonly to: readonly BrokerId[] } | undefined {
  const holders = replicas.map(({ brokerId }) => brokerId);
  const onRackOf = (broker: BrokerId): number =>
    holders.filter((id) => id === broker || (typeof racks.get(id) === 'string' && racks.get(id) === racks.get(broker)))
      .length;
  const most = Math.max(...holders.map(onRackOf));
  if (most < 2) return undefined;
  const to = active.filter((id) => !hosts.isTaken(id, holders) && onRackOf(id) <= most - 2);
  return to.length === 0 ? undefined : { from: holders.filter((id) => onRackOf(id) === most), to };
}
