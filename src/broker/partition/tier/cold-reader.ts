/** Reads records from the object store. */
import type { EpochTable } from '../log/epoch-table.ts';
import type { LogRead } from '../log/segmented-log.ts';
import type { TimestampAndOffset } from '../timestamp-lookup.ts';
import type { ExtentList, TierEntry, TieredExtent, TieredPartition } from './tiered-extent.ts';

export interface ColdLog extends TieredPartition {
  /** Used to verify each batch's leader epoch. */
  readonly epochs: EpochTable;
  /** Compaction may have left gaps below this offset. A read is empty if no batch remains in the extent. */
  readonly gapsTo: number;
  /** Used to prefetch for sequential readers. */
  readonly extents: readonly TierEntry[];
}

export interface ColdWaiter {
  /** While true, the load may evict what other readers have left unread. */
  isWaiting(): boolean;
  /** A read would now return records from memory, or an error. It may be omitted once the waiter has stopped waiting. */
  ready(): void;
}

export interface ReadLimit {
  readonly maxBytes: number;
  readonly atLeastOne: boolean;
  /** The caller will not read on, so little is downloaded and nothing is kept for it. */
  readonly isLookup?: boolean;
}

export interface ColdReader {
  /** Rejects with an ObjectStoreError, or a PartitionDamageError if the list is missing or corrupt. */
  open(log: TieredPartition, list: ExtentList): Promise<readonly TierEntry[]>;
  /** Prefetches the data for a {@link read} at this offset. */
  prepare(log: ColdLog, extent: TieredExtent, offset: number, waiter?: ColdWaiter): void;
  /**
   * Reads up to `maxBytes` of one extent (at least one batch if `atLeastOne`), from the batch containing `offset`.
   * Undefined if the object no longer exists. Rejects with an ObjectStoreError, or a PartitionDamageError if corrupt.
   */
  read(log: ColdLog, extent: TieredExtent, offset: number, limit: ReadLimit): Promise<LogRead | undefined>;
  /** The extent's first record with offset ≥ `from` and timestamp ≥ `timestampMs`, if any. Fails like {@link read}. */
  findByTimestamp(
    log: ColdLog,
    extent: TieredExtent,
    from: number,
    timestampMs: number,
  ): Promise<TimestampAndOffset | undefined>;
}
