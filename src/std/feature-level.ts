/**
 * The feature level from which all brokers know each capability. Below it, commands, checkpoints and config values keep
 * their older form. docs/upgrades.md describes the levels for operators.
 */
export const LEVEL = {
  /** Raft entries that are larger than one message. */
  largeEntries: 2,
  /** An idempotent producer continues in a topic that was created again. */
  resumingProducers: 2,
  lake: 3,
  restore: 4,
  topicRestore: 5,
  tier: 5,
  /** Partitions record which tiered objects were removed. */
  tierRemovals: 6,
  /** Recovery points refer to tiered objects instead of copying them. */
  tierInBackup: 6,
  /** A restored cluster takes the place of the original. */
  takeOver: 6,
  /** Users, ACLs and quotas. */
  security: 6,
  compaction: 6,
  reassignment: 7,
  /** Older brokers close the connection when they are asked for a diagnosis. */
  doctor: 7,
  transactions: 8,
  /** kafkajs clients get a gateway, and their batches are deduplicated by content. */
  gateway: 9,
  /** Compaction keeps batches compressed and includes the last record. */
  compactionRules2: 10,
  producerEviction: 10,
  recovery: 10,
  /** Every topic config and value that Kafka accepts is stored. */
  kafkaConfigs: 10,
  /** Tables have chosen names, declared columns, decimals, and partitions by a field. */
  typedTables: 11,
  /** Registrations carry broker.host. */
  hosts: 12,
  /** Groups of the consumer protocol (KIP-848), and configs of groups. */
  consumerGroups: 13,
  /** A codec in compression.type takes effect. */
  recompression: 13,
  /** The schema registry, and tables with the columns of a schema. */
  schemas: 14,
  /** The data directory has a copy of the WAL's checkpoints. */
  checkpointCopy: 15,
  /** kafkajs consumers fetch each partition from its first replica. */
  partitionHomes: 15,
  /** A former group coordinator forwards kafkajs's offset commits. */
  forwardedCommits: 15,
  /** Tables have decoded keys, Debezium's types and replaced columns. A topic can name its version and message. */
  schemaChoices: 15,
  /** Share groups (KIP-932), with dead letters and backoff. */
  shareGroups: 15,
  /** A partition that has seen a sequence conflict keeps the transaction from committing. */
  commitVetoes: 16,
  /** New topics expire records with future timestamps, and retention.future.timestamps can be set. */
  futureTimestamps: 16,
  /** The data directory has the position of an unfinished scrub. */
  scrubPosition: 16,
  /** Share groups store the locks of queue workers and the details of failures, and retention can wait for them. */
  leases: 16,
  /** Replicas and recovery points refer to lists of old extents, which are in the bucket. */
  extentLists: 16,
  /** After a restore or a recovery, a topic's configs delete nothing until an operator confirms them. */
  retentionPause: 16,
  /** The data directory lists the log starts and the deleted topics. */
  deletionsFile: 16,
  /** Share groups get delayed jobs when they are due, and can run the jobs of each key in order. */
  delayedJobs: 16,
  /** A snapshot transfer survives a restart, and its follower first drops the segments that have expired. */
  savedCopies: 17,
  /** The backup of a compacted topic is replaced with what compaction has left. */
  refreshedBackup: 17,
  /** Old aborted transactions move from the state into the log, where markers carry them. */
  abortBlocks: 17,
  /** A partition keeps the ids of its jobs, and rejects a job whose id is taken. */
  jobIds: 17,
  /** A partition keeps schedules, and adds a job for each tick. */
  schedules: 17,
  /** A share group can run a dead job again, and remembers the dead letters that have been dealt with. */
  deadJobs: 17,
  /** A share group can be paused, and can have a rate limit and a limit on concurrency. */
  groupLimits: 17,
  /** The cluster stores Kafka's dynamic broker configs that have no effect here. */
  inertClusterConfigs: 17,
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
} as const;

export const HIGHEST_FEATURE_LEVEL: number = Math.max(...Object.values(LEVEL));

/** The message that rejects `subject` while the cluster is below the level that it needs. */
export function needsLevel(subject: string, needed: number, current: number): string {
  return `${subject} needs feature level ${needed}, the cluster is at ${current}: flotilla cluster raise`;
}
