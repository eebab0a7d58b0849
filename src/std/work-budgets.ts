/**
 * The sizes and timeouts of work that grows with the data. The simulation draws them so small that kilobytes behave
 * like terabytes, and reports which of them a run has filled.
 */
const KIB = 1024;
const MIB = 2 ** 20;

export const WORK_SIZES = {
  /** One read of a snapshot transfer. */
  copyPieceBytes: MIB,
  /** One write of the batches from a leader or a backup. */
  copyWriteBytes: MIB,
  /** A snapshot transfer saves its progress after this many bytes. */
  copySaveBytes: 16 * MIB,
  /** One read of records for tiered storage or the backup. An object can exceed its size by as much. */
  uploadReadBytes: MIB,
  /** One read of records from the bucket, as from a local file. Its first batch may be larger. */
  remoteReadBytes: MIB,
  /** The unit in which a restored partition is read from its backup. */
  restoreChunkBytes: 4 * MIB,
  /** A restore copies extents in runs of this size, so that small extents do not become small segment files. */
  restoreRunBytes: 64 * MIB,
  /** One read or write of the cleaner. */
  cleanerReadBytes: 128 * KIB,
  /** The active segment is compacted at this many dirty bytes, so small partitions do not grow to `segment.bytes`. */
  cleanerOpenBytes: 16 * MIB,
  /** A replica of up to this size is compacted beside the larger ones. */
  cleanerSmallBytes: 64 * MIB,
  /** So many aborted transactions move from a partition's state into its log together. */
  abortsPerBlock: 256,
  /** After this time a recovery point is created with what is uploaded. The rest follows in later rounds. */
  backupUploadMs: 45_000,
  /** A new log of up to so many objects is backed up whole. A larger one would delay the point of all others. */
  backupWholeObjects: 8,
  /** How long the backup leader waits for a broker to upload one object of older records. */
  backfillWaitMs: 120_000,
  /** The export reads and encodes records in tasks of this size. */
  exportTaskBytes: 16 * MIB,
  /** During a backlog, the export appends its files at this total size or after the commit interval. */
  exportAppendBytes: 128 * MIB,
  /** How many jobs a share group with delays or order by key reads before its members need them. */
  jobsReadAhead: 10_000,
  /** So many delayed jobs share one block of a group's replicated state. */
  jobsPerBlock: 4096,
  /** The most that one digest of the scrub covers. */
  scrubRangeBytes: 4 * MIB,
};

/** These get their sizes from properties, or from the settings of the Raft driver, tiered storage and the backup. */
export const OTHER_BUDGETS = [
  'copyWindow',
  'copySlots',
  'remoteCache',
  'remoteChunk',
  'tieredObject',
  'backupObject',
  'keyTable',
] as const;

export type WorkBudget = keyof typeof WORK_SIZES | (typeof OTHER_BUDGETS)[number];

export interface WorkBudgets extends Readonly<typeof WORK_SIZES> {
  /** The work was larger than this budget, so it was split or had to wait. */
  filled(budget: WorkBudget): void;
}

const DEFAULT_BUDGETS: WorkBudgets = { ...WORK_SIZES, filled: () => undefined };

export function budgetsOf({ budgets }: { readonly budgets?: WorkBudgets | undefined }): WorkBudgets {
  return budgets ?? DEFAULT_BUDGETS;
}
