/** Reads records that are in the bucket and perhaps not on this broker any more. */
import type { EpochTable } from '../log/epoch-table.ts';
import type { LogRead } from '../log/segmented-log.ts';
import type { TimestampAndOffset } from '../timestamp-lookup.ts';
import type { TieredExtent, TieredPartition } from './tiered-extent.ts';

export interface ColdLog extends TieredPartition {
  /** What a batch must have as its leader epoch. */
  readonly epochs: EpochTable;
  /** Up to here compaction may have removed batches: a read gives nothing where none is left up to the end of the extent. */
  readonly gapsTo: number;
  /** A reader that goes on needs the next ones soon. */
  readonly extents: readonly TieredExtent[];
}

export interface ColdReader {
  /** Begins to fetch what {@link read} of this offset needs. */
  prepare(log: ColdLog, extent: TieredExtent, offset: number): void;
  /**
   * Batches from the one that contains `offset` on, up to the end of the extent: at most `maxBytes`, but one at least if `atLeastOne`. Undefined: the object is gone, so the extent was dropped, or
   * somebody deleted it. Rejects with an ObjectStoreError while the bucket can not be read, and with a PartitionDamageError where a batch is not as it was.
   */
  read(
    log: ColdLog,
    extent: TieredExtent,
    offset: number,
    limit: { readonly maxBytes: number; readonly atLeastOne: boolean },
  ): Promise<LogRead | undefined>;
  /** First record of the extent with an offset ≥ `from` and a timestamp ≥ `timestampMs`. Settles as {@link read}, but gives undefined if there is none, too. */
  findByTimestamp(
    log: ColdLog,
    extent: TieredExtent,
    from: number,
    timestampMs: number,
  ): Promise<TimestampAndOffset | undefined>;
}
