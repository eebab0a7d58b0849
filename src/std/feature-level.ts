/** The lowest feature level at which a cluster works. One below it raises itself (broker/cluster/migrations). */
export const FLOOR_LEVEL = 17;

/**
 * The feature level from which all brokers know each capability above the floor. Below it, commands, checkpoints and
 * config values keep the form that the latest release reads. docs/upgrades.md describes the level for operators.
 */
export const LEVEL = {
  /** Retention keeps the jobs of a worker's group and open dead letters, and every topic honours delays. */
  keptJobs: 18,
  /** One entry appends the copy of a dead job and marks its letter, and a discard can be taken back. */
  copiedLetters: 18,
  /** A share group stores the offset at which it has started, so that the jobs before it keep their ids. */
  skippedJobs: 18,
  /** A schedule remembers the tick of its last job. */
  previousTicks: 18,
  /** The brokers give a restored topic's groups their offsets before it appears. */
  restoredOffsets: 18,
  /** A restored partition stores where its restored records end. */
  restoredEnd: 18,
  /** The backup notes the objects that were found corrupt. */
  corruptObjects: 18,
  /** A coordinator asks leaders whether records wait for its groups. */
  stuckGroups: 18,
  /** Under heavy load, large batches stay in the WAL's segments, and partition files have holes in their place. */
  keptSegments: 18,
  /** A job can be cancelled or replaced by its id, and a running one can get a successor. */
  cancelledJobs: 18,
  /** A partition notes where its log has jobs with a priority or a time. */
  jobKinds: 18,
  /** A schedule can add a job between two ticks. */
  manualTicks: 18,
  /** A topic can be the mirror of another cluster's, with its offsets. */
  mirrors: 18,
  /** The configs that came with Kafka 4.4, and the values that it lets tools set for all brokers. */
  kafka44Configs: 18,
} as const;

export const HIGHEST_FEATURE_LEVEL: number = Math.max(...Object.values(LEVEL));

/** The message that rejects `subject` while the cluster is below the level that it needs. */
export function needsLevel(subject: string, needed: number, current: number): string {
  return `${subject} needs feature level ${needed}, the cluster is at ${current}: flotilla cluster raise`;
}
