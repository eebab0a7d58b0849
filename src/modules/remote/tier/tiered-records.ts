/** What a partition has in the bucket, for points of the backup that name it instead of having copies: see backup/partition-source.ts. */
import {
  type TieredExtent,
  type TieredPartition,
  tieredFolder,
  tieredKey,
} from '../../../broker/partition/tier/tiered-extent.ts';

export interface TieredRecords {
  /** Behind the last one. */
  readonly end: number;
  /** What follows the object of this key; everything if it is none of them. */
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

/** Undefined: there is nothing. */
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
