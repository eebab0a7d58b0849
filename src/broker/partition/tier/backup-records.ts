import type { ColdReader } from './cold-reader.ts';
import type { TierEntry, TieredPartition } from './tiered-extent.ts';

/** A restored partition's records in the backup. */
export interface BackedUpLog {
  readonly reader: ColdReader;
  /** Ordered and contiguous. Their max timestamps are unknown, and set to the largest number. */
  readonly extents: readonly TierEntry[];
}

/** Where the records of restored partitions are until this broker has copied them. */
export interface BackupRecords {
  /** `unknown`: a lookup in the backup was started. Undefined: the partition does not depend on a backup. */
  of(partition: TieredPartition): BackedUpLog | 'unknown' | undefined;
  /** Resolves once {@link of} has a result. Rejects with an ObjectStoreError. */
  look(partition: TieredPartition): Promise<void>;
}
