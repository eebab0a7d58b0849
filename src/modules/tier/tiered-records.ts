/** Describes a partition's tiered objects for the backup. */
import {
  objectBytes,
  type TierEntry,
  type TieredPartition,
  tieredFolder,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import type { TieredRecords } from '../bucket/tiered-extents.ts';

export function tieredRecords(partition: TieredPartition, entries: readonly TierEntry[]): TieredRecords | undefined {
  const end = entries.at(-1)?.next;
  if (end === undefined) return undefined;
  const folder = tieredFolder(partition);
  const nameOf = (entry: TierEntry): string => tieredKey(partition, entry).slice(folder.length);
  return {
    end,
    after(key) {
      const following = entries.slice(entries.findLastIndex((entry) => tieredKey(partition, entry) === key) + 1);
      const lists = following.flatMap((entry) => (entry.isList ? [[nameOf(entry), entry.count] as const] : []));
      return {
        folder,
        base: following[0]?.base ?? end,
        objects: following.map((entry) => [
          nameOf(entry),
          entry.next,
          entry.sizeBytes,
          entry.checksum,
          objectBytes(entry),
        ]),
        lists: lists.length === 0 ? undefined : Object.fromEntries(lists),
      };
    },
  };
}
