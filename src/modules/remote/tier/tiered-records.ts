/** Describes a partition's tiered objects for the backup. See backup/partition-source.ts. */
import {
  type TieredExtent,
  type TieredPartition,
  tieredFolder,
  tieredKey,
} from '../../../broker/partition/tier/tiered-extent.ts';

export interface TieredRecords {
  /** Exclusive. */
  readonly end: number;
  /** The objects after the one with this key, or all of them if the key is unknown. */
  after(key: string): {
    readonly folder: string;
    readonly base: number;
    readonly objects: readonly (readonly [
      name: string,
      next: number,
      recordBytes: number,
      checksum: number,
      objectBytes: number,
    ])[];
  };
}

export function tieredRecords(partition: TieredPartition, extents: readonly TieredExtent[]): TieredRecords | undefined {
  const end = extents.at(-1)?.next;
  if (end === undefined) return undefined;
  const folder = tieredFolder(partition);
  return {
    end,
    after(key) {
      const following = extents.slice(extents.findIndex((extent) => tieredKey(partition, extent) === key) + 1);
      return {
        folder,
        base: following[0]?.base ?? end,
        objects: following.map((extent) => {
          const { next, sizeBytes, checksum, indexBytes } = extent;
          return [tieredKey(partition, extent).slice(folder.length), next, sizeBytes, checksum, sizeBytes + indexBytes];
        }),
      };
    },
  };
}
