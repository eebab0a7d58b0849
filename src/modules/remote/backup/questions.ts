/** What the keeper of the backup asks of all brokers, itself included, and what they answer. */
import type { PartitionId } from './backup-keys.ts';
import type { Extent, Place } from './point.ts';

/** Take the state of partitions that you lead, and keep it for the upload. */
export interface CaptureQuestion {
  /** A new one ends what was begun for another. */
  readonly round: string;
  /** Of the point that it is for. */
  readonly number: number;
  /** What was acknowledged before is in the backup: for a broker that becomes the keeper while the store is away. */
  readonly completeUntilMs: number;
  readonly partitions: readonly (PartitionId & {
    /** Nothing is taken of a partition that is still there; -1: in any case. */
    readonly knownIndex: number;
    /** After a recovery or a rollback an index can be reached a second time, in another term. Older brokers do not send it. */
    readonly knownTerm?: number | undefined;
  })[];
}

export interface CapturedLog {
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Where the records of `knownTerm` and earlier terms end. Older brokers do not send it. */
  readonly knownTermEnd?: number | undefined;
  readonly compacted?: CompactedLog | undefined;
}

/** In the order of the question. `unknown`: this broker can not say what is committed. */
export type CaptureAnswer = readonly ('unknown' | 'same' | CapturedLog)[];

/** Upload what you took, and the records that belong to it. */
export interface UploadQuestion {
  readonly round: string;
  readonly partitions: readonly (PartitionId & NextExtent & KnownObjects)[];
}

/** In the place of an upload: the log does not continue {@link KnownObjects.last}. */
export const ROLLED_BACK = 'It has other records than the backup, and is uploaded again';

export interface KnownObjects {
  /** The extent that the upload is to continue. Older brokers do not send it. */
  readonly last?: Extent | undefined;
  /** What the backup has from there on, if the log may lack some of it. */
  readonly kept?: readonly Extent[] | undefined;
  /** Key of the newest object of the partition's own that the backup names, empty if it names none; undefined: it must not name any. */
  readonly newestTiered?: string | undefined;
}

export interface NextExtent {
  /** Where it begins; undefined: nothing is uploaded yet, so the newest records come first. */
  readonly from?: number | undefined;
  readonly level: number;
  /** Without `from`: the rest of the backup is up to date, so a log of moderate size is uploaded whole and the point stays consistent. */
  readonly prefersWhole?: boolean;
}

export interface UploadAnswer {
  /** With their sizes. */
  readonly objects: readonly (readonly [key: string, sizeBytes: number])[];
  /** In the order of the question; a string says why there is nothing. */
  readonly partitions: readonly (UploadedPartition | string)[];
}

export interface UploadedPartition {
  /** Undefined: the time was over before all records were there. */
  readonly state?: Place | undefined;
  readonly extents: readonly Extent[];
  /** What comes before the extents, and takes the place of what the backup has of these records. */
  readonly tiered?: TieredObjects | undefined;
}

/** Objects that a partition has of its own, one behind the other. There may be very many, so they are told in few bytes. */
export interface TieredObjects {
  /** What all keys begin with. */
  readonly folder: string;
  /** Of the first record. */
  readonly base: number;
  readonly objects: readonly (readonly [
    name: string,
    next: number,
    recordBytes: number,
    checksum: number,
    objectBytes: number,
  ])[];
}

/** Upload records as large objects: those from before the backup began, and what would keep old packs. */
export interface SettleQuestion extends PartitionId {
  readonly number: number;
  /** Undefined: as many as an object should have. */
  readonly from?: number | undefined;
  readonly to: number;
  readonly level: number;
  /** What the backup has of these records. The log may lack some of them. */
  readonly kept?: readonly Extent[] | undefined;
}

export interface SettleAnswer {
  readonly objects: UploadAnswer['objects'];
  /** None: the records were deleted. */
  readonly extents: readonly Extent[];
  /** Compaction left nothing from there on: what follows begins there. */
  readonly emptyFrom?: number | undefined;
  /** Rows of an earlier index may need what compaction has removed since. */
  readonly index?: number | undefined;
}

/** Get everything of these topics into the backup that was acknowledged until now: they are about to be deleted. Asked of the keeper. */
export interface CoverQuestion {
  readonly topicIds: readonly string[];
  readonly limitMs: number;
}

export interface CoverAnswer {
  readonly isCovered: boolean;
}

export interface Questions {
  readonly capture: { readonly question: CaptureQuestion; readonly answer: CaptureAnswer };
  readonly upload: { readonly question: UploadQuestion; readonly answer: UploadAnswer };
  readonly settle: { readonly question: SettleQuestion; readonly answer: SettleAnswer };
  readonly cover: { readonly question: CoverQuestion; readonly answer: CoverAnswer };
}

export type QuestionKind = keyof Questions;

/** What is gone of a log whose topic is compacted. */
export interface CompactedLog {
  /** Below, records that others below cover. */
  readonly to: number;
  /** Below, deletions, too. */
  readonly removeTo: number;
}
