import type { BrokerId } from '../../std/brands.ts';
import type { PartitionPlacement } from './metadata-image.ts';

/**
 * The replicas on the partition's most crowded rack, and the brokers on racks that have at least two fewer. Undefined
 * if no move spreads it better. A broker without a rack counts as a rack of its own.
 */
export function betterRacks(
  { replicas }: PartitionPlacement,
  active: readonly BrokerId[],
  racks: ReadonlyMap<BrokerId, string | null>,
): { readonly from: readonly BrokerId[]; readonly to: readonly BrokerId[] } | undefined {
  const holders = replicas.map(({ brokerId }) => brokerId);
  const onRackOf = (broker: BrokerId): number =>
    holders.filter((id) => id === broker || (typeof racks.get(id) === 'string' && racks.get(id) === racks.get(broker)))
      .length;
  const most = Math.max(...holders.map(onRackOf));
  if (most < 2) return undefined;
  const to = active.filter((id) => !holders.includes(id) && onRackOf(id) <= most - 2);
  return to.length === 0 ? undefined : { from: holders.filter((id) => onRackOf(id) === most), to };
}
