/** Requests and responses between the backup leader and all brokers, including itself. */
import type { PartitionId } from '../../bucket/backup-keys.ts';
import type { Extent, ObjectRange } from '../../bucket/point.ts';
import type { CompactedLog } from '../../bucket/row-compaction.ts';
import type { TieredObjects } from '../../bucket/tiered-extents.ts';

/** Asks a broker to capture the states of partitions that it leads, and keep them for the upload. */
export interface CaptureRequest {
  /** A new round id abandons the previous round. */
  readonly round: string;
  /** The number of the point being built. */
  readonly number: number;
  /** The backup's progress, in case the receiver becomes the backup leader during an object store outage. */
  readonly completeUntilMs: number;
  /** Captures the logs again, but keeps the progress of share groups from the first capture. */
  readonly isSecond?: true | undefined;
  readonly partitions: readonly (PartitionId & {
    /** A partition that is still at this index is not captured. -1 forces a capture. */
    readonly knownIndex: number;
    /** After a recovery or rollback, an index can recur in another term. */
    readonly knownTerm?: number | undefined;
  })[];
}

export interface CapturedLog {
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Where the records of `knownTerm` and earlier terms end. */
  readonly knownTermEnd?: number | undefined;
  readonly compacted?: CompactedLog | undefined;
  /** The size of a compacted log, and whether this replica has yet to finish that compaction. */
  readonly logBytes?: number | undefined;
  readonly isCompacting?: boolean | undefined;
  readonly hasShares?: true | undefined;
}

/** In request order. `unknown` means that this broker cannot tell what is committed. */
export type CaptureResponse = readonly ('unknown' | 'same' | CapturedLog)[];

/** Asks a broker to upload the captured states and their records. */
export interface UploadRequest {
  readonly round: string;
  readonly partitions: readonly (PartitionId & NextExtent & KnownObjects)[];
}

/** The response if the log does not continue {@link KnownObjects.last}. Stored in points and compared as text. */
export const ROLLED_BACK = 'It has other records than the backup, and is uploaded again';

export interface KnownObjects {
  /** The extent that the upload continues. */
  readonly last?: Extent | undefined;
  /** The backup's extents from `from` on, if compaction may have removed some of their records from the log. */
  readonly kept?: readonly Extent[] | undefined;
  /** The key of the newest tiered object in the backup, or empty if none. */
  readonly newestTiered: string;
}

export interface NextExtent {
  /** Undefined if nothing is uploaded yet. The newest records are then uploaded first. */
  readonly from?: number | undefined;
  readonly level: number;
  /** Without `from`, upload a log of moderate size in full, so that an up-to-date backup stays consistent. */
  readonly prefersWhole?: boolean;
}

export interface UploadResponse {
  readonly objects: readonly (readonly [key: string, sizeBytes: number])[];
  /** In request order. A string is the reason why a partition was not uploaded. */
  readonly partitions: readonly (UploadedPartition | string)[];
}

export interface UploadedPartition {
  /** Undefined if time ran out before all records were uploaded. */
  readonly state?: ObjectRange | undefined;
  readonly extents: readonly Extent[];
  /** These precede `extents`, and replace the backup's copies of their records. */
  readonly tiered?: TieredObjects | undefined;
}

/** Asks a broker to upload old records as large objects: those that predate the backup or are in old packs. */
export interface BackfillRequest extends PartitionId {
  readonly number: number;
  /** If undefined, about `sizeBytes` of records before `to`. */
  readonly from?: number | undefined;
  /** The default is the full size of an object. */
  readonly sizeBytes?: number | undefined;
  readonly to: number;
  readonly level: number;
  /** The backup's extents in this range. Compaction may have removed some of their records from the log. */
  readonly kept?: readonly Extent[] | undefined;
  /** Set for a refresh. The records below `to` then come from the log, which must be compacted this far. */
  readonly refresh?: CompactedLog | undefined;
}

export interface BackfillResponse {
  readonly objects: UploadResponse['objects'];
  /** Empty if the records were deleted, or if a refresh has to wait for compaction. */
  readonly extents: readonly Extent[];
  /** Compaction removed the whole range from this offset on, so the following extent is extended back to it. */
  readonly emptyFrom?: number | undefined;
  /** Rows with a lower Raft index may need records that compaction has removed since. */
  readonly index?: number | undefined;
}

/** Asks the backup leader to back up all acknowledged records of topics that are about to be deleted. */
export interface CoverRequest {
  readonly topicIds: readonly string[];
  readonly limitMs: number;
}

export interface CoverResponse {
  readonly isCovered: boolean;
}

export interface BackupRequests {
  readonly capture: { readonly question: CaptureRequest; readonly answer: CaptureResponse };
  readonly upload: { readonly question: UploadRequest; readonly answer: UploadResponse };
  readonly backfill: { readonly question: BackfillRequest; readonly answer: BackfillResponse };
  readonly cover: { readonly question: CoverRequest; readonly answer: CoverResponse };
}

export type BackupRequestKind = keyof BackupRequests;
